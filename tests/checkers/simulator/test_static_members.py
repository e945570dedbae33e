"""The spec checks static members of KIP-848 groups: what goes wrong with them is found and named."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import simulate
from logproof.model.group.coordinator.consumer_group import ConsumerGroup
from logproof.model.protocol import LEAVES_FOR_A_WHILE, ConsumerGroupHeartbeatRequest, Error

ADMIT, RETURN, CHECK_TIME = ConsumerGroup.admit, ConsumerGroup.replace, ConsumerGroup.check_time


def admit_second_process(group: ConsumerGroup, request: ConsumerGroupHeartbeatRequest) -> Error | None:
    """Let a second process with the same instance id take the place of the first one, which still runs."""
    if request.instance_id is not None and request.member_id not in group.members:
        running = group.member_of(request.instance_id)
        if running is not None:
            group.members[running].epoch = LEAVES_FOR_A_WHILE
    return ADMIT(group, request)


def return_without_partitions(group: ConsumerGroup, old: int, new: int) -> None:
    """Let a static member return, and forget what it had."""
    group.members[old].assigned = 0
    RETURN(group, old, new)


@pytest.mark.parametrize(("method", "bug"), [("admit", admit_second_process), ("replace", return_without_partitions)])
def test_an_injected_bug_is_found(monkeypatch: pytest.MonkeyPatch, method: str, bug: Callable[..., object]) -> None:
    monkeypatch.setattr(ConsumerGroup, method, bug)
    found = (wrong for seed in range(50) if (wrong := simulate(seed, RunOptions("groups")).violation))
    assert ("spec", "coordinator_replace_member") in ((wrong.check, wrong.property) for wrong in found)


def test_somebody_notices_if_static_members_never_time_out(monkeypatch: pytest.MonkeyPatch) -> None:
    """One consumer never comes back, and the others wait for its partitions."""

    def check_time(group: ConsumerGroup, now: int) -> None:
        for member in group.members.values():
            if member.instance is not None:
                member.session_end = now + group.settings.session_timeout_ms
        CHECK_TIME(group, now)

    monkeypatch.setattr(ConsumerGroup, "check_time", check_time)
    found = (wrong for seed in range(50) if (wrong := simulate(seed, RunOptions("groups")).violation))
    assert ("time", "partitions_have_owners") in ((wrong.check, wrong.property) for wrong in found)
