"""Every kind of injected damage is found, with its place; what healthy brokers leave behind is not."""

import json
import os
import struct
import zlib
from dataclasses import replace

import numpy as np
import pytest

from logproof.checkers.verify import kafka_files
from logproof.cli.main import main
from logproof.model.log.producers.snapshot import encode_snapshot
from logproof.model.log.producers.state import ProducerStates
from logproof.model.log.records.batch import Producer, encode
from logproof.model.log.records.control import ControlType
from logproof.model.log.records.record import Record
from logproof.systems.audit.disks import segments
from logproof.systems.audit.disks.audit import AuditOptions, audit_disks
from tests.systems.audit.disks.brokers import (
    START_MS,
    Brokers,
    commit,
    data,
    marker,
    orders,
    position,
    write_checkpoint,
    write_partition,
)

ALL = (1, 2, 3)
LAST = 11
"""The base offset of the last segment of broker 2."""
OTHER = [Record(offset, START_MS + 16, b"key", b"other") for offset in (16, 17)]
SNAPSHOT = encode_snapshot(ProducerStates.of([]))


def number(value, size=4):
    return value.to_bytes(size, signed=True)


def without(*numbers):
    return [batch for k, batch in enumerate(orders()) if k not in numbers]


DAMAGE = {
    "a bit of a record": (lambda b: b.patch(position(1) + 70, b"!"), "damaged batch", position(1), 2),
    "the CRC": (lambda b: b.patch(position(3) + 17, b"\0\0"), "damaged batch", position(3), 6),
    "the magic": (lambda b: b.patch(position(1) + 16, b"\1"), "damaged batch", position(1), 2),
    "a huge length": (lambda b: b.patch(position(1) + 8, number(2**31 - 1)), "damaged batch", position(1), 2),
    "a negative length": (lambda b: b.patch(8, number(-5)), "damaged batch", 0, 0),
    "a short length": (lambda b: b.patch(position(2) + 8, number(60)), "damaged batch", position(2), 4),
    "a huge length, not shut down": (
        lambda b: (b.kill(0), b.patch(position(7) + 8, number(2**31 - 1), base=LAST)),
        "damaged batch", position(7), 13),
    "the last length, not shut down": (
        lambda b: (b.kill(0), b.patch(position(11) + 8, number(999), base=LAST)), "damaged batch", position(11), 20),
    "a sector of zeros": (lambda b: b.patch(position(2), bytes(150)), "damaged batch", position(2), 4),
    "garbage at the end": (lambda b: b.patch(None, b"x" * 99), "damaged batch", None, 11),
    "an old segment is cut off": (lambda b: b.cut(-9), "cut-off batch", position(5), 9),
    "the last one is, after a shutdown": (lambda b: b.cut(-9, base=LAST), "cut-off batch", position(11), 20),
    "the end is lost": (lambda b: (b.kill(), b.cut(position(10), base=LAST)), "records are missing", None, 18),
    "an old segment lacks its last batch": (lambda b: b.cut(position(5)), "records are missing", 0, 9),
    "a batch is missing": (lambda b: b.write(without(3)), "records are missing", position(3), 6),
    "the last segment is missing": (lambda b: b.remove(LAST), "records are missing", None, 11),
    "the first segment is missing": (lambda b: b.remove(0), "records are missing", 0, 0),
    "the end is lost, below a snapshot": (
        lambda b: b.file("snapshot", 24).write_bytes(SNAPSHOT), "records are missing", None, 22),
    "only an index is left": (lambda b: (b.kill(), b.remove(0, "log")), "records are missing", 0, 0),
    "a compacted copy lacks a new batch": (
        lambda b: (b.note_compaction(), b.write(without(10))), "records are missing", None, 18),
    "a base offset goes back": (lambda b: b.patch(position(3), number(1, 8)), "offsets go back", position(3), 1),
    "a base offset is far off": (lambda b: b.patch(position(3), number(2**40, 8)),
        "offsets go back", position(3), 2**40),
    "a batch is there twice": (lambda b: b.patch(None, encode(orders()[5])), "offsets go back", None, 9),
    "an epoch goes back": (lambda b: b.patch(position(8) + 12, number(1), base=LAST),
        "epochs go back", position(8), 14),
    "the last epoch is too high": (
        lambda b: b.patch(position(11) + 12, number(9), base=LAST), "wrong index", position(11), 20),
    "the epochs of the checkpoint go back": (
        lambda b: write_checkpoint(b.folder() / "leader-epoch-checkpoint", ["2 0", "0 9"]), "epochs go back", None, 9),
    "the checkpoint has an epoch too late": (
        lambda b: write_checkpoint(b.folder() / "leader-epoch-checkpoint", ["0 0", "2 11", "3 16"]),
        "wrong index", position(5), 9),
    "an index points into a batch": (lambda b: b.patch(4, number(position(1) + 1), "index"), "wrong index", 0, 3),
    "an index points behind its offset": (
        lambda b: b.file("index").write_bytes(struct.pack(">ii", 3, position(3))), "wrong index", 0, 3),
    "an index points beyond the file": (
        lambda b: b.patch(None, struct.pack(">ii", 50, 9_999), "index"), "wrong index", 40, 50),
    "an index goes back": (lambda b: b.patch(16, number(2), "index"), "wrong index", 16, 2),
    "an open index is wrong before a right entry": (
        lambda b: (b.kill(), b.patch(4, number(1), "index", LAST)), "wrong index", 0, 13),
    "an index is cut off": (lambda b: b.cut(-3, "index"), "wrong index", 32, None),
    "a wrong time": (lambda b: b.patch(0, number(START_MS + 1, 8), "timeindex"), "wrong index", 0, 3),
    "times go back": (lambda b: b.patch(12, number(5, 8), "timeindex"), "wrong index", 12, 5),
    "an abort is not in the index": (lambda b: b.remove(0, "txnindex"), "wrong index", 0, 8),
    "an abort of another producer": (lambda b: b.patch(2, number(7, 8), "txnindex"), "wrong index", 0, 8),
    "an abort begins too late": (lambda b: b.patch(10, number(6, 8), "txnindex"), "wrong index", 0, 8),
    "an abort begins before the log": (lambda b: b.patch(10, number(-1, 8), "txnindex"), "wrong index", 0, 8),
    "a last stable offset beyond the segment": (lambda b: b.patch(26, number(12, 8), "txnindex"), "wrong index", 0, 8),
    "a commit is in the index": (
        lambda b: b.patch(None, struct.pack(">hqqqq", 0, 8, 11, 13, 11), "txnindex", LAST), "wrong index", 0, 13),
    "a snapshot": (lambda b: b.file("snapshot", 9).write_bytes(SNAPSHOT[:-1] + b"\1"), "damaged file", 0, 9),
    "the epoch checkpoint": (
        lambda b: (b.folder() / "leader-epoch-checkpoint").write_bytes(bytes(9)), "damaged file", None, None),
    "the topic id": (lambda b: (b.folder() / "partition.metadata").write_bytes(bytes(9)), "damaged file", None, None),
    "other records": (lambda b: b.write_changed(9, records=OTHER), "replicas differ", position(9), 16),
    "other records above the high watermark": (
        lambda b: (b.kill(9), b.write_changed(9, records=OTHER)), "replicas differ", position(9), 16),
    "committed in another epoch": (
        lambda b: b.write([*orders()[:9], *(replace(one, leader_epoch=2) for one in orders()[9:])]),
        "replicas differ", position(9), 16),
}  # fmt: skip
PARTITION_DAMAGE = {
    "a sequence repeats": (lambda b: b.write_changed(8, *ALL, producer=Producer(7, 0, 4)), "sequence repeats", 14),
    "the first sequence repeats": (
        lambda b: b.write_changed(1, *ALL, producer=Producer(7, 0, 0), records=data(2, 0, minute=0).records),
        "sequence repeats", 2),
    "a zombie writes": (lambda b: b.write_changed(5, *ALL, producer=Producer(7, 1, 0)), "sequence repeats", 14),
    "a transaction hangs": (
        lambda b: b.write([*orders(), data(22, 3, (9, 0, 0), transactional=True), marker(24, 3, 8, ControlType.COMMIT),
                           data(25, 3, minute=21)], *ALL),
        "hanging transaction", 22),
    "a commit beyond the log": (
        lambda b: b.write_commits(commit(0, 5), commit(1, 23)), "committed offset beyond the log", 1),
    "the same in a transaction": (
        lambda b: b.write_commits(commit(0, 23, 9), marker(1, 0, 9, ControlType.COMMIT)),
        "committed offset beyond the log", 0),
}  # fmt: skip
TAIL = encode(data(22, 3))
HEALTHY = {
    "as they are": (lambda _: None, set()),
    "a follower lags": (lambda b: (b.write(orders()[:8]), b.set_high_watermark(14)), {"behind"}),
    "a follower lacks a marker": (lambda b: (b.write(orders()[:7]), b.set_high_watermark(13)), {"behind"}),
    "a batch is being written": (lambda b: (b.kill(), b.patch(None, TAIL[:80], base=LAST)), {"unfinished tail"}),
    "its header is": (lambda b: (b.kill(), b.patch(None, TAIL[:9], base=LAST)), {"unfinished tail"}),
    "a preallocated segment": (lambda b: (b.kill(), b.patch(None, bytes(3 << 20), base=LAST)), set()),
    "preallocated indexes": (
        lambda b: (b.kill(), b.patch(None, bytes(80_000), "index", LAST), b.patch(None,
        bytes(1_200), "timeindex", LAST)),
        set()),
    "an index is ahead of its segment": (lambda b: (b.kill(18), b.cut(position(10), base=LAST)), {"behind"}),
    "indexes have entries from before a truncation": (
        lambda b: (b.kill(), b.patch(None, struct.pack(">ii", 1, 77), "index", LAST),
                   b.patch(None, struct.pack(">qi", START_MS + 9_000, 11), "timeindex", LAST)), set()),
    "no indexes": (lambda b: b.remove(0, "index", "timeindex"), set()),
    "retention": (
        lambda b: (b.remove(0), write_checkpoint(b.folder() / "leader-epoch-checkpoint", ["2 11", "3 16"])), set()),
    "a segment is being deleted": (
        lambda b: (b.kill(), b.file().rename(f"{b.file()}.deleted")), set()),
    "compaction has removed batches": (lambda b: (b.note_compaction(), b.write(without(0, 3))), set()),
    "compaction has removed a record": (
        lambda b: b.write([replace(orders()[0], records=orders()[0].records[1:]), *without(0, 3)]), set()),
    "an uncommitted tail of an old leader": (
        lambda b: (b.write([*orders()[:9], replace(data(16, 2), records=OTHER)]), b.kill(16)),
        {"uncommitted tail", "behind"}),
    "a transaction is open": (
        lambda b: b.write([*orders(), data(22, 3, (9, 0, 0), transactional=True), data(24, 3, minute=14)], *ALL),
        {"open transaction"}),
    "a transaction has old timestamps": (
        lambda b: b.write([*orders(), data(22, 3, (9, 0, 0), transactional=True, minute=-999)], *ALL),
        {"open transaction"}),
    "a transaction works through old events": (
        lambda b: b.write([*orders(), data(22, 3, (9, 0, 0), transactional=True, minute=60),
                           data(24, 3, (9, 0, 2), transactional=True, minute=120)], *ALL),
        {"open transaction"}),
    "the cleaner notes the last record that it has kept": (
        lambda b: (b.write([*orders()[:1], replace(orders()[1], records=orders()[1].records[:1], last_offset=3),
                            *orders()[2:]]), b.patch(0, number(2), "index"), b.remove(0, "timeindex")), set()),
    "tiered storage": (
        lambda b: (b.remove(0), write_checkpoint(b.paths[1] / "log-start-offset-checkpoint", ["orders 0 0"])), set()),
    "a subfolder, a dangling link and a FIFO": (
        lambda b: [((path / "old").mkdir(), (path / "link").symlink_to("nothing"), os.mkfifo(path / "pipe"))
                   for path in (b.folder(), b.paths[1])], set()),
    "a partition is being deleted": (
        lambda b: b.folder().rename(f"{b.folder()}.{'0' * 32}-delete"), set()),
    "a forgotten producer begins again": (
        lambda b: b.write([*orders(), data(22, 3, (7, 0, 0), minute=9_999)], *ALL), set()),
    "sequences wrap": (
        lambda b: b.write([*orders(), data(22, 3, (9, 0, 2**31 - 3)), data(24, 3, (9, 0, 2**31 - 1)),
                           data(26, 3, (9, 0, 1))], *ALL), set()),
    "a commit beyond the log was corrected": (lambda b: b.write_commits(commit(0, 99), commit(1, 22)), set()),
    "or aborted": (lambda b: b.write_commits(commit(0, 99, 9), marker(1, 0, 9, ControlType.ABORT)), set()),
    "the topic was created again": (
        lambda b: (b.write([data(0, 5)]), b.set_high_watermark(2),
                   (b.folder() / "partition.metadata").write_text("version: 0\ntopic_id: BBBBBBBBBBBBBBBBBBBBBg")),
        set()),
}  # fmt: skip


