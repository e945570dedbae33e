"""`logproof groups`: what it prints, without Apache Kafka."""

from __future__ import annotations

import json
from contextlib import nullcontext
from pathlib import Path

import pytest

from logproof.systems.apache_kafka.group_coordinator import command as groups
from logproof.systems.apache_kafka.group_coordinator.command import contents_lines
from logproof.systems.apache_kafka.group_coordinator.stored_log import Contents, IncompleteBatch, Unreadable
from tests.command_line import logproof

GROUPS = (
    {"group": "orders", "type": "consumer", "state": "Stable", "members": 3, "offsets": 12},
    {"group": "a", "type": "classic", "state": "Empty", "members": 0, "offsets": 1},
)


def test_a_log_that_can_be_loaded_is_listed() -> None:
    assert list(contents_lines(Path("offsets-7"), Contents(42, 99, (), GROUPS))) == [
        "offsets-7: 42 records up to offset 99",
        "Apache Kafka 4.4.0 can load it:",
        "  group   type      state   members  offsets",
        "  orders  consumer  Stable  3        12",
        "  a       classic   Empty   0        1",
    ]


def test_a_log_that_cannot_be_loaded_names_the_record_and_the_finding() -> None:
    bad = Unreadable(5, "b", "java.lang.IllegalStateException: Group b is not a consumer group")
    assert list(contents_lines(Path("offsets-7"), Contents(42, 99, (bad,), GROUPS[:1]))) == [
        "offsets-7: 42 records up to offset 99",
        "violated: Apache Kafka 4.4.0 can't load it, so no group of this partition has a coordinator",
        "  offset 5, group b: java.lang.IllegalStateException: Group b is not a consumer group",
        "    see: logproof findings missed-upgrade",
        "without 1 group, it can be loaded:",
        "  group   type      state   members  offsets",
        "  orders  consumer  Stable  3        12",
    ]


def test_a_log_that_ends_within_a_batch_has_no_verdict(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(groups, "KafkaCoordinator", nullcontext)
    monkeypatch.setattr(groups, "load_folder", lambda *_: Contents(42, 99, (), GROUPS, IncompleteBatch("0.log", 99, 7)))
    code, lines = logproof("groups", "offsets-7")
    assert (code, lines[1:4]) == (
        2,
        [
            "0.log ends within the batch at offset 99: 7 bytes not checked",
            "no verdict: if a broker was still writing that batch, copy the directory again",
            "Apache Kafka 4.4.0 can load the records before it:",
        ],
    )
    found = json.loads(logproof("groups", "offsets-7", "--json")[1][0])
    assert (found["verdict"], found["incomplete"]) == ("unknown", {"file": "0.log", "offset": 99, "bytes": 7})


@pytest.mark.parametrize(
    ("options", "error"),
    [
        (("--seeds", 0), "--seeds 0: must be 1 or more"),
        (("--seed", -1), "--seed -1: must be 0 or more"),
        (("offsets-7", "--seeds", 3), "--seed and --seeds: the log in offsets-7 is read once; leave them out"),
    ],
)
def test_options_that_make_no_sense_are_refused(
    options: tuple[str | int, ...], error: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert logproof("groups", *options) == (2, [])
    assert error in capsys.readouterr().err
