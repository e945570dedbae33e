"""Plays a script with real processes in real time. It knows only signals and lines of output, and no messages."""

import os
import re
import signal
import socket
import subprocess
from contextlib import suppress
from queue import Empty, Queue
from threading import Thread

from logproof.checkers.host.clock import now
from logproof.systems.apache_kafka.servers.judge import judge
from logproof.systems.apache_kafka.servers.runner import class_path_of, play_script
from logproof.systems.apache_kafka.servers.settings import BROKER_PORT, CONTROLLER_PORT
from logproof.systems.brokers.kafka_cluster import HEAP
from logproof.systems.jvm.world import Notice
from logproof.systems.kafka_install import java

SIGNALS = {"terminate": signal.SIGTERM, "pause": signal.SIGSTOP, "resume": signal.SIGCONT}


class RealWorld:
    """It has the methods of `World`."""

    def __init__(self, class_path, folder):
        self.folder = folder
        self.folder_of_processes = folder
        self._command = [java(), *HEAP, "-cp", os.pathsep.join(map(str, class_path))]
        self._processes = {}
        self._watches = {}
        self._notices = Queue()

    @property
    def now_ms(self):
        return round(1000 * (now() - self._began))

    def begin(self, _seed, _frequent_keys):
        self._began = now()

    def start(self, host, arguments, properties=()):
        command = [*self._command, *(f"-D{name}" for name in properties), *arguments]
        pipe = subprocess.PIPE
        process = subprocess.Popen(command, stdin=pipe, stdout=pipe, stderr=subprocess.STDOUT, cwd=self.folder)  # noqa: S603
        self._processes[host] = process
        Thread(target=self._read, args=(host, process)).start()

    def _read(self, host, process):
        with process:
            for line in process.stdout:
                self._notices.put(Notice(self.now_ms, "output", host, line.decode().rstrip()))
        if process.returncode != -signal.SIGKILL:
            self._notices.put(Notice(self.now_ms, "exit", host, str(process.returncode)))

    def send(self, command, name, value=""):
        if command == "watch":
            self._watches[name] = value
        elif command == "release":
            self._watches.pop(name, None)
        elif command == "input":
            os.write(self._processes[name].stdin.fileno(), f"{value}\n".encode())
        elif command == "kill":
            self._processes[name].kill()
            self._processes[name].wait()
        elif (command, value) not in (("calm", ""), ("kill at write", 0)):
            self._processes[name].send_signal(SIGNALS[command])

    def lift_rate_limit(self, _api_key):
        """The real network has none."""

    def run_until(self, ms):
        notices = []
        with suppress(Empty):
            while not notices or self.now_ms < ms:
                notices.append(self._notices.get(timeout=max(ms - self.now_ms, 0) / 1000))
                text = " ".join(notices[-1][1:])
                for name, pattern in self._watches.items():
                    if re.match(pattern, text):
                        return [*notices, Notice(self.now_ms, "match", name, text)]
        return notices

    def end(self):
        for host in self._processes:
            self.send("kill", host)
        return ""


def play_with_real_processes(build, script, folder):
    """The judged record. Raises OSError if another program has one of the ports."""
    for number in script.nodes.values():
        for port in BROKER_PORT, CONTROLLER_PORT:
            socket.create_server(("127.0.0.1", port + number)).close()
    record = play_script(RealWorld(class_path_of(build), folder), script, (4, 4))
    judge(record)
    return record
