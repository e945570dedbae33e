"""Every small group keeps what its assignor promises, and every broken assignor is caught."""

from __future__ import annotations

from dataclasses import replace

import pytest
from hypothesis import Phase, find, given, settings
from hypothesis import strategies as st

from logproof.checkers.assignors.exhaustive import PROMISES, format_group
from logproof.checkers.assignors.groups import (
    LETTERS,
    Sizes,
    every_group,
    groups_with_claims,
    members_of,
)
from logproof.checkers.assignors.injected_bugs import void_claims_are_kept
from logproof.checkers.assignors.proofs.assignor_bugs import INJECTED_BUGS, BrokenAssignor
from logproof.checkers.verify.assignors import try_assignor
from logproof.model.group.assignors.assignment import AssignorFault, Group, Member, Topic, TopicPartition
from logproof.model.group.assignors.catalogue import ASSIGNORS
from logproof.model.group.assignors.sticky import assign_sticky
from tests.checkers.assignors.first_broken import try_all
from tests.checkers.assignors.injected_bugs import breaks
from tests.checkers.assignors.more_groups import groups_without_owners

SMALL = Sizes(members=2, topics=2, partitions=3)


@st.composite
def groups(draw: st.DrawFn) -> Group:
    """Some group of up to 4 members and 3 topics, of any former owners or of those that sticky would have chosen."""
    members = draw(st.integers(1, 4))
    topics = tuple(Topic(f"t{i}", draw(st.integers(1, 4)), uuid=i) for i in range(draw(st.integers(1, 3))))
    names = [topic.name for topic in topics]
    same = draw(st.booleans())
    wishes = st.lists(st.sampled_from(names), min_size=1, unique=True).map(tuple)
    first = draw(wishes)
    wanted = [first if same else draw(wishes) for _ in range(members)]
    partitions = [p for topic in topics for p in topic.each_partition()]
    owners = draw(st.lists(st.integers(-1, members - 1), min_size=len(partitions), max_size=len(partitions)))
    group = Group(tuple(members_of(wanted, owners, partitions)), topics)
    if draw(st.booleans()):
        owned = assign_sticky(group).by_member()
        group = replace(group, members=tuple(replace(m, owned=owned[m.id]) for m in group.members))
    return group


@pytest.mark.parametrize("assignor", ASSIGNORS)
def test_every_small_group_keeps_every_promise(assignor: str) -> None:
    tried = try_all(ASSIGNORS[assignor], PROMISES[assignor], every_group(SMALL))
    assert (413, None) == (tried.groups, tried.broken)


@pytest.mark.parametrize(("assignor", "equal", "groups"), [("sticky", False, 2462), ("cooperative-sticky", True, 1022)])
@pytest.mark.one_by_default("cooperative")
def test_every_small_group_with_claims_keeps_every_promise(assignor: str, *, equal: bool, groups: int) -> None:
    tried = try_all(ASSIGNORS[assignor], PROMISES[assignor], groups_with_claims(SMALL, equal=equal))
    assert (groups, None) == (tried.groups, tried.broken)


def test_cooperative_gives_a_partition_before_its_owner_gives_it_up() -> None:
    """Apache Kafka 4.0.0 does so, too, where subscriptions differ; see `checkers.assignors.proofs.small_groups`."""
    promise = {"ASSIGN-5": PROMISES["cooperative-sticky"]["ASSIGN-5"]}
    tried = try_all(ASSIGNORS["cooperative-sticky"], promise, groups_with_claims(SMALL, equal=False))
    assert "ASSIGN-5: t0-0 goes to a, while b has not given it up (t0:1 t1:1; a wants t0 t0-0; b wants t1 t0-0)" == str(
        tried.broken
    )


def test_a_check_says_which_groups_were_tried() -> None:
    outcome = try_assignor("cooperative-sticky")
    assert (outcome.verdict, outcome.problem) == ("holds", None)
    assert (
        "holds for any owners of up to 2 members, 2 topics, 4 partitions (2,064 groups); "
        "any static members of up to 3 members, 1 topic, 4 partitions (56 groups); "
        "any claims with equal subscriptions of up to 2 members, 2 topics, 3 partitions (1,022 groups); "
        "ownership also for any racks of up to 2 members, 1 topic, 3 partitions (468 groups); "
        "any claims of up to 3 members, 1 topic, 2 partitions (570 groups); "
        "any owners of up to 2 members, 2 topics, 3 partitions, after a topic has shrunk (350 groups)"
    ) == outcome.summary


@pytest.mark.deep
@pytest.mark.parametrize("assignor", ASSIGNORS)
def test_every_group_of_three_members_keeps_every_promise(assignor: str) -> None:
    tried = try_all(ASSIGNORS[assignor], PROMISES[assignor], every_group(Sizes(members=3, topics=2, partitions=4)))
    assert (18388, None) == (tried.groups, tried.broken)


@pytest.mark.deep
@pytest.mark.parametrize("assignor", ["range", "roundrobin", "server-range"])
def test_every_group_of_four_members_keeps_every_promise(assignor: str) -> None:
    sizes = Sizes(members=4, topics=2, partitions=6)
    tried = try_all(ASSIGNORS[assignor], PROMISES[assignor], groups_without_owners(sizes))
    assert (1104, None) == (tried.groups, tried.broken)