@pytest.fixture
def brokers(tmp_path):
    return Brokers(tmp_path)


def audit(brokers):
    result = audit_disks(brokers.paths, AuditOptions())
    return result, [f for one in result.partitions for audit in one.audits for f in audit.findings.shown]


@pytest.mark.parametrize("name", DAMAGE)
def test_damage_is_found_with_its_place_and_the_other_copies_are_whole(brokers, name):
    inject, kind, at, offset = DAMAGE[name]
    inject(brokers)
    result, found = audit(brokers)
    assert result.verdict == "violated"
    assert any((f.kind, f.offset) == (kind, offset) and at in (None, f.position) for f in found), found
    assert {f.file.parent for f in found if f.severity == "damage"} == {brokers.folder()}
    assert result.partitions[-1].whole == [brokers.folder(1), brokers.folder(3)]


@pytest.mark.parametrize("name", PARTITION_DAMAGE)
def test_what_all_copies_have_is_found_and_blames_none(brokers, name):
    inject, kind, offset = PARTITION_DAMAGE[name]
    inject(brokers)
    result, found = audit(brokers)
    assert (result.verdict, {(f.kind, f.offset) for f in found}) == ("violated", {(kind, offset)})
    assert all(len(one.whole) == 3 for one in result.partitions)


@pytest.mark.parametrize("name", HEALTHY)
def test_what_healthy_brokers_leave_is_no_fault(brokers, name):
    change, notes = HEALTHY[name]
    change(brokers)
    result, found = audit(brokers)
    assert (result.verdict, {f.kind for f in found}) == ("holds", notes), found


