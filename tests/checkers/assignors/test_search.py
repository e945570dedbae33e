"""The promises tell Kafka's assignors apart, and a violation is the smallest group, with its history if it has one."""

import itertools

import pytest

from logproof.checkers.assignors.exhaustive import format_group
from logproof.checkers.assignors.groups import (
    Sizes,
    every_group,
    hard_groups,
    hard_handovers,
    small_groups,
    typical_groups,
)
from logproof.checkers.assignors.promises import ALWAYS, Rebalance, balanced_overall, rules_for, sticky, valid
from logproof.checkers.assignors.samples import draw_group_with_missing_topics, draw_large_group, draw_odd_group
from logproof.checkers.assignors.search import Search, check_groups
from logproof.checkers.assignors.subject import AssignorTimeout, ProofAttempt, Subject, Traits
from logproof.checkers.environment.choices import choices_from_seed
from logproof.model.group.assignors.assignment import Assignment, Group, Member, Topic, TopicPartition
from logproof.model.group.assignors.catalogue import ASSIGNORS
from logproof.systems.assignors.plain_function import PlainFunction
from logproof.systems.assignors.plain_group import from_plain, to_plain
from tests.checkers.assignors import functions
from tests.checkers.assignors.optimum import optimum

EVEN = "balanced-overall balanced-if-equal"


@pytest.mark.parametrize(
    ("assign", "kept"),
    [
        (ASSIGNORS["range"], "balanced-per-topic order-independent co-partitioned rack-aware"),
        (PlainFunction(functions.modulo), "balanced-per-topic order-independent co-partitioned"),
        (PlainFunction(functions.withholds), "balanced-per-topic order-independent co-partitioned"),
        (PlainFunction(functions.nearest), "balanced-per-topic order-independent co-partitioned rack-aware"),
        (PlainFunction(functions.all_to_the_first), "co-partitioned rack-aware"),
        (ASSIGNORS["roundrobin"], "balanced-if-equal balanced-per-topic order-independent"),
        (ASSIGNORS["sticky"], f"{EVEN} sticky order-independent rack-aware"),
        (ASSIGNORS["cooperative-sticky"], f"{EVEN} sticky cooperative order-independent rack-aware"),
    ],
)
def test_the_typical_groups_tell_the_promises_apart(assign, kept):
    result = check_groups(Subject("it", assign), (), list(typical_groups()))
    assert [name for name, rule in result.rules.items() if rule.verdict == "holds"] == [*ALWAYS, *kept.split()]


def test_balanced_and_sticky_accept_exactly_the_optima_of_a_flow():
    for group in every_group(Sizes(members=3, topics=1, partitions=3)):
        best = optimum(group)
        ids = [member.id for member in group.members]
        partitions = list(group.topics[0].each_partition())
        for owners in itertools.product(ids, repeat=len(partitions)):
            given = {name: [pair for pair in partitions if owners[pair.partition] == name] for name in ids}
            rebalance = Rebalance(lambda _, given=given: Assignment.of(given), group, is_cooperative=False)
            moves = sum(pair not in given[member.id] for member in group.members for pair in member.owned)
            assert (not balanced_overall(rebalance)) == (
                sum(len(owned) ** 2 for owned in given.values()) == best.squares
            )
            assert (not sticky(rebalance)) == (moves <= best.moves)


def test_random_histories_find_a_double_claim():
    search = Search(Subject("it", PlainFunction(functions.believes_all_claims)), (), rules_for(["valid"]))
    search.follow_random_histories(range(20))
    result = search.finish()
    assert any("returns, and claims" in line for line in result.rules["valid"].reached.story)
    assert result.sampled == [f"{result.rules['ends'].groups} rebalances in histories of up to 6 members"]


@pytest.mark.parametrize("keeps_claims", [True, False])
def test_a_double_claim_has_a_history_only_if_members_return_with_claims(keeps_claims):
    subject = Subject("it", PlainFunction(functions.believes_all_claims), Traits(keeps_claims=keeps_claims))
    search = Search(subject, (), rules_for(["valid"]))
    search.sample("group", typical_groups())
    search.shrink()
    smallest = search.finish().rules["valid"].smallest
    assert (len(smallest.group.members), [topic.partitions for topic in smallest.group.topics]) == (2, [1])
    assert smallest.is_reached == keeps_claims
    assert any("returns, and claims" in line for line in smallest.story) == keeps_claims


def test_a_large_group_shrinks_to_the_smallest():
    search = Search(Subject("it", PlainFunction(functions.all_to_the_first)), ["balanced"], rules_for(["balanced"]))
    search.sample_at_random("group", draw_large_group, range(2, 3))
    search.shrink()
    assert format_group(search.finish().rules["balanced-overall"].smallest.group) == "t1:2; a wants t1; b wants t1"


def test_a_timeout_on_a_large_group_is_no_verdict():
    def assign(group):
        if group.topics[0].partitions > 100:
            raise AssignorTimeout("it is slow")
        return ASSIGNORS["range"](group)

    large = draw_large_group(choices_from_seed(0))
    assert check_groups(Subject("it", assign), (), [*typical_groups(), large]).verdict == "unknown"


