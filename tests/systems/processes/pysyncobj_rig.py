"""PySyncObj under the faults that a seed chooses. Run as a program, this file is one node."""

import sys
from socketserver import ThreadingMixIn
from xmlrpc.client import ServerProxy
from xmlrpc.server import SimpleXMLRPCServer

from pysyncobj import SyncObj, SyncObjConf, replicated_sync


class Log(SyncObj):  # noqa: D101 - as a user would write it
    def __init__(self, directory, peer_port, address, others):
        files = {"journalFile": f"{directory}/journal", "fullDumpFile": f"{directory}/dump"}
        conf = SyncObjConf(bindAddress=f"127.0.0.1:{peer_port}", logCompactionMinEntries=20, **files)
        super().__init__(address, others.split(","), conf)
        self.records = []

    @replicated_sync(timeout=30)
    def append(self, record):
        self.records.append(record)
        return len(self.records) - 1


class Server(ThreadingMixIn, SimpleXMLRPCServer):
    """A thread for each request."""


def send(node, record):
    return ServerProxy(f"http://127.0.0.1:{node.port}").append(record)


def read(node):
    return enumerate(ServerProxy(f"http://127.0.0.1:{node.port}").read())


def test_no_write_is_lost(processes):
    arguments = "{port} {directory} {peer_port} {peer_address} {other_peers}"
    processes.start(f"{sys.executable} {__file__} {arguments}", send=send, read=read)
    processes.inject(every_ms=5000)
    processes.run(seconds=30)
    processes.assert_follows()


if __name__ == "__main__":
    log = Log(*sys.argv[2:])
    server = Server(("127.0.0.1", int(sys.argv[1])), logRequests=False)
    server.register_function(log.append, "append")
    server.register_function(lambda: list(log.records), "read")
    server.serve_forever()