@pytest.mark.parametrize("flips", [30, pytest.param(500, marks=pytest.mark.deep)])
def test_any_flipped_bit_of_a_segment_is_found_whatever_the_size_of_the_buffers(brokers, monkeypatch, flips):
    chance = np.random.default_rng(1)
    for _ in range(flips):
        monkeypatch.setattr(segments, "BUFFER_BYTES", int(chance.integers(61, 400)))
        monkeypatch.setattr(segments, "TABLE_ROWS", int(chance.integers(1, 5)))
        assert audit(brokers)[1] == []
        path = brokers.file(base=int(chance.choice([0, LAST])))
        whole = path.read_bytes()
        at = int(chance.integers(len(whole)))
        path.write_bytes(whole[:at] + bytes([whole[at] ^ 1 << int(chance.integers(8))]) + whole[at + 1 :])
        result, found = audit(brokers)
        assert result.verdict == "violated", (path, at)
        assert result.partitions[-1].whole == [brokers.folder(1), brokers.folder(3)], found
        path.write_bytes(whole)


def test_of_two_copies_that_differ_neither_is_whole(brokers):
    brokers.write_changed(9, records=OTHER)
    assert audit_disks(brokers.paths[:2], AuditOptions()).partitions[-1].whole == []


def test_what_can_not_be_read_or_decided_is_no_pass(brokers, tmp_path):
    message = bytes([1, 0]) + number(START_MS, 8) + number(-1) + number(60) + bytes(60)
    old = number(0, 8) + number(len(message) + 4) + zlib.crc32(message).to_bytes(4) + message
    brokers.file().write_bytes(old)
    result, found = audit(brokers)
    assert (result.verdict, found[0].kind) == ("unknown", "not read")
    brokers.write(without(3))
    alone = brokers.folder().rename(tmp_path / "orders-0")
    assert audit_disks([alone], AuditOptions()).verdict == "unknown"
    assert audit_disks([alone], AuditOptions(compacted=["orders"])).verdict == "holds"


