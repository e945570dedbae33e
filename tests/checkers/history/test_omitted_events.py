"""Runs of the reference's consumer groups, with each kind of event left out in turn.

Under --partial, less evidence never accuses a right run, and more evidence never hides a real loss.
"""

from dataclasses import replace
from itertools import count

import pytest

from logproof.checkers.history.check_history import CheckOptions, check_history
from logproof.checkers.history.findings.failure_rule import apply_failure_rule, parse_failure_rule
from logproof.checkers.history.logs.settings import settings_of
from logproof.checkers.simulator.history.recorder import build_history
from logproof.model.client.fetcher import Fetcher
from logproof.model.client.group_member import GroupMember
from logproof.systems.record.group import record_requested_group
from tests.seed_blocks import deep_blocks

KINDS = ("send", "commit", "fetch", "assigned", "revoked", "crash", "poll")
SEEDS = [range(3), *deep_blocks(range(3, 30), 9)]
GROUPS = (
    {"partition.assignment.strategy": "range"},
    {"partition.assignment.strategy": "cooperative-sticky"},
    {"group.protocol": "consumer"},
)


def record(seed, bug=None):
    """Record a run as an application would: each member is one process, with its listener."""
    events = list(record_requested_group(GROUPS[seed % len(GROUPS)], 150, seed, bug).recorder.objects())
    group = next(event["group"] for event in events if "group" in event)
    parts = []
    open_polls = {}
    for event in events:
        del event["time"]
        if event["f"] != "poll":
            parts.append([event])
        elif event["type"] == "invoke":
            parts.append(open_polls.setdefault(event["process"], []))
        else:  # the reference completes a poll only when its records are processed
            member, _, _ = event["process"].partition(" reads ")
            completion = event | {"process": member, "group": group}
            open_polls.pop(event["process"]).extend([completion | {"type": "invoke", "value": [["poll"]]}, completion])
    events = [event for part in parts for event in part]
    listeners = {event["process"] for event in events if event["f"] == "assigned"}
    assert all(event["process"] in listeners for event in events if event["f"] == "poll")
    return events


def check_without(events, omitted, rule):
    history = build_history((event for event in events if event["f"] != omitted), "run")
    result = check_history(history, CheckOptions(settings=replace(settings_of(history), partial=True)))
    return apply_failure_rule(result, parse_failure_rule(rule))


def failures(events, omitted, rule):
    return {finding.name for finding in check_without(events, omitted, rule).failures}


def has_loss(events):
    """Whether the offsets that were read of some partition have a gap."""
    read = {}
    for event in events:
        if (event["f"], event["type"]) == ("poll", "ok"):
            for key, records in event["value"][0][1].items():
                read.setdefault(key, set()).update(offset for offset, _ in records)
    return any(max(offsets) - min(offsets) >= len(offsets) for offsets in read.values())


@pytest.mark.parametrize("seeds", SEEDS)
def test_leaving_events_out_accuses_no_right_run(seeds):
    for seed in seeds:
        events = record(seed)
        assert not has_loss(events)
        accusations = {kind: found for kind in (None, *KINDS) if (found := failures(events, kind, "order,offset_jump"))}
        assert not accusations, seed


def resume_after_the_committed_offset(monkeypatch):
    """The client takes the committed offset for that of the last processed record."""
    add = Fetcher.add

    def add_later(fetcher, partition, offset, epoch):
        return add(fetcher, partition, offset + 1 if offset > 0 else offset, epoch)

    monkeypatch.setattr(Fetcher, "add", add_later)


def change_some_polls(monkeypatch, change):
    poll = GroupMember.poll
    numbers = count(1)

    def changed_poll(*arguments):
        polled = poll(*arguments)
        return change(polled) if polled and next(numbers) % 20 == 0 else polled

    monkeypatch.setattr(GroupMember, "poll", changed_poll)


def drop_a_poll(monkeypatch):
    """The positions advance, but the application gets nothing, as when a poll is cancelled."""
    change_some_polls(monkeypatch, lambda _: [])


def drop_a_partition_of_a_poll(monkeypatch):
    change_some_polls(monkeypatch, lambda polled: polled[1:])


def assert_losses_are_found(runs, *, needs_commits=False):
    lossy = {seed: events for seed, events in runs.items() if has_loss(events)}
    assert lossy
    for seed, events in lossy.items():
        for kind in (None, "fetch", "commit", "revoked", "crash"):  # the other kinds are the proof of the loss
            allowed = ("violated", "unknown") if needs_commits and kind == "commit" else ("violated",)
            assert check_without(events, kind, "loss").verdict in allowed, (seed, kind)


@pytest.mark.parametrize("seeds", SEEDS)
def test_adding_events_hides_no_loss(seeds):
    assert_losses_are_found({seed: record(seed, "commit_of_prefetched_records") for seed in seeds})


@pytest.mark.parametrize("seeds", SEEDS)
@pytest.mark.parametrize("inject", [resume_after_the_committed_offset, drop_a_poll, drop_a_partition_of_a_poll])
def test_adding_events_hides_no_skip_of_a_client(monkeypatch, inject, seeds):
    inject(monkeypatch)
    # Without a later commit, the group may still come back to what it has skipped between two members.
    needs_commits = inject is resume_after_the_committed_offset
    assert_losses_are_found({seed: record(seed) for seed in seeds}, needs_commits=needs_commits)
