"""A transaction index is wrong exactly if some fetch would give a consumer other records than the committed ones."""

import struct
from itertools import product

import numpy as np
import pytest

from logproof.model.log.records.batch import encode
from logproof.model.log.records.control import ControlType
from logproof.systems.audit.disks import copy_audit, segments
from logproof.systems.audit.disks.audit import AuditOptions, audit_disks
from tests.systems.audit.disks.brokers import data, last_offset, marker, write_partition

ENTRY = struct.Struct(">hqqqq")


def log_of(steps):
    """The batches for pairs of a producer and what it does: "write", "commit" or "abort"."""
    batches, offset, sequences = [], 0, dict.fromkeys(range(3), 0)
    for producer, step in steps:
        if step == "write":
            batches.append(data(offset, 0, (producer, 0, sequences[producer]), transactional=True))
            sequences[producer] += 2
        else:
            batches.append(marker(offset, 0, producer, ControlType[step.upper()]))
        offset = last_offset(batches[-1]) + 1
    return batches


def entries_of(folder):
    return [
        (path, slot, list(entry))
        for path in sorted(folder.glob("*.txnindex"))
        for slot, entry in enumerate(ENTRY.iter_unpack(path.read_bytes()))
    ]


def write_entry(path, slot, entry):
    content = bytearray(path.read_bytes())
    ENTRY.pack_into(content, slot * ENTRY.size, *entry)
    path.write_bytes(content)


def some_fetch_misses_an_abort(folder, segment_ends):
    """Search as a broker does, for each end of a fetch: an entry of the offset index, or the end of the segment."""
    for base, segment_end in segment_ends.items():
        entries = [entry for path, _, entry in entries_of(folder) if int(path.stem) >= base]
        index = struct.iter_unpack(">ii", (folder / f"{base:020}.index").read_bytes())
        for end in [*(base + relative for relative, _ in index), segment_end]:
            last = next((slot for slot, entry in enumerate(entries) if entry[4] >= end), len(entries))
            if any(first < end for _, _, first, _, _ in entries[last + 1 :]):
                return True
    return False


def wrong_indexes(folder):
    (partition,) = audit_disks([folder], AuditOptions()).partitions
    return [it for it in partition.audits[0].findings.shown if it.kind == "wrong index"]


@pytest.mark.parametrize("has_offset_index", [True, False])
def test_random_last_stable_offsets_are_reported_if_they_hide_an_abort(tmp_path, monkeypatch, has_offset_index):
    folder, seen = tmp_path / "orders-0", []
    choices = list(product(range(3), ("write", "write", "commit", "abort", "abort")))
    for seed in range(150):
        chance = np.random.default_rng(seed)
        monkeypatch.setattr(segments, "TABLE_ROWS", int(chance.integers(1, 30)))
        batches = log_of(choices[k] for k in chance.integers(len(choices), size=24))
        second = int(chance.integers(1, 24))
        write_partition(folder, batches, (0, second))
        ends = {0: batches[second].base_offset, batches[second].base_offset: last_offset(batches[-1]) + 1}
        for path, slot, entry in entries_of(folder):
            base = int(path.stem)
            is_end = not has_offset_index and chance.random() < 0.3
            write_entry(path, slot, [*entry[:4], ends[base] if is_end else int(chance.integers(base, ends[base] + 1))])
        for path in () if has_offset_index else folder.glob("*.index"):
            path.write_bytes(b"")
        seen.append(some_fetch_misses_an_abort(folder, ends))
        assert bool(wrong_indexes(folder)) == seen[-1], seed
    assert 30 < sum(seen) < 120


@pytest.mark.parametrize("is_dense", [True, False])
def test_what_a_follower_of_apache_kafka_writes_is_harmful_only_with_a_dense_offset_index(tmp_path, is_dense):
    batches = log_of([(0, "write"), (0, "abort"), (0, "write"), (0, "abort"), (1, "write")])
    write_partition(folder := tmp_path / "orders-0", batches)
    for path, slot, entry in entries_of(folder):
        write_entry(path, slot, [*entry[:4], 7])
    if not is_dense:
        (folder / f"{0:020}.index").write_bytes(struct.pack(">ii", 7, len(encode(batches[0]))))
    assert [(it.offset, "hides the aborted transaction from offset 3" in it.text) for it in wrong_indexes(folder)] == (
        [(2, True)] if is_dense else []
    )


@pytest.mark.parametrize(
    ("slot", "stable", "is_wrong"), [(0, 7, False), (0, 8, True), (0, 999, True), (1, 8, False), (1, 999, False)]
)
def test_an_entry_that_reaches_the_end_of_an_open_segment_hides_the_later_aborts(tmp_path, slot, stable, is_wrong):
    batches = log_of([(0, "write"), (0, "abort"), (0, "write"), (0, "abort"), (1, "write")])
    write_partition(folder := tmp_path / "orders-0", batches)
    (folder / f"{0:020}.index").write_bytes(b"")
    path, _, entry = entries_of(folder)[slot]
    write_entry(path, slot, [*entry[:4], stable])
    assert ["hides the aborted transaction from offset 3" in it.text for it in wrong_indexes(folder)] == [
        True
    ] * is_wrong


@pytest.mark.parametrize(("stable", "is_wrong"), [(0, False), (2, True), (4, True)])
def test_an_entry_can_hide_an_abort_from_the_fetches_of_an_earlier_segment(tmp_path, stable, is_wrong):
    batches = log_of([(0, "write"), (1, "write"), (1, "abort"), (0, "abort")])
    write_partition(folder := tmp_path / "orders-0", batches, (0, 2))
    path, slot, entry = entries_of(folder)[0]
    write_entry(path, slot, [*entry[:4], stable])
    assert bool(wrong_indexes(folder)) == is_wrong


@pytest.mark.parametrize(("first", "is_wrong"), [(0, True), (2, True), (3, False), (4, True)])
def test_an_entry_must_not_reach_into_a_committed_transaction(tmp_path, first, is_wrong):
    write_partition(folder := tmp_path / "orders-0", log_of([(0, "write"), (0, "commit"), (0, "write"), (0, "abort")]))
    ((path, slot, entry),) = entries_of(folder)
    write_entry(path, slot, [0, 0, first, *entry[3:]])
    assert bool(wrong_indexes(folder)) == is_wrong


def test_a_segment_that_vanishes_may_have_ended_a_transaction(tmp_path, monkeypatch):
    folder = tmp_path / "orders-0"
    batches = log_of([(0, "write"), (0, "commit"), (0, "write"), (0, "abort")])
    write_partition(folder, batches, (0, 1, 3))
    open_regular = copy_audit.open_regular

    def open_after_compaction(path):
        (folder / f"{2:020}.log").unlink(missing_ok=True)
        return open_regular(path)

    monkeypatch.setattr(copy_audit, "open_regular", open_after_compaction)
    assert wrong_indexes(folder) == []
    write_partition(folder, batches, (0, 1, 3))
    assert audit_disks([folder], AuditOptions()).verdict == "unknown"


def test_a_damaged_segment_may_have_ended_a_transaction(tmp_path):
    folder = tmp_path / "orders-0"
    write_partition(folder, log_of([(0, "write"), (0, "commit"), (0, "write"), (0, "abort")]), (0, 1, 3))
    segment = folder / f"{2:020}.log"
    segment.write_bytes(b"\xff" * segment.stat().st_size)
    assert wrong_indexes(folder) == []
    assert audit_disks([folder], AuditOptions()).verdict == "violated"
