"""A log whose leader is always node 0, and commits what all nodes have: `NODE PORT PEER_PORT DIRECTORY PEERS [BUG]`.

Each request is a line of JSON on a connection of its own. The steps go to the output.
"""

import json
import os
import socket
import socketserver
import sys
import threading
import time  # noqa: TID251 - a user's program
from contextlib import suppress
from pathlib import Path


def call(address, *request):
    host, port = address.split(":")
    with socket.create_connection((host, int(port)), timeout=5) as connection, connection.makefile("rb") as responses:
        connection.sendall(json.dumps(request).encode() + b"\n")
        return json.loads(responses.readline())


def send(node, record):
    return call(f"127.0.0.1:{node.port}", "write", record)


def read(node):
    return enumerate(call(f"127.0.0.1:{node.port}", "read"))


class Replica:
    """Its public methods are the requests."""

    def __init__(self, number, directory, peers, bug):
        self.number = number
        self.peers = peers
        self.bug = bug
        self.changed = threading.Condition()
        self.file = (directory / "log").open("w+" if bug == "forgets" else "a+", buffering=1)
        self.file.seek(0)
        self.records = self.file.read().split()
        self.high_watermark = 0
        self.ends = dict.fromkeys(range(1, len(peers)), 0)
        self.step("restart", end_offset=len(self.records))
        if number == 0:
            with (directory / "epochs").open("a") as epochs:
                epochs.write("x")
            self.step("become_leader", epoch=(directory / "epochs").stat().st_size)

    def step(self, action, **parameters):
        clock = 1 if self.bug == "counts" else time.time_ns()
        os.write(1, json.dumps({"msg": action, "replica": self.number, **parameters, "clock": clock}).encode() + b"\n")

    def append(self, record):
        self.step("append", record=record, offset=len(self.records))
        self.file.write(record + "\n")
        self.records.append(record)

    def commit(self, high_watermark):
        if high_watermark > self.high_watermark:
            self.step("advance_high_watermark", high_watermark=high_watermark)
            self.high_watermark = high_watermark
        self.changed.notify_all()

    def commit_replicated(self):
        ends = () if self.bug == "commits_alone" else self.ends.values()
        self.commit(min([len(self.records), *ends]))

    def write(self, record):
        if self.number != 0:
            return call(self.peers[0], "write", record)
        with self.changed:
            offset = len(self.records)
            self.append(record)
            self.commit_replicated()
            self.changed.wait_for(lambda: self.high_watermark > offset)
            return offset

    def read(self):
        with self.changed:
            return self.records[: self.high_watermark]

    def fetch(self, follower, offset, high_watermark):
        with self.changed:
            self.ends[follower] = offset
            self.commit_replicated()
            self.changed.wait_for(lambda: len(self.records) > offset or self.high_watermark > high_watermark, 0.2)
            return self.records[offset:], self.high_watermark

    def follow(self):
        while True:
            with suppress(OSError, ValueError):
                records, committed = call(self.peers[0], "fetch", self.number, len(self.records), self.high_watermark)
                with self.changed:
                    for record in records:
                        self.append(record)
                    self.commit(committed)
            time.sleep(0.02)


def main():
    number, port, peer_port, directory, peers, bug, *_ = *sys.argv[1:], ""
    replica = Replica(int(number), Path(directory), peers.split(","), bug)

    class Handler(socketserver.StreamRequestHandler):
        def handle(self):
            with suppress(OSError, ValueError):
                method, *arguments = json.loads(self.rfile.readline())
                self.wfile.write(json.dumps(getattr(replica, method)(*arguments)).encode() + b"\n")

    socketserver.ThreadingTCPServer.allow_reuse_address = True
    socketserver.ThreadingTCPServer.request_queue_size = 100
    for listened in (port, peer_port):
        server = socketserver.ThreadingTCPServer(("127.0.0.1", int(listened)), Handler)
        threading.Thread(target=server.serve_forever).start()
    if replica.number != 0:
        replica.follow()
    threading.Event().wait()


if __name__ == "__main__":
    main()
