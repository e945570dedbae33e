"""Apache Kafka's own group coordinator writes logs, and reads what compaction leaves of them (marker `real`)."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from pathlib import Path
from typing import Any

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.search.shrinking import shrink_case
from logproof.systems.apache_kafka.group_coordinator.checked_coordinator import CheckedCoordinator
from logproof.systems.apache_kafka.group_coordinator.compaction import Compaction, compactions, load, problem
from logproof.systems.apache_kafka.group_coordinator.consumer_spec import WRONG_LOSS
from logproof.systems.apache_kafka.group_coordinator.consumers import (
    GROUP,
    OUTDATED_COMMITS,
    PARTITIONS,
    TOPIC,
    ConsumerAction,
)
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import CoordinatorCrash, KafkaCoordinator, Reply
from logproof.systems.apache_kafka.group_coordinator.logged_group import UNFENCED_COMMIT
from logproof.systems.apache_kafka.group_coordinator.problem_case import ProblemCase
from logproof.systems.apache_kafka.group_coordinator.search import (
    GroupPlan,
    finding_of,
    perform,
    problems_of_run,
    settle,
)
from logproof.systems.apache_kafka.group_coordinator.sessions import EARLY_CLASSIC_REMOVAL, EARLY_MODERN_REMOVAL
from logproof.systems.apache_kafka.group_coordinator.stored_log import load_folder
from logproof.systems.kafka_install import installed_jars, java

SEEDS = 20
REAL_LOG = Path(__file__).parents[3] / "model/group/coordinator/__consumer_offsets-0"
"""A partition of a real broker, which `test_real_group_log` describes."""
DYNAMIC, MODERN = (False, False, False), (True, True, True)
SMALLEST = {
    "early-upgrade": GroupPlan((True, False, False), (False, True, True), (("heartbeat", 0), ("heartbeat", 1))),
    "missed-upgrade": GroupPlan(DYNAMIC, MODERN, (("heartbeat", 0), ("leave", 0), ("delete the group", 0))),
    "unloadable-offsets": GroupPlan(
        DYNAMIC, MODERN, (("heartbeat", 0), ("leave", 0), ("delete the group", 0), ("heartbeat", 1))
    ),
    "overlooked-rebalance": GroupPlan(
        (True, True, False),
        DYNAMIC,
        (("heartbeat", 0), ("upgrade", 0), ("heartbeat", 1), ("heartbeat", 0), ("wait", 50_000)),
    ),
    "rewound-offsets": GroupPlan(
        (True, False, False),
        (False, False, True),
        (
            *(("heartbeat", 2), ("wait", 50_000), ("heartbeat", 0), ("wait", 5_000), ("heartbeat", 0)),
            *(("repeat", 2), ("commit", 2)),
        ),
    ),
    "leftover-timer": GroupPlan(
        DYNAMIC,
        (True, True, False),
        (
            *(("heartbeat", 0), ("heartbeat", 2), ("heartbeat", 2), ("unsubscribe", 0), ("heartbeat", 1)),
            *(("wait", 50_000), ("unsubscribe", 2), ("heartbeat", 2), ("wait", 5_000), ("wait", 5_000)),
        ),
    ),
    "G13": GroupPlan((True, False, False), MODERN, (("miss an answer", 0), ("heartbeat", 0))),
}
"""The fewest steps that lead to each finding, and to a known bug."""
pytestmark = pytest.mark.real


@pytest.fixture(scope="module")
def coordinator() -> Iterator[CheckedCoordinator]:
    """A process with the coordinator."""
    installed_jars(), java()
    with CheckedCoordinator({TOPIC: PARTITIONS}) as running:
        yield running


def test_a_new_coordinator_knows_what_the_old_one_wrote(coordinator: CheckedCoordinator) -> None:
    steps = (("heartbeat", 0), ("heartbeat", 1), ("heartbeat", 0), ("commit", 0), ("heartbeat", 1))
    consumers = perform(coordinator, GroupPlan((False, True, False), (True, True, True), steps))
    before = coordinator.state(GROUP)
    loaded = coordinator.load([record for batch in consumers.log for record in batch], GROUP)
    assert (loaded.failed_at, loaded.state) == (None, before)
    assert [before[name] for name in ("type", "state", "epoch")] == ["consumer", "Reconciling", 3]
    assert before["offsets"] == {"t-1": "1 at 0"}


def test_a_coordinator_that_misses_a_commit_has_another_state(coordinator: CheckedCoordinator) -> None:
    log = perform(coordinator, GroupPlan(DYNAMIC, MODERN, (("heartbeat", 0), ("commit", 0)))).log
    whole, nothing = load(coordinator, log, GROUP), Compaction(0, 0, removes_tombstones=False)
    assert problem(coordinator, log, nothing, whole, GROUP) is None
    assert problem(coordinator, log[:-1], nothing, whole, GROUP) == "another state: offsets"


def test_the_same_steps_give_the_same_log(coordinator: CheckedCoordinator) -> None:
    """Also the member ids, which the coordinator chooses for classic members."""
    steps = (("heartbeat", 0), ("heartbeat", 0), ("wait", 5_000), ("heartbeat", 0), ("heartbeat", 1))
    plan = GroupPlan((False, False, False), (False, True, True), steps)
    with CheckedCoordinator({TOPIC: PARTITIONS}) as another:
        assert perform(coordinator, plan).log == perform(another, plan).log


def test_the_folder_of_a_broker_is_checked(coordinator: CheckedCoordinator) -> None:
    contents = load_folder(coordinator, REAL_LOG)
    assert contents.unreadable == ()
    assert [tuple(group.values()) for group in contents.groups] == [
        ("classic", "classic", "Stable", 2, 1),
        ("modern", "consumer", "Stable", 2, 1),
        ("simple", "classic", "Empty", 0, 2),
        ("upgraded", "consumer", "Stable", 2, 1),
    ]


def test_records_of_unknown_types_are_ignored(coordinator: CheckedCoordinator) -> None:
    """As brokers do, which have been upgraded and downgraded again."""
    epoch, unknown = bytes.fromhex("0003000167"), bytes.fromhex("0063000167")
    loaded = coordinator.load([(unknown, b"\0\0"), (epoch, bytes.fromhex("00000000000300"))], GROUP)
    assert (loaded.failed_at, loaded.state["epoch"]) == (None, 3)


def findings_of(coordinator: CheckedCoordinator, plan: GroupPlan) -> set[str | None]:
    """The findings that a run shows, whatever is compacted."""
    consumers = perform(coordinator, plan)
    reasons = (*(f"{crash} in {crash.place}" for crash in consumers.crashes), *coordinator.problems)
    found = {finding_of(reason) for reason in reasons}
    log = list(consumers.log)
    if (unsettled := settle(coordinator, consumers, plan)) is not None:
        found.add(unsettled.finding)
    whole = load(coordinator, log, GROUP)
    for removes_tombstones in (False, True):
        for compaction in compactions(len(log), removes_tombstones=removes_tombstones):
            if reason := problem(coordinator, log, compaction, whole, GROUP):
                found.add(finding_of(reason))
    return found


@pytest.mark.parametrize("finding", SMALLEST)
def test_no_step_can_be_left_out(coordinator: CheckedCoordinator, finding: str) -> None:
    plan = SMALLEST[finding]
    assert finding in findings_of(coordinator, plan)
    for number in range(len(plan.steps)):
        fewer = plan._replace(steps=(*plan.steps[:number], *plan.steps[number + 1 :]))
        assert finding not in findings_of(coordinator, fewer), plan.steps[number]


def test_a_group_that_returns_to_the_classic_protocol_needs_no_removed_tombstones(
    coordinator: CheckedCoordinator,
) -> None:
    """`missed-upgrade` happens without a day of downtime."""
    upgrade = (("heartbeat", 2), ("heartbeat", 2), ("upgrade", 2), ("wait", 200_000), ("heartbeat", 0))
    plan = GroupPlan(DYNAMIC, (True, True, False), (*upgrade, ("upgrade", 2), ("wait", 200_000), ("heartbeat", 2)))
    log = perform(coordinator, plan).log
    whole = load(coordinator, log, GROUP)
    reason = problem(coordinator, log, Compaction(2, 5, removes_tombstones=False), whole, GROUP)
    assert finding_of(str(reason)) == "missed-upgrade"


def test_random_runs_show_only_what_is_known(coordinator: CheckedCoordinator) -> None:
    found = [problem for seed in range(SEEDS) for problem in problems_of_run(coordinator, choices_from_seed(seed))]
    known = {"early-upgrade", "missed-upgrade", "unloadable-offsets", "G13"}
    assert {problem.finding or problem.kind for problem in found} == known | {"undisclosed-1"}
    for finding, steps in ("early-upgrade", 2), ("G13", 5):
        first = next(problem for problem in found if problem.finding == finding)
        assert len(shrink_case(ProblemCase(coordinator, first)).plan.steps) == steps


Tamper = Callable[[CheckedCoordinator, Mapping[str, Any]], dict[str, Any]]


def any_epoch(coordinator: CheckedCoordinator, heartbeat: Mapping[str, Any]) -> dict[str, Any]:
    """The heartbeat for a coordinator that does not look at epochs."""
    member = coordinator.log.member(heartbeat["memberId"])
    return {} if member is None or heartbeat["memberEpoch"] <= 0 else {"memberEpoch": member.epoch}


def owns_nothing(coordinator: CheckedCoordinator, heartbeat: Mapping[str, Any]) -> dict[str, Any]:  # noqa: ARG001
    """The heartbeat for a coordinator that does not wait until partitions are given up."""
    return {"topicPartitions": []} if heartbeat["memberEpoch"] > 0 else {}


def any_commit(coordinator: CheckedCoordinator, commit: Mapping[str, Any]) -> dict[str, Any]:
    """The commit for a coordinator that does not look at epochs."""
    member = coordinator.log.member(commit["memberId"])
    return {} if member is None else {"generationIdOrMemberEpoch": member.epoch}


STEPS_TO_A_FENCED_EPOCH = (
    *(("heartbeat", 0), ("heartbeat", 1), ("heartbeat", 0), ("give up", 0)),
    *(("heartbeat", 0), ("heartbeat", 2), ("heartbeat", 0), ("give up", 0), ("repeat", 0)),
)
"""Consumer 0 goes through three epochs. Then a heartbeat of the first one arrives once more."""
STEPS_TO_A_LATE_COMMIT = (
    *(("heartbeat", 0), ("commit", 0), ("commit", 0), ("heartbeat", 1), ("heartbeat", 0), ("give up", 0)),
    *(("heartbeat", 0), ("repeat", 0)),
)
"""Consumer 0 commits the offset of a partition, and gives it up. Then the commit arrives once more."""


@pytest.mark.parametrize(
    ("steps", "faults", "problems"),
    [
        (STEPS_TO_A_FENCED_EPOCH, {}, []),
        (
            STEPS_TO_A_FENCED_EPOCH,
            {"ConsumerGroupHeartbeat": any_epoch},
            ["KIP-848 is violated: responses[0].kind is ASSIGNED, where FENCED would be right"],
        ),
        (
            STEPS_TO_A_FENCED_EPOCH,
            {"ConsumerGroupHeartbeat": owns_nothing},
            [f"KIP-848 is violated: {WRONG_LOSS}"],
        ),
        (STEPS_TO_A_LATE_COMMIT, {}, []),
        (STEPS_TO_A_LATE_COMMIT, {"OffsetCommit": any_commit}, [UNFENCED_COMMIT]),
        ((("heartbeat", 0), OUTDATED_COMMITS), {}, []),
        ((("heartbeat", 0), OUTDATED_COMMITS), {"OffsetCommit": any_commit}, [UNFENCED_COMMIT]),
    ],
)
def test_injected_faults_are_found(
    coordinator: CheckedCoordinator,
    monkeypatch: pytest.MonkeyPatch,
    steps: tuple[ConsumerAction, ...],
    faults: Mapping[str, Tamper],
    problems: list[str],
) -> None:
    """The faults are injected between the checker and Apache Kafka's coordinator."""
    request = KafkaCoordinator.request

    def tampered(self: CheckedCoordinator, api: str, version: int, data: Mapping[str, Any], *sender: str) -> Reply:
        changes = faults[api](self, data) if api in faults else {}
        return request(self, api, version, {**data, **changes}, *sender)

    monkeypatch.setattr(KafkaCoordinator, "request", tampered)
    perform(coordinator, GroupPlan(DYNAMIC, MODERN, steps))
    assert coordinator.problems[:1] == problems


