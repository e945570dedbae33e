"""The steps of `reader`, which looks at the log and the offsets, and of `admin`. Each returns what has happened.

Source: CompletedFetch of Apache Kafka's consumer, for how aborted transactions are left out.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from logproof.checkers.clock import epoch_ms
from logproof.checkers.violation import Place
from logproof.model.log.records.batch import CorruptBatch, checked_records
from logproof.model.log.records.record import ITEMS_MAX, Record
from logproof.model.log.validation import split_batches
from logproof.systems.blackbox.client import CONTROLLER, Stuck, error_name, error_of, first
from logproof.systems.blackbox.oracle import NO_OFFSET, Fetched, Oracle, Violated, name_of
from logproof.systems.blackbox.stage import Skipped, Stage
from logproof.systems.wire.codec import ErrorCode, Fields

EARLIEST, LATEST = -2, -1
UNCOMMITTED, COMMITTED = 0, 1
FETCHES_MAX, SHOWN = 500, 12
ABORT_MARKER: Final = bytes(4)
CLEANUP_PATIENCES: Final = 2.5
"""Brokers clean logs now and then, so they get so many times the usual patience."""


class Reader:
    """It has no state of its own."""

    def __init__(self, stage: Stage) -> None:
        self.stage = stage

    def read(self) -> str:
        """Read both partitions from their start, at both isolation levels."""
        shown = []
        for partition in (0, 1):
            fetched = self.stage.eventually(partial(self.look, partition))
            names = [*map(name_of, fetched.records[:SHOWN]), *["..."] * (len(fetched.records) > SHOWN)]
            shown += [f"t-{partition}: {' '.join(names)}"] * bool(fetched.records)
        return "; ".join(shown) or "nothing"

    def seek(self, number: int) -> str:
        """The same from the record with this number on."""
        write = self.stage.oracle.writes.get(f"r{number}")
        if write is None or write.offset is None or self.stage.oracle.cleanup or write.state == "open":
            raise Skipped(f"r{number} has no offset to begin at")
        fetched = self.stage.eventually(partial(self.look, write.partition, write.offset))
        return f"t-{write.partition} from {write.offset}: {' '.join(map(name_of, fetched.records)) or 'nothing'}"

    def look(self, partition: int, start: int | None = None) -> Fetched:
        """Have the oracle judge a partition. Returns what read_committed gets, if the script has transactions."""
        oracle = self.stage.oracle
        try:
            offset = max(self.list_offset(partition, EARLIEST), 0) if start is None else start
            fetched = self.fetch(partition, offset, UNCOMMITTED)
        except Stuck as stuck:
            kept = [it for it in oracle.writes.values() if oracle.must_stay(it) and oracle.is_disturbed(it.faults)]
            if stuck.code == ErrorCode.unknown_topic_or_partition and kept:
                raise Violated(oracle.loss_of(kept[0]), f"the topic is gone with {kept[0].name}: {stuck}") from None
            raise
        oracle.check_log(partition, fetched, is_whole=start is None)
        if oracle.transactions:
            oracle.check_committed(partition, fetched := self.fetch(partition, offset, COMMITTED))
        return fetched

    def list_offset(self, partition: int, timestamp: int) -> int:
        """The offset at a time, or at an end of the log."""
        topic = {"name": self.stage.topic, "partitions": [{"partition_index": partition, "timestamp": timestamp}]}
        fields = {"replica_id": -1, "topics": [topic]}
        response = self.stage.client.require(self.stage.leader(partition), "ListOffsets", fields)
        return int(first(response, "topics", "partitions")["offset"])

    def fetch_fields(self, partition: int, offset: int, **more: int) -> Fields:
        """Those of a request that does not wait."""
        asked = {"partition": partition, "fetch_offset": offset, "partition_max_bytes": 1 << 20, **more}
        topics = [{"topic": self.stage.topic, "partitions": [asked]}]
        return {"max_wait": 50, "min_bytes": 1, "max_bytes": 1 << 20, "topics": topics}

    def fetch(self, partition: int, start: int, isolation: int) -> Fetched:
        """All that a consumer gets. If the offset is out of range, the log counts as ending there."""
        records, position, end = list[Record](), start, start
        for _ in range(FETCHES_MAX):
            fields = self.fetch_fields(partition, position) | {"isolation_level": isolation}
            response = self.stage.client.ask(self.stage.leader(partition), "Fetch", fields)
            if (error := error_of(response)) == ErrorCode.offset_out_of_range:
                return Fetched(start, position, records)
            if error:
                raise Stuck(f"Fetch is refused with {error_name(error)}", error)
            data = first(response, "responses", "partitions")
            try:
                given, after = records_in(data, position, isolation)
            except CorruptBatch as corrupt:
                raise Violated("record_changed", f"a batch is corrupt: {corrupt}", Place("t", partition)) from None
            records += given
            end = data["last_stable_offset" if isolation else "high_watermark"]
            if after >= end or after == position:
                return Fetched(start, max(after, start) if isolation else min(end, after), records)
            position = after
        raise Stuck(f"the log has no end after {FETCHES_MAX} fetches")

    def lookup(self) -> str:
        """Ask for the offset at the time of each record of t-0, and for the end."""
        if self.stage.oracle.transactions or self.stage.oracle.cleanup:
            raise Skipped("markers and removed records have times of their own")
        fetched = self.stage.eventually(partial(self.look, 0))
        for time in sorted({it.timestamp - early for it in fetched.records for early in (0, 1)}):
            right = next(it for it in fetched.records if it.timestamp >= time)
            if (told := self.list_offset(0, time)) != right.offset:
                when = f"{'' if time == right.timestamp else '1 ms before '}the time of {name_of(right)}"
                raise Violated("wrong_lookup", f"offset {told} is told for {when}, at {right.offset}", Place("t", 0))
        if fetched.records and (told := self.list_offset(0, LATEST)) <= fetched.records[-1].offset:
            found = f"{told} is told as the end, and {fetched.records[-1].offset} was read"
            raise Violated("wrong_lookup", found, Place("t", 0))
        return "all offsets are found"

    def offsets(self) -> str:
        """Ask for the stable offsets of the group."""
        told = (self.stage.eventually(partial(self._offset, partition)) for partition in (0, 1))
        return "; ".join(f"t-{n}: {'unstable' if it is None else it}" for n, it in enumerate(told) if it != NO_OFFSET)

    def _offset(self, partition: int) -> int | None:
        client, route = self.stage.client, self.stage.coordinator()
        group = {"group_id": route[1], "topics": [{"name": self.stage.topic, "partition_indexes": [partition]}]}
        response = client.ask(route, "OffsetFetch", group | {"groups": [group], "require_stable": True})
        error, told = error_of(response), None
        if error not in (0, ErrorCode.unstable_offset_commit, ErrorCode.group_id_not_found):
            raise Stuck(f"OffsetFetch is refused with {error_name(error)}", error)
        if error != ErrorCode.unstable_offset_commit:
            topics = [topic for it in response.get("groups", [response]) for topic in it["topics"] or ()]
            entries = (it for topic in topics for it in topic["partitions"] if it["partition_index"] == partition)
            told = max(next((it["committed_offset"] for it in entries), NO_OFFSET), NO_OFFSET)
        self.stage.oracle.check_offset(partition, told, is_stable=client.version("OffsetFetch") >= 7)
        return told

    def replicas(self) -> str:
        """Wait until all replicas are in sync."""
        faults = [it for it in self.stage.oracle.faults if it != "elect"]
        if faults[-1:] == ["isolate"]:
            raise Skipped("a broker is cut off")

        def look() -> None:
            for it in self.stage.client.describe(self.stage.topic)[0]["partitions"] or [{}]:
                if not it or set(it["isr_nodes"]) != set(it["replica_nodes"]):
                    found = f"{it.get('isr_nodes')} of {it.get('replica_nodes')} are in sync"
                    raise Violated("isr_stays_small", found, Place("t", it.get("partition_index")), may_pass=True)

        self.stage.eventually(look, 4 * self.stage.settle)
        return "all are in sync"

    def stale_fetch(self) -> str:
        """Fetch with the first leader epoch of t-0."""
        stage = self.stage
        old, new = (first(it, "partitions") for it in (stage.described, stage.client.describe(stage.topic)[0]))
        if not 0 <= old.get("leader_epoch", -1) < new.get("leader_epoch", -1):
            raise Skipped("the leader epoch has not changed")
        stage.client.routes.clear()
        stage.client.ask(stage.leader(0), "Fetch", self.fetch_fields(0, 0, current_leader_epoch=new["leader_epoch"]))
        fields = self.fetch_fields(0, 0, current_leader_epoch=old["leader_epoch"])
        if error := error_of(stage.client.ask(stage.leader(0), "Fetch", fields, final=[74])):
            return f"refused with {error_name(error)}"
        found = f"a fetch of epoch {old['leader_epoch']} is served in epoch {new['leader_epoch']}"
        raise Violated("stale_epoch_served", found, Place("t", 0))


def records_in(data: Fields, position: int, isolation: int) -> tuple[list[Record], int]:
    """The records of a response that an application gets, and the next position. Raises CorruptBatch."""
    listed = sorted((it["first_offset"], it["producer_id"]) for it in data.get("aborted_transactions") or ())
    given, aborted, after = list[Record](), set[int](), position
    for header, batch in split_batches(data["records"] or b""):
        while listed and listed[0][0] <= header.last_offset:
            aborted.add(listed.pop(0)[1])
        records = checked_records(header, batch, ITEMS_MAX)
        if header.is_control:
            aborted -= {header.producer_id} if records and records[0].key == ABORT_MARKER else set()
        elif not (isolation and header.is_transactional and header.producer_id in aborted):
            given += (it for it in records if it.offset >= position)
        after = max(after, header.last_offset + 1)
    return given, after


class Admin:
    """`send` writes a record to a partition without idempotence."""

    def __init__(self, stage: Stage, send: Callable[[int], str]) -> None:
        self.stage, self.reader, self._send = stage, Reader(stage), send

    def commit(self, partition: int) -> str:
        """Commit an offset without being a member."""
        return self.stage.commit(partition, {})

    def elect(self, replica: int) -> str:
        """Let a replica of t-0 lead: make it the preferred one, and ask for an election."""
        stage, client, ids = self.stage, self.stage.client, self.stage.replicas
        if len(ids) < 3:
            raise Skipped("the topic has fewer than three replicas")
        order = [{"partition_index": 0, "replicas": ids[replica:] + ids[:replica]}]
        client.require(
            CONTROLLER, "AlterPartitionReassignments", {"topics": [{"name": stage.topic, "partitions": order}]}
        )
        stage.oracle.note_fault("elect")
        for _ in stage.cluster.attempts():
            if first(client.describe(stage.topic)[0], "partitions")["leader_id"] == ids[replica]:
                client.routes.clear()
                self.reader.list_offset(0, EARLIEST)
                return f"replica {replica} leads t-0"
            client.ask(CONTROLLER, "ElectLeaders", {"topic_partitions": [{"topic": stage.topic, "partitions": [0]}]})
        raise Skipped(f"replica {replica} is not elected")

    def trim(self) -> str:
        """Delete all records of t-0 but the last."""
        stage, writes = self.stage, self.stage.oracle.writes_to(0)
        if len(writes) < 2 or (offset := writes[-1].offset) is None or stage.oracle.transactions:
            raise Skipped("there is nothing to delete")
        for write in writes[:-1]:
            write.may_be_removed = True
        topic = {"name": stage.topic, "partitions": [{"partition_index": 0, "offset": offset}]}
        response = stage.client.require(stage.leader(0), "DeleteRecords", {"topics": [topic], "timeout": 5000})
        start = stage.oracle.log_starts[0] = first(response, "topics", "partitions")["low_watermark"]
        if start <= 0:
            raise Skipped("DeleteRecords has removed nothing")
        return f"t-0 starts at {start}"

    def compact(self) -> str:
        """Write a record in a new segment of t-0, and wait until an old value is gone."""
        return self._await_cleanup("compact", "compacted")

    def expire(self) -> str:
        """Write a record in a new segment of t-0, and wait until old ones are gone."""
        for write in self.stage.oracle.writes.values():
            write.may_be_removed = True
        return self._await_cleanup("expire", "removed by retention")

    def _await_cleanup(self, cleanup: str, done: str) -> str:
        stage, old = self.stage, {it.name for it in self.stage.oracle.writes_to(0) if it.state == "committed"}
        if stage.oracle.cleanup != cleanup or len(old) < 3:
            raise Skipped(f"there is nothing to be {done}")
        stage.time_ms = epoch_ms()
        self._send(0)
        for _ in stage.cluster.attempts(seconds := CLEANUP_PATIENCES * stage.settle):
            fetched = stage.eventually(partial(self.reader.look, 0))
            if gone := old - set(map(name_of, fetched.records)):
                stage.oracle.log_starts[0] = fetched.start
                return f"{' '.join(sorted(gone))} {done}"
        raise Skipped(f"nothing was {done} in {seconds:.0f} s; let the broker clean its logs more often")

    def recreate(self) -> str:
        """Delete the topic, and create one of the same name."""
        stage, old = self.stage, self.stage.oracle
        if old.writes or old.transactions:
            raise Skipped("producers know the topic")
        stage.client.require(CONTROLLER, "DeleteTopics", {"topic_names": [stage.topic], "timeout": 5000})
        stage.create_topic()
        stage.client.routes.clear()
        stage.oracle = Oracle(is_cluster=old.is_cluster, cleanup=old.cleanup)
        stage.oracle.faults = old.faults
        for register in stage.oracle.registers:
            register.rule = "offset_outlives_topic"
        return "the topic is new"
