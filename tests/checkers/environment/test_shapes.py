"""The first command has every size and shape, and so catches the bugs that need an unusual one."""

from collections import defaultdict

import pytest

from logproof.checkers.environment import shapes
from logproof.checkers.environment.choices import choices_from_seed, first_alternatives
from logproof.checkers.environment.scale import is_crowded_seed
from logproof.checkers.environment.shapes import REPLICAS, RandomShape, Shape
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.search.seeds import Totals, failing_runs, run_seeds
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import draw_scenario
from logproof.model.client.classic_member import ClassicMember
from logproof.model.cluster.record_service import RecordService
from logproof.model.cluster.replica import Replica
from logproof.model.group.assignors.by_sets import all_of, subscribed
from logproof.model.group.coordinator.coordinator import HostedGroup

TABLE = {name: shape for name, shape in vars(shapes).items() if isinstance(shape, Shape | RandomShape)}
COMPONENTS = (
    "brokers", "replicas", "elections", "producer", "consumer", "group-member", "classic-group", "consumer-group",
    "group-offsets",
)  # fmt: skip
PROFILES = "replication", "cluster", "groups", "transactions"
LEFT_OUT = {("MEMBERS", 3): "The profile `groups` has four seeds. `MEMBERS_AMONG_CLIENTS` has groups of three."}
"""The values that no run of the first command has, with the reasons."""


@pytest.fixture
def drawn(monkeypatch):
    """The values of each shape that was drawn."""
    values = defaultdict(set)
    names = {id(shape): name for name, shape in TABLE.items()}
    for kind in Shape, RandomShape:

        def draw_and_note(shape, *arguments, draw=kind.draw):
            value = draw(shape, *arguments)
            values[names[id(shape)]].add(value)
            return value

        monkeypatch.setattr(kind, "draw", draw_and_note)
    return values


def left_out_of(drawn):
    return {(name, value) for name, values in drawn.items() for value in TABLE[name].values if value not in values}


def quick_seeds(fuzzer):
    return [seed for seed in range(FUZZERS[fuzzer].seeds.quick) if not is_crowded_seed(seed)]


def test_the_first_command_has_each_value_of_the_table(drawn):
    """Each component must have each value of its shapes. The profiles must have theirs together."""
    unused = set(TABLE)
    for fuzzer in COMPONENTS:
        for seed in quick_seeds(fuzzer):
            FUZZERS[fuzzer].with_bug().run(choices_from_seed(seed))
            if seed >= 3 and not left_out_of(drawn):
                break
        assert left_out_of(drawn) == set(), fuzzer
        unused -= drawn.keys()
        drawn.clear()
    for profile in PROFILES:
        for seed in quick_seeds(profile):
            draw_scenario(seed, RunOptions(profile))
    assert unused == drawn.keys()
    assert left_out_of(drawn) == LEFT_OUT.keys()


def test_a_run_without_the_choice_has_the_usual_shape_and_a_story_without_it():
    steps = []
    assert REPLICAS.draw(first_alternatives(), steps.append) == 3
    assert steps == []


def test_a_shape_leaves_the_other_choices_of_a_seed_as_they_are():
    with_shape, without = choices_from_seed(2), choices_from_seed(2)
    assert REPLICAS.draw(with_shape, str) == 5
    assert with_shape.choose(1000, "next") == without.choose(1000, "next")


def first_violation(fuzzer):
    failure = run_seeds(FUZZERS[fuzzer].with_bug(), range(FUZZERS[fuzzer].seeds.quick)).failure
    return failure and failure.violation


def test_a_high_watermark_that_forgets_a_fourth_follower_is_caught(monkeypatch):
    next_high_watermark = Replica.next_high_watermark

    def over_three_followers(replica):
        followers = sorted(replica.maximal_isr() - {replica.number})
        if len(followers) <= 3:
            return next_high_watermark(replica)
        reached = min(replica.followers[follower].log_end_offset or 0 for follower in followers[:3])
        return max(next_high_watermark(replica), min(reached, replica.log.end_offset))

    monkeypatch.setattr(Replica, "next_high_watermark", over_three_followers)
    assert first_violation("brokers").guarantee.startswith("REP-")


def test_a_leader_that_watches_only_its_first_topic_is_caught(monkeypatch):
    def has_first_topic_changed(member):
        assigned = member.assigned_topics
        return assigned is not None and assigned.topics.get("t") != member.topics().get("t")

    monkeypatch.setattr(ClassicMember, "have_topics_changed", has_first_topic_changed)
    assert first_violation("group-member").guarantee == "GRP-5"


@pytest.mark.parametrize("heeded", [slice(1), slice(2), slice(-1, None)], ids=["first", "first two", "last"])
def test_offsets_that_go_although_some_member_reads_them_are_caught_by_several_seeds(heeded, monkeypatch):
    def of_some_members(hosted):
        members = list(hosted.group.members.values())[heeded]
        names = (name for member in members for name in member.topics or hosted.settings.topics)
        return all_of(subscribed(hosted.topics, names))

    monkeypatch.setattr(HostedGroup, "subscribed_partitions", of_some_members)
    failures = failing_runs(FUZZERS["group-offsets"].with_bug(), quick_seeds("group-offsets"), Totals())
    assert [next(failures).violation.guarantee for _ in range(3)] == ["OFF-3"] * 3


def test_a_write_that_waits_only_for_its_first_partition_is_caught(monkeypatch):
    respond_when_done = RecordService.respond_when_done

    def after_the_first(*arguments):
        *others, waiting, now = arguments
        respond_when_done(*others, dict(list(waiting.items())[:1]), now)

    monkeypatch.setattr(RecordService, "respond_when_done", after_the_first)
    assert first_violation("brokers").guarantee in ("REP-1", "LOG-7")