def test_a_late_commit_is_accepted_for_a_partition_that_its_member_still_has(coordinator):
    """KIP-1251. Without the topic's id in the request, every commit with an older epoch would be refused."""
    consumers = perform(coordinator, GroupPlan(DYNAMIC, MODERN, STEPS_TO_A_FENCED_EPOCH[:5]))
    owner = consumers.consumers[0]
    batches = len(consumers.log)
    owner.epoch -= 1
    consumers.commit(owner)
    assert (len(consumers.log), coordinator.problems) == (batches + 1, [])


def test_an_exception_at_an_outdated_commit_is_reported(coordinator, monkeypatch):
    def crash_at_former_members(self, api, version, data, *sender):
        if data.get("memberId") == "former":
            raise CoordinatorCrash("java.lang.NullPointerException", Reply([], []))
        return request(self, api, version, data, *sender)

    request = KafkaCoordinator.request
    monkeypatch.setattr(KafkaCoordinator, "request", crash_at_former_members)
    problems = problems_of_run(coordinator, choices_from_seed(0))
    assert any("NullPointerException" in problem.reason for problem in problems)


def heartbeats_of(*consumers):
    return (*(("heartbeat", number) for number in consumers), ("wait", 5_000))


@pytest.mark.parametrize(("restart", "findings"), [("upgrade", {"leftover-timer"}), ("restart", set())])
def test_a_leftover_timer_removes_members_that_send_heartbeats(coordinator, restart, findings):
    """The static consumer 0 restarts during a rebalance and again later, with the other protocol or with the same."""
    rebalance_begins = (*heartbeats_of(0, 1) * 4, ("heartbeat", 2), ("heartbeat", 2))
    restarts = ((restart, 0), *heartbeats_of(0, 1, 2) * 5, (restart, 0), *heartbeats_of(0, 1, 2) * 9)
    perform(coordinator, GroupPlan((True, False, False), (False, False, False), (*rebalance_begins, *restarts)))
    assert {finding_of(problem) for problem in coordinator.problems if EARLY_CLASSIC_REMOVAL in problem} == findings


def test_a_coordinator_with_a_fast_clock_removes_members_too_early(coordinator, monkeypatch):
    wait = KafkaCoordinator.wait
    monkeypatch.setattr(KafkaCoordinator, "wait", lambda self, ms: wait(self, 10 * ms))
    perform(coordinator, GroupPlan(DYNAMIC, MODERN, heartbeats_of(0) * 2))
    assert coordinator.problems == [EARLY_MODERN_REMOVAL]
