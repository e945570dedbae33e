"""Runs of whole clusters have empty, null, binary and long keys and values, and notice what mishandles them."""

import json

import pytest

from logproof.checkers.host.files.json_input import parse_json
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.search.seeds import run_seeds
from logproof.checkers.simulator.plan import PlannedEvent
from logproof.checkers.simulator.saved.events import read_steps, step_as_json
from logproof.checkers.simulator.workload import LONG_PAYLOAD_BYTES
from logproof.model.client.events import Send
from logproof.model.cluster.partition import Partition
from logproof.model.log.records.batch import records
from logproof.model.protocol import INTERNAL_TOPICS
from tests.checkers.reference.cluster.test_legal_choices import changed_model

CLEANER = "log/compaction/retention_rules.py"
SEED_WITH_COMPACTION = 14


def failure_of(fuzzer, seed):
    return run_seeds(FUZZERS[fuzzer].with_bug(), [seed]).failure


def kind_of(payload):
    if payload is None:
        return "null"
    if payload in (b"\0", b"\xff"):
        return "binary"
    return {0: "empty", LONG_PAYLOAD_BYTES: "long"}.get(len(payload), "usual")


@pytest.fixture
def appended(monkeypatch):
    """The records that leaders append to the topics of users."""
    found = []
    append = Partition.append

    def note_and_append(partition, leader, batch, *arguments, **options):
        if partition.newest.topic.name not in INTERNAL_TOPICS and not batch.header.is_control:
            found.extend(records(batch.data))
        return append(partition, leader, batch, *arguments, **options)

    monkeypatch.setattr(Partition, "append", note_and_append)
    return found


def test_applications_write_keys_of_each_kind(appended):
    assert failure_of("cluster", SEED_WITH_COMPACTION) is None
    assert {kind_of(record.key) for record in appended} == {"usual", "null", "empty", "binary", "long"}


@pytest.mark.parametrize("fuzzer", ["stray-requests", "transaction-requests", "share-requests"])
def test_outside_clients_write_keys_and_values_of_each_kind(appended, fuzzer):
    assert run_seeds(FUZZERS[fuzzer].with_bug(), (4, 9, 13)).failure is None
    odd_kinds = {"null", "empty", "binary", "long"}
    assert odd_kinds <= {kind_of(record.key) for record in appended}
    assert odd_kinds <= {kind_of(record.value) for record in appended}


@pytest.mark.parametrize(
    ("file", "old", "new", "seed", "clause"),
    [
        (CLEANER, "if record.key is None or", "if not record.key or", SEED_WITH_COMPACTION, "LOG-6"),
        ("client/producer.py", "if record.key is None and", "if not record.key and", 4, "PART-1"),
    ],
    ids=["compaction drops the empty key", "the empty key goes to any partition"],
)
def test_a_cluster_run_notices_an_empty_key_that_is_taken_for_none(file, old, new, seed, clause):
    with changed_model(file, old, new):
        assert failure_of("cluster", seed).violation.clause.startswith(clause)


@pytest.mark.parametrize("key", [None, 0, b"", b"0", b"\xff"])
def test_a_saved_event_keeps_its_key(key):
    step = PlannedEvent(Send(200, 1, "t", key))
    assert read_steps(parse_json(json.dumps({"events": [step_as_json(step)]}).encode(), "run.json")) == (step,)
