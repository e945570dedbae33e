"""Regression tests of what the reference does where the guarantees leave it a choice. They name no guarantee."""

import pytest

from logproof.checkers.environment.disk.disk import SimulatedDisk
from logproof.checkers.reference.log.fuzzers.crash_sweeps import check_files
from logproof.checkers.results.conventions import collect_changed_conventions
from logproof.checkers.results.violation import PropertyViolated
from logproof.checkers.verify.fuzzing import CHANGED_CONVENTION, fuzz, seeds_of
from logproof.model.log.config import LogConfig
from logproof.model.log.partition_log import PartitionLog
from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.record import Record
from logproof.model.transactions.coordinator import TransactionCoordinator
from tests.guarantees.cases import CHECKS, is_in_gate
from tests.guarantees.shared_outcomes import outcome_of

WITH_CONVENTIONS = (
    "classic-group", "consumer-group", "transaction-coordinator", "group-member", "producer", "transactional-producer",
    "quorum", "log-crashes", "group-offsets", "share-state", "brokers", "placement", "log-limits", "cleaner",
)  # fmt: skip
WITH_SEEDS = [check for check in CHECKS if is_in_gate(check) and (seeds_of(check) or [None])[0] in WITH_CONVENTIONS]


def changed_convention(name, seeds):
    outcome = fuzz(name, seeds)
    assert outcome.verdict == "holds"
    return outcome.figures.get(CHANGED_CONVENTION, "")


@pytest.mark.in_catalogue
@pytest.mark.parametrize("check", WITH_SEEDS, ids=lambda check: check.name)
def test_the_reference_makes_its_usual_choices(check, session_folder):
    outcome = outcome_of(check, session_folder, WITH_SEEDS)
    assert outcome.problem is None
    assert outcome.figures.get(CHANGED_CONVENTION) is None, "if you intend that, change its call of `note_convention`"


def test_markers_in_another_order_change_a_convention_and_violate_nothing(monkeypatch):
    work = TransactionCoordinator.work
    monkeypatch.setattr(TransactionCoordinator, "work", lambda self, now: work(self, now)[::-1])
    assert "the order of the markers" in changed_convention("transaction-coordinator", range(20))


def test_a_fetch_of_one_batch_changes_a_convention_and_violates_nothing(monkeypatch):
    assert not changed_convention("cluster", range(3))
    monkeypatch.setattr("logproof.model.cluster.partition.FETCH_BATCHES_MAX", 1)
    assert "room for another batch" in changed_convention("cluster", range(3))


def test_a_further_snapshot_changes_a_convention_unless_it_is_beyond_the_log():
    disk = SimulatedDisk()
    log = PartitionLog.open(disk, "t-0", LogConfig(), now=0)
    for offset in (1, 2):
        log.append_as_leader(encode(Batch(0, [Record(0, 0, b"k", b"v")])), leader_epoch=0, now=0)
        log._write_snapshot(offset)
    log.flush()
    with collect_changed_conventions() as changes:
        check_files(disk, log)
    assert "at most one snapshot" in changes[0]
    log._write_snapshot(3)
    with pytest.raises(PropertyViolated, match=r"3\.snapshot is left over"):
        check_files(disk, log)
