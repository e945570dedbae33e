"""The assignors are subjects of the engine: seeds find each injected bug, and a run is shrunk, saved and replayed."""

from dataclasses import replace

import pytest

from logproof.checkers.assignors.fuzzers import rules_of
from logproof.checkers.assignors.injected_bugs import with_faults_as_errors
from logproof.checkers.assignors.player import Player, describe_member
from logproof.checkers.assignors.promises import RULES
from logproof.checkers.assignors.subject import AssignorError, Subject, Traits
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.results.excuses import collect_excuses
from logproof.checkers.search.seeds import run_seeds
from logproof.cli.main import main
from logproof.model.group.assignors.assignment import Assignment, Group, Member, Topic, TopicPartition
from logproof.model.group.assignors.catalogue import ASSIGNORS

BROKEN = {
    "stale_partition_counts": {"ASSIGN-1"},
    "newest_member_ignored": {"ASSIGN-1", "ASSIGN-2", "ASSIGN-4"},
    "owners_ignored": {"ASSIGN-3", "ASSIGN-5"},
    "members_in_join_order": {"ASSIGN-4"},
}


@pytest.mark.parametrize("fuzzer", ["assignor-groups", "assignor-histories"])
@pytest.mark.parametrize("bug", BROKEN)
def test_each_bug_is_found(fuzzer, bug):
    assert FUZZERS[fuzzer].bugs == (*BROKEN, "void_claims_are_kept")
    assert run_seeds(FUZZERS[fuzzer].with_bug(bug), range(60)).failure.violation.guarantee in BROKEN[bug]


def test_a_failing_group_is_shrunk_saved_and_replayed(tmp_path, capsys):
    path = str(tmp_path / "run.json")
    assert (
        main(
            [
                "simulate",
                "fuzzer",
                "assignor-groups",
                "--seeds",
                "60",
                "--bug",
                "stale_partition_counts",
                "--save",
                path,
            ]
        )
        == 1
    )
    capsys.readouterr()
    assert main(["replay", path]) == 1
    story = [line.strip() for line in capsys.readouterr().out.splitlines()[-5:]]
    assert story == [
        "4 steps:",
        "1  t0 has 2 partitions",
        "2  m8 rebalances with a subscription to t0",
        "3  m9 rebalances with a subscription to t0",
        "4  range assigns m8=t0-0 m9=none",
    ]


def test_a_story_has_all_that_the_assignor_knows_of_a_member():
    member = Member("a", ("t0", "t1"), (TopicPartition("t0", 1),), generation=4, instance="i1", rack="x")
    assert describe_member(member) == (
        "a rebalances with a subscription to t0 and t1; it is static as i1; it is in rack x; "
        "it claims t0-1 from generation 4"
    )


@pytest.mark.parametrize(("second_owner", "is_violated"), [("m9", True), ("m7", False)])
def test_sticky_depends_on_the_order_of_members_whose_ids_share_a_bucket(second_owner, is_violated):
    """Only one of two owners may keep both of its partitions. That is the first one in Java's HashMap."""
    partitions = [TopicPartition("t0", number) for number in range(4)]
    members = (
        Member("m11", ("t0",), tuple(partitions[:2]), generation=1),
        Member(second_owner, ("t0",), tuple(partitions[2:]), generation=1),
        Member("m8", ("t0",)),
    )
    player = Player(Subject("sticky", ASSIGNORS["sticky"]), RULES)
    outcome = player.play_group(Group(members, (Topic("t0", 4),)), ["order-independent"])
    assert (outcome.violation is not None) == is_violated


def test_kept_claims_of_missing_partitions_are_found():
    failure = run_seeds(FUZZERS["assignor-groups"].with_bug("void_claims_are_kept"), range(200)).failure
    assert failure.violation.guarantee == "ASSIGN-1"


def test_an_assertion_in_an_assignor_is_an_error_of_that_assignor():
    def assign(group):
        assert not group.members, "nobody is here"

    with pytest.raises(AssignorError, match=r"assign raises AssertionError\(.*nobody is here"):
        with_faults_as_errors(assign, Group((Member("a", ("t",)),), ()))


# The group of the finding endless-rebalance, after its fourth member has left.
ENDLESS = Group(
    (
        Member("a", ("y", "z"), (TopicPartition("y", 0),), generation=1, rack="r0"),
        Member("b", ("x", "y", "z"), (TopicPartition("x", 1), TopicPartition("z", 0)), generation=1, rack="r1"),
        Member("c", ("x", "y", "z"), (TopicPartition("x", 2),), generation=1, rack="r2"),
    ),
    (Topic("x", 3, (("r0",), ("r1",), ("r2",))), Topic("y", 1, (("r1", "r2"),)), Topic("z", 1, (("r1",),))),
)
COOPERATIVE = "cooperative-sticky"


def violation_of(assign, group, rules):
    player = Player(Subject(COOPERATIVE, assign, Traits(is_cooperative=True)), rules)
    return player.play_group(group, tuple(rules)).violation


def test_only_the_fuzzers_excuse_kafkas_endless_rebalance():
    assert "does not settle" in violation_of(ASSIGNORS[COOPERATIVE], ENDLESS, RULES).found
    with collect_excuses() as excused:
        assert violation_of(ASSIGNORS[COOPERATIVE], ENDLESS, rules_of(COOPERATIVE)) is None
    assert excused == {"rebalances_settle": True}


@pytest.mark.parametrize("change", [{"rack": None}, {"topics": ("x", "y", "z")}])
def test_the_same_cycle_is_not_excused_without_racks_or_with_equal_subscriptions(change):
    def assign_as_before(group):
        pairs = zip(group.members, ENDLESS.members, strict=True)
        members = tuple(replace(member, rack=before.rack, topics=before.topics) for member, before in pairs)
        return ASSIGNORS[COOPERATIVE](Group(members, group.topics))

    changed = Group(tuple(replace(member, **change) for member in ENDLESS.members), ENDLESS.topics)
    assert "does not settle" in violation_of(assign_as_before, changed, rules_of(COOPERATIVE)).found


def test_an_endless_rebalance_may_not_give_a_partition_two_owners():
    shared = TopicPartition("y", 0)

    def assign(group):
        _, _, c = group.members
        without_shared = replace(c, owned=tuple(partition for partition in c.owned if partition != shared))
        owned = ASSIGNORS[COOPERATIVE](Group((*group.members[:2], without_shared), group.topics)).by_member()
        return Assignment.of({**owned, "c": (*owned["c"], shared)})

    with collect_excuses() as excused:
        assert "y-0 has 2 owners" in violation_of(assign, ENDLESS, rules_of(COOPERATIVE)).found
    assert excused == {"rebalances_settle": True}
