"""A log on three replicas, each of which keeps its records in a file. It has one injected bug: see `append`."""

import json
import os
from threading import Lock

BATCH = 2  # records that are sent to the other replicas at once


class Replica:
    """The records of one replica."""

    def __init__(self, path):
        self.path = path
        self.records = json.loads(path.read_text()) if path.exists() else []

    def store(self, records):
        """Replace all records, durably."""
        self.records = list(records)
        temporary = self.path.with_suffix(".tmp")
        with temporary.open("w") as file:
            json.dump(self.records, file)
            file.flush()
            os.fsync(file.fileno())
        temporary.replace(self.path)
        folder = os.open(self.path.parent, os.O_RDONLY)
        os.fsync(folder)  # without this, the new name may be lost
        os.close(folder)


class ReplicatedLog:
    """What was acknowledged is there for ever, whichever replica leads."""

    def __init__(self, folder):
        self.replicas = [Replica(folder / f"replica-{number}.json") for number in range(3)]
        self.leader = 0
        self.lock = Lock()

    def append(self, record):
        """Store a record. Its offset is the acknowledgement.

        The bug: every second record is acknowledged while only the leader has it, and only in memory.
        """
        with self.lock:
            records = self.replicas[self.leader].records
            records.append(record)
            if len(records) % BATCH == 0:
                for replica in self.replicas:
                    replica.store(records)
            return len(records) - 1

    def fail_over(self, replica):
        """Another replica becomes the leader."""
        self.leader = replica

    def read(self):
        """All records."""
        return list(self.replicas[self.leader].records)