def test_a_promise_that_never_applied_is_no_verdict():
    assert (
        check_groups(Subject("it", ASSIGNORS["range"]), ["rack-aware"], [next(typical_groups())]).verdict == "unknown"
    )


def test_odd_groups_survive_being_written_as_a_test():
    for seed in range(120):
        group = draw_group_with_missing_topics(choices_from_seed(seed))
        assert from_plain(to_plain(group), "group") == group


def test_a_rounding_error_is_among_the_small_groups():
    search = Search(Subject("it", PlainFunction(functions.rounds_floats)), (), rules_for(["valid"]))
    search.enumerate(small_groups(deep=False))
    group = search.finish().rules["valid"].smallest.group
    assert (len(group.members), group.topics[0].partitions) == (11, 15)


def test_members_with_racks_meet_brokers_without():
    subject = Subject("it", PlainFunction(functions.expects_replica_racks))
    assert check_groups(subject, ["valid"], list(hard_groups())).verdict == "violated"


def result_at_2000(assign):
    search = Search(Subject("it", assign, prove=lambda *_: ProofAttempt(numbers=[2000])), (), rules_for(["valid"]))
    search.sample("group", typical_groups())
    search.prove()
    search.try_constants()
    return search.finish()


def test_a_constant_of_the_code_is_tried_as_a_size():
    assert result_at_2000(PlainFunction(functions.caps_for_a_helper)).verdict == "violated"


def test_a_timeout_at_a_constant_is_only_noted():
    def assign(group):
        if group.topics[0].partitions > 100:
            raise AssignorTimeout("it is slow")
        return ASSIGNORS["range"](group)

    result = result_at_2000(assign)
    assert (result.verdict, result.notes) == ("holds", ["Left out 1 group: for 2,000 partitions, it is slow."])


@pytest.mark.parametrize("has_state", [True, False])
def test_a_violation_that_needs_earlier_calls_is_noted(has_state):
    sizes = {}

    def assign(topics, members):
        remembered = {name: sizes.setdefault(name, count) if has_state else 1 for name, count in topics.items()}
        return functions.modulo(remembered, members)

    search = Search(Subject("it", PlainFunction(assign), reset=sizes.clear), (), rules_for(["valid"]))
    search.sample("group", typical_groups())
    search.repeat_alone()
    result = search.finish()
    assert result.verdict == "violated"
    assert any("keeps state" in note for note in result.notes) == has_state


def test_the_third_round_of_cooperative_sticky_is_told_by_a_history():
    subject = Subject("it", ASSIGNORS["cooperative-sticky"], Traits(is_cooperative=True, keeps_claims=False))
    search = Search(subject, (), rules_for(["cooperative"]))
    search.sample("group", hard_handovers())
    search.follow_histories_towards(hard_handovers())
    rule = search.finish().rules["cooperative"]
    assert not rule.smallest.is_reached
    assert len(rule.reached.rounds) == 3


def test_z3_gets_only_the_time_of_its_stage():
    limits = []

    def prove(_rules, _traits, seconds):
        limits.append(seconds)
        return ProofAttempt()

    search = Search(Subject("it", ASSIGNORS["range"], prove=prove), (), rules_for(["valid"]))
    search.allow(5)
    search.prove()
    assert 0 < limits[0] <= 5


@pytest.mark.parametrize(("seconds", "is_noted"), [(-1, True), (1000, False)])
def test_a_search_that_its_time_limit_cuts_short_says_so(seconds, is_noted):
    search = Search(Subject("it", ASSIGNORS["range"]), (), rules_for(["valid"]))
    search.allow(seconds)
    search.sample("group", typical_groups())
    assert any("time limit" in note for note in search.finish().notes) == is_noted


def test_members_with_one_client_id_are_among_the_odd_groups():
    def sorts_by_client_id(topics, members):
        ids = sorted(members, key=lambda member: member[:-37] or member)
        numbered = functions.modulo(topics, {f"{ids.index(name):02}": member for name, member in members.items()})
        return {ids[int(number)]: partitions for number, partitions in numbered.items()}

    search = Search(Subject("it", PlainFunction(sorts_by_client_id)), (), rules_for(["order-independent"]))
    search.sample_at_random("group", draw_odd_group, range(20))
    assert search.finish().rules["order-independent"].verdict == "violated"


@pytest.mark.parametrize(("period", "rounds"), [(2, 8), (12, 13), (30, 30)])
def test_a_rebalance_that_never_settles_is_not_valid(period, rounds):
    def swap_for_the_next_partition(group):
        (owned,) = group.members[0].owned
        return Assignment.of({"a": [TopicPartition("t", (owned.partition + 1) % period)]})

    group = Group((Member("a", ("t",), (TopicPartition("t", 0),), 1),), (Topic("t", 30),))
    violation = valid(Rebalance(swap_for_the_next_partition, group, is_cooperative=True))
    assert violation.startswith(f"the rebalance does not settle: after {rounds} rounds")
