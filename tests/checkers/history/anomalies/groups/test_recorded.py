"""Real consumers of Java and librdkafka hold with everything declared, and a fault that is put into them is found."""

import gzip
import json
from pathlib import Path

import pytest

from logproof import check_history

RECORDED = sorted(Path(__file__).with_name("recorded").glob("*.jsonl.gz"))
EVERYTHING = "sends,seeks,pauses,rebalances"
pytestmark = pytest.mark.parametrize("path", RECORDED, ids=lambda path: path.name.partition(".")[0])


def events_of(path):
    return [json.loads(line) for line in gzip.decompress(path.read_bytes()).splitlines()]


def has_records(event, member):
    return (event["process"], event["f"], event["type"]) == (member, "poll", "ok") and event["value"][0][1]


def test_a_real_consumer_holds_although_it_commits_within_its_calls(path):
    calls = [(event["f"], event["type"]) for event in events_of(path) if event["process"] == "a"]
    openings = {("poll", "invoke"), ("close", "invoke")}
    assert any(call in openings and calls[at + 1][0] == "commit" for at, call in enumerate(calls))
    assert [check_history(path, complete=kinds).verdict for kinds in ((), EVERYTHING)] == ["holds", "holds"]


def test_a_rewind_is_a_violation_if_the_seeks_are_declared(path):
    events = events_of(path)
    at = [at for at, event in enumerate(events) if has_records(event, "a")][2]
    events[at + 1 : at + 1] = [events[at] | {"type": "invoke", "value": [["poll"]]}, events[at]]
    assert [check_history(events, complete=kinds).forbidden for kinds in ((), "seeks")] == [(), ("nonmonotonic_poll",)]


def test_a_member_that_keeps_its_partitions_is_a_second_owner(path):
    events = [event for event in events_of(path) if event["process"] != "a" or event["f"] not in ("revoked", "close")]
    first = next(event for event in events if event["f"] == "assigned" and event["value"])
    events = [event for event in events if event["process"] != "a" or event["f"] != "assigned" or event is first]
    last = next(event for event in reversed(events) if (event["process"], event["f"]) == ("b", "commit"))
    events += [last | {"process": "a", "type": kind} for kind in ("invoke", "ok")]
    unnamed = [{name: value for name, value in event.items() if name != "generation"} for event in events]
    assert "two_owners" in check_history(unnamed).forbidden
