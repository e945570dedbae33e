"""Regression tests of what the reference does where the guarantees leave it a choice. They name no guarantee."""

import pytest

from logproof.checkers.environment.disk.disk import SimulatedDisk
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.reference.log.fuzzers.crash_sweeps import check_files
from logproof.checkers.results.conventions import ConventionChanged, compare_conventions
from logproof.checkers.results.violation import PropertyViolated
from logproof.checkers.search.seeds import run_seeds
from logproof.model.log.config import LogConfig
from logproof.model.log.partition_log import PartitionLog
from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.record import Record
from logproof.model.transactions.coordinator import TransactionCoordinator

WITH_CONVENTIONS = (
    "classic-group", "consumer-group", "transaction-coordinator", "group-member", "producer", "transactional-producer",
    "quorum", "log-crashes", "group-offsets", "share-state", "brokers", "placement", "log-limits", "cleaner",
)  # fmt: skip


@pytest.mark.slow
@pytest.mark.parametrize("name", WITH_CONVENTIONS)
def test_the_reference_makes_its_usual_choices(name):
    with compare_conventions():
        assert run_seeds(FUZZERS[name].with_bug(), range(FUZZERS[name].seeds.gate)).verdict == "holds"


@pytest.mark.slow
def test_markers_in_another_order_change_a_convention_and_violate_nothing(monkeypatch):
    work = TransactionCoordinator.work
    monkeypatch.setattr(TransactionCoordinator, "work", lambda self, now: work(self, now)[::-1])
    subject = FUZZERS["transaction-coordinator"].with_bug()
    assert run_seeds(subject, range(20)).verdict == "holds"
    with compare_conventions(), pytest.raises(ConventionChanged, match="the order of the markers"):
        run_seeds(subject, range(20))


@pytest.mark.slow
def test_a_fetch_of_one_batch_changes_a_convention_and_violates_nothing(monkeypatch):
    subject = FUZZERS["cluster"].with_bug()
    with compare_conventions():
        assert run_seeds(subject, range(3)).verdict == "holds"
    monkeypatch.setattr("logproof.model.cluster.partition.FETCH_BATCHES_MAX", 1)
    assert run_seeds(subject, range(3)).verdict == "holds"
    with compare_conventions(), pytest.raises(ConventionChanged, match="room for another batch"):
        run_seeds(subject, range(3))


def test_a_further_snapshot_changes_a_convention_unless_it_is_beyond_the_log():
    disk = SimulatedDisk()
    log = PartitionLog.open(disk, "t-0", LogConfig(), now=0)
    for offset in (1, 2):
        log.append_as_leader(encode(Batch(0, [Record(0, 0, b"k", b"v")])), leader_epoch=0, now=0)
        log._write_snapshot(offset)
    log.flush()
    check_files(disk, log)
    with compare_conventions(), pytest.raises(ConventionChanged, match="at most one snapshot"):
        check_files(disk, log)
    log._write_snapshot(3)
    with pytest.raises(PropertyViolated, match=r"3\.snapshot is left over"):
        check_files(disk, log)