@pytest.mark.parametrize("assignor", ASSIGNORS)
@settings(max_examples=25, derandomize=True, database=None, deadline=None)
@given(group=groups())
def test_any_group_keeps_every_promise(assignor: str, group: Group) -> None:
    tried = try_all(ASSIGNORS[assignor], PROMISES[assignor], [group])
    assert tried.broken is None, str(tried.broken)


@pytest.mark.parametrize("bug", INJECTED_BUGS, ids=lambda bug: bug.name)
def test_a_broken_assignor_is_caught_by_some_small_group(bug: BrokenAssignor) -> None:
    assert any(breaks(bug, group) for group in every_group(Sizes(members=3, topics=2, partitions=4)))


@pytest.mark.parametrize("bug", INJECTED_BUGS, ids=lambda bug: bug.name)
@pytest.mark.one_by_default("roundrobin-first_come")
def test_a_broken_assignor_is_caught_by_hypothesis(bug: BrokenAssignor) -> None:
    quick = settings(max_examples=500, derandomize=True, database=None, deadline=None, phases=[Phase.generate])
    find(groups(), lambda group: breaks(bug, group), settings=quick)


def test_uniform_leaves_an_odd_partition_with_its_owner() -> None:
    promise = {"ASSIGN-3": PROMISES["sticky"]["ASSIGN-3"]}
    tried = try_all(ASSIGNORS["server-uniform"], promise, every_group(SMALL))
    assert tried.broken is None


def test_uniform_goes_by_the_order_of_the_members() -> None:
    promise = {"ASSIGN-4": PROMISES["sticky"]["ASSIGN-4"]}
    tried = try_all(ASSIGNORS["server-uniform"], promise, every_group(SMALL))
    assert "ASSIGN-4: a=none b=t0-0, or a=t0-0 b=none if ['b', 'a'] come so (t0:1; a wants t0; b wants t0)" == str(
        tried.broken
    )


STALE = Group(
    (
        Member("a", ("t0",), (TopicPartition("t1", 1),), generation=1),
        Member("b", ("t0", "t1"), (TopicPartition("t0", 0),), generation=1),
        Member("c", ("t0", "t1"), (), generation=2),
    ),
    (Topic("t0", 1), Topic("t1", 2)),
)


@pytest.mark.parametrize("assignor", ["sticky", "cooperative-sticky"])
def test_sticky_gives_an_earlier_owner_what_it_no_longer_wants(assignor: str) -> None:
    """Apache Kafka 4.0.0 does, too: former owners of older generations are not asked what they subscribe to."""
    tried = try_all(ASSIGNORS[assignor], {"ASSIGN-1": PROMISES[assignor]["ASSIGN-1"]}, [STALE])
    assert tried.broken is not None
    assert "a owns t1-1, which it doesn't subscribe to" == tried.broken.what


@pytest.mark.parametrize("assignor", ["sticky", "cooperative-sticky"])
def test_sticky_takes_members_without_topics_for_subscribers_of_all(assignor: str) -> None:
    """Apache Kafka 4.0.0 does, too: subscriptions are compared with the first that is not empty."""
    nobody, somebody = Member("a", ()), Member("b", ("t0",))
    tried = try_all(ASSIGNORS[assignor], PROMISES[assignor], [Group((nobody, somebody), (Topic("t0", 1),))])
    assert tried.broken is not None
    assert "a owns t0-0, which it doesn't subscribe to" == tried.broken.what


@pytest.mark.parametrize("assignor", ["sticky", "cooperative-sticky"])
def test_void_claims_take_no_room_from_existing_partitions(assignor: str) -> None:
    x = tuple(Topic("x", 4).each_partition())
    group = Group((Member("a", ("x",), x[:1], 1), Member("b", ("x",), x[2:], 1)), (Topic("x", 2),))
    assert ASSIGNORS[assignor](group).by_member() == {"a": x[:1], "b": x[1:2]}
    with pytest.raises(AssignorFault):
        void_claims_are_kept(ASSIGNORS[assignor], group)


@pytest.mark.parametrize("assignor", ["sticky", "cooperative-sticky"])
def test_void_claims_do_not_free_the_partitions_of_later_topics(assignor: str) -> None:
    x = tuple(Topic("x", 4).each_partition())
    y = tuple(Topic("y", 3).each_partition())
    group = Group((Member("a", ("x", "y"), x, 1), Member("b", ("y",), y, 1)), (Topic("x", 2), Topic("y", 3)))
    assert ASSIGNORS[assignor](group).by_member() == {"a": x[:2], "b": y}
    assert ("a", "b") in void_claims_are_kept(ASSIGNORS[assignor], group).owners().values()


def test_a_group_is_described_on_one_line() -> None:
    assert "t0:1 t1:2; a wants t0 t1-1; b wants t0,t1 t0-0; c wants t0,t1" == format_group(STALE)


def test_members_have_letters_for_names_in_hash_order() -> None:
    assert LETTERS == "".join(sorted(LETTERS))


def test_a_search_without_groups_is_no_pass(monkeypatch):
    for family in "every_group", "groups_with_static_members":
        monkeypatch.setattr(f"logproof.checkers.verify.assignors.{family}", lambda _: ())
    outcome = try_assignor("range")
    assert (outcome.verdict, outcome.exit_code) == ("unknown", 2)
