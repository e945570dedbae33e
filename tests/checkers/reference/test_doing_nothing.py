"""A reference that does nothing fails, although it breaks no rule of the form "nothing bad happens"."""

from msgspec.structs import replace

from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.search.seeds import run_seeds
from logproof.model.client import classic_member
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.record_service import RecordService
from logproof.model.group.coordinator import consumer_group, offsets


def violated_by(fuzzer, bug=None):
    return run_seeds(FUZZERS[fuzzer].with_bug(bug), range(4)).failure.violation.guarantee


def test_a_log_that_serves_nothing():
    assert violated_by("cluster", "fetch_returns_nothing") in ("LOG-1", "OFF-4")


def test_a_log_that_stores_nothing(monkeypatch):
    monkeypatch.setattr(Partition, "append", lambda *_: True)
    assert run_seeds(FUZZERS["cluster"].with_bug(), range(4)).verdict == "violated"


def test_a_coordinator_that_stores_a_constant(monkeypatch):
    replay = offsets.Offsets.replay

    def store_zero(self, record, *ends):
        replay(self, record._replace(value=record.value and record.value._replace(offset=0)), *ends)

    monkeypatch.setattr(offsets.Offsets, "replay", store_zero)
    assert violated_by("groups") == "OFF-1"


def test_a_group_that_assigns_nothing(monkeypatch):
    for module in (classic_member, consumer_group):
        monkeypatch.setattr(module, "assign", lambda _name, members, _topics: {member.member: 0 for member in members})
    assert violated_by("groups").startswith("GRP")


def test_a_broker_that_serves_no_committed_record(monkeypatch):
    read = RecordService.read
    monkeypatch.setattr(RecordService, "read", lambda *arguments: replace(read(*arguments), records=b""))
    assert run_seeds(FUZZERS["replicas"].with_bug(), range(4)).verdict == "violated"