def test_a_directory_that_apache_kafka_has_written_has_no_damage():
    written = kafka_files.FOLDER / "log_directory"
    assert audit_disks([written / "orders-0"], AuditOptions()).verdict == "holds"
    gone = [one.partition.directory for one in audit_disks([written], AuditOptions()).partitions if not one.whole]
    assert gone == ["__transaction_state-0"], "the checkpoints have it, but it was not copied"


def test_the_command_says_where_and_changes_nothing(brokers, tmp_path, capsys):
    assert main(["audit", *map(str, brokers.paths)]) == 0
    brokers.patch(position(1) + 70, b"!")
    files = {path: (path.read_bytes(), path.stat().st_mtime_ns) for path in tmp_path.rglob("*") if path.is_file()}
    capsys.readouterr()
    assert main(["audit", *map(str, brokers.paths), "--html", str(tmp_path / "page.html")]) == 1
    assert capsys.readouterr().out.replace(f"{tmp_path}/", "").splitlines()[:3:2] == [
        "violated: damage in 1 of 2 partitions",
        "orders-0: whole: broker-1/orders-0, broker-3/orders-0",
    ]
    assert f"00000000000000000000.log, byte {position(1)}, offset 2" in (tmp_path / "page.html").read_text()
    assert main(["audit", str(brokers.folder()), "--json"]) == 1
    assert json.loads(capsys.readouterr().out)["partitions"][0]["copies"][0]["counts"] == {"damaged batch": 1}
    assert files == {path: (path.read_bytes(), path.stat().st_mtime_ns) for path in files}
    (tmp_path / "empty").mkdir()
    assert main(["audit", str(tmp_path / "empty")]) == main(["audit", str(tmp_path / "none")]) == 2
    assert "has no partition: name a broker's log directory" in capsys.readouterr().err


def test_a_commit_of_records_that_were_written_during_the_audit_is_no_damage(tmp_path):
    brokers = Brokers(tmp_path)
    brokers.write_commits(commit(0, 24))
    brokers.kill()
    last = brokers.file(base=LAST)
    os.utime(last, (1, 1))
    sizes = sum(path.stat().st_size for path in brokers.paths[1].glob("*/*.log"))
    result = audit_disks([brokers.paths[1]], AuditOptions(progress=lambda read, _: read == sizes and last.touch()))
    assert result.verdict == "unknown"
    assert audit_disks([brokers.paths[1]], AuditOptions()).verdict == "violated"


def test_a_segment_that_is_compacted_away_during_the_audit_is_no_damage(tmp_path):
    brokers = Brokers(tmp_path)
    brokers.note_compaction()
    brokers.kill()
    write_partition(brokers.folder(), orders(), (0, 10, 11))
    gone = brokers.file(base=18)
    assert (
        audit_disks(brokers.paths, AuditOptions(progress=lambda *_: gone.unlink(missing_ok=True))).verdict == "unknown"
    )


def test_a_last_segment_that_is_rolled_and_compacted_during_the_audit_is_no_damage(tmp_path):
    brokers = Brokers(tmp_path)
    brokers.note_compaction()
    brokers.kill()
    for file in brokers.folder().glob(f"{LAST:020}.*"):
        if file.suffix != ".snapshot":
            file.write_bytes(b"")
    assert audit_disks(brokers.paths, AuditOptions()).verdict == "violated"
    rolled = brokers.file(base=100)
    assert audit_disks(brokers.paths, AuditOptions(progress=lambda *_: rolled.touch())).verdict == "unknown"
