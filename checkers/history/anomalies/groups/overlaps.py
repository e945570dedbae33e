"""Two owners of a partition among members that don't tell their generation, such as those of confluent-kafka.

That two tenures overlap shows nothing: a member that was expelled goes on until it notices. But the coordinator refuses
the commits of such a member. So if each of two members has committed after the other one was assigned the partition,
both were members and owners at once.

Files have no order among each other. There, the offsets take the place of time: whoever gets a partition begins at
its committed offset. If each of two members began below what the other one committed, neither came after the other.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import groupby

from logproof.checkers.history.anomalies.groups.model import UNLESS_NAMED, Case, GroupModel, grouped
from logproof.checkers.history.anomalies.groups.steps import Consumer, Delivery, OffsetOperation
from logproof.checkers.history.anomalies.groups.tenures import Member, Tenure
from logproof.checkers.history.events.completeness import REBALANCES, SEEKS, undeclared
from logproof.checkers.history.events.grouping import Evidence
from logproof.checkers.history.events.history import NONE, Json
from logproof.checkers.history.events.process_names import continued_client
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.scope import NotExamined

LINGER_SECONDS_MAX = 300
"""The default of max.poll.interval.ms. Without a fault, no expelled member should go on reading for longer."""
UNRECORDED_REBALANCE = undeclared(REBALANCES, "the partition may have gone back and forth in unrecorded rebalances")
UNRECORDED_RESET = undeclared(SEEKS, "one member may have followed the other after a reset of the committed offset")


@dataclass(slots=True, eq=False)
class Work:
    """What a member did with a partition during one tenure."""

    model: GroupModel
    tenure: Tenure
    deliveries: list[Delivery] = field(default_factory=list)
    commits: list[OffsetOperation] = field(default_factory=list)

    @property
    def name(self) -> Json:
        return self.tenure.member.name if self.tenure.member else self.model.process_name(self.tenure.consumer)

    @property
    def partition(self) -> tuple[str | None, str]:
        return self.tenure.consumer.group, str(self.model.analysis.key(self.tenure.key))

    @property
    def has_generation(self) -> bool:
        return self.tenure.member is not None and self.tenure.begin.generation is not None

    @property
    def first_offset(self) -> int:
        return int(self.deliveries[0].offsets[0])

    def commit_after(self, other: Work) -> OffsetOperation | None:
        """The first commit that began after the other member was assigned the partition."""
        return next((commit for commit in self.commits if commit.begin > other.tenure.begin.event), None)

    def begins_below(self, other: Work) -> bool:
        """Whether it began to read below the last offset that the other member committed, and did not seek."""
        first = self.deliveries[0]
        seeks = self.model.seeks_between(first.consumer, first.key, NONE, first.end)
        return not seeks and self.first_offset < other.commits[-1].offset


def work_of(model: GroupModel) -> list[Work]:
    """The work of each tenure that has an assignment, in the order of the assignments."""
    works = {tenure: Work(model, tenure) for tenure in model.tenures.all if tenure.begin.event != NONE}
    for delivery in model.deliveries:
        tenure = model.tenures.last(delivery.consumer, delivery.key, delivery.end)
        if tenure in works and not tenure.has_ended_before(delivery.end) and len(delivery.offsets):
            works[tenure].deliveries.append(delivery)
    for commit in model.commits:
        is_outside_group = commit.generation is not None and commit.generation < 0
        # A transaction's offsets are fenced only if it names a generation.
        is_unfenced = model.history.function_name(commit.event) == "txn" and commit.generation is None
        tenure = model.tenures.last(committer_of(model, commit), commit.key, commit.begin + 1)
        if tenure in works and not (tenure.has_ended_before(commit.event) or is_outside_group or is_unfenced):
            works[tenure].commits.append(commit)
    return list(works.values())


def committer_of(model: GroupModel, commit: OffsetOperation) -> Member | Consumer:
    """The owner for which a commit is made. A further process of a client commits for the first one."""
    if commit.member and Member(commit.group, commit.member) in model.tenures.reports:
        return Member(commit.group, commit.member)
    if commit.consumer in model.tenures.reports:
        return commit.consumer
    client = continued_client(str(model.process_name(commit.consumer)))
    return Consumer(model.history.processes.find(client), commit.consumer.group)


def lacks_generations(model: GroupModel) -> bool:
    assigned = (tenure for tenure in model.tenures.all if tenure.begin.event != NONE)
    return any(tenure.member is None or tenure.begin.generation is None for tenure in assigned)


def overlaps(model: GroupModel) -> Iterator[tuple[Work, Work]]:
    """Yield the pairs of two members' tenures that overlap, and that their generations don't decide."""
    lasting = defaultdict[tuple[str | None, int], list[Work]](list)
    for work in work_of(model):
        earlier = lasting[work.tenure.consumer.group, work.tenure.key]
        earlier[:] = [other for other in earlier if not other.tenure.has_ended_before(work.tenure.begin.event + 1)]
        for other in earlier:
            if other.name != work.name and not (other.has_generation and work.has_generation):
                yield other, work
        earlier.append(work)


def overlapping_owners(model: GroupModel) -> Iterator[Case | NotExamined]:
    """Two members of a named group that owned a partition at the same time, as their commits show."""
    if not lacks_generations(model):
        return
    has_all_rebalances = REBALANCES in model.settings.complete or not model.settings.partial
    undecided = 0
    for one, other in overlaps(model):
        group, key = one.partition
        commits = [commit.event for commit in (one.commit_after(other), other.commit_after(one)) if commit]
        if len(commits) == 2 and group is not None:
            operations = model.indexes(*sorted((one.tenure.begin.event, other.tenure.begin.event, *commits)))
            evidence = describe_owners(one, other) | {"operations": operations}
            yield Case(evidence, "" if has_all_rebalances else UNRECORDED_REBALANCE)
        elif group is not None and has_all_rebalances and (seconds := seconds_in_turns(one, other)):
            why = (
                f"{one.name} and {other.name} both own {key} and read it in turns for {seconds:,} s. Their generations "
                "or their commits would show whether one of them was expelled"
            )
            yield NotExamined("two_owners", why)
        else:
            undecided += 1
    if undecided:
        why = f"the field group, member or generation is missing in {quantity(undecided, 'overlap')} of two assignments"
        yield NotExamined("two_owners", why, UNLESS_NAMED)


def seconds_in_turns(one: Work, other: Work) -> int:
    """How long two members have read in turns, if that is longer than an expelled member lingers. Otherwise 0."""
    model = one.model
    deliveries = sorted((*one.deliveries, *other.deliveries), key=lambda delivery: delivery.end)
    turns = [next(turn) for _, turn in groupby(deliveries, lambda delivery: delivery.consumer)]
    if len(turns) < 4 or model.faults:
        return 0
    seconds = model.seconds_between(turns[1].end, turns[-2].end) or 0
    return seconds if seconds > LINGER_SECONDS_MAX else 0


def describe_owners(one: Work, other: Work) -> Evidence:
    key = one.model.analysis.key(one.tenure.key)
    return {"group": one.tenure.consumer.group, "generation": None, "key": key, "members": [one.name, other.name]}


def overlapping_owners_across_files(models: Sequence[GroupModel]) -> Iterator[Case | NotExamined]:
    """Two members of a named group, each in a file of its own, of which neither can have followed the other."""
    if not any(map(lacks_generations, models)):
        return
    works = [work for model in models for work in work_of(model) if work.deliveries]
    is_undecided = False
    for (group, _), rivals in grouped(works, lambda work: work.partition).items():
        if len({work.model for work in rivals}) == 1 or all(work.has_generation for work in rivals):
            continue
        is_undecided |= group is None or not all(work.commits for work in rivals)
        if group is None:
            continue
        for one, other in crossing_pairs(rivals):
            places = [
                f"{work.model.history.source}, index {work.model.analysis.index(work.commits[-1].event)}"
                for work in (one, other)
            ]
            has_all_seeks = all(SEEKS in work.model.settings.complete for work in (one, other))
            yield Case(describe_owners(one, other) | {"operations": places}, "" if has_all_seeks else UNRECORDED_RESET)
    if is_undecided:
        why = "members in different files have read one partition, and tell neither generations nor a group and commits"
        yield NotExamined("two_owners", why, UNLESS_NAMED)


def crossing_pairs(rivals: Sequence[Work]) -> Iterator[tuple[Work, Work]]:
    """Yield the pairs from two files in which each began below the other's commit, unless generations decide them."""
    reaching: list[Work] = []
    for work in sorted((work for work in rivals if work.commits), key=lambda work: work.first_offset):
        reaching = [other for other in reaching if other.commits[-1].offset > work.first_offset]
        for other in reaching:
            is_open = other.model is not work.model and not (other.has_generation and work.has_generation)
            if is_open and other.begins_below(work) and work.begins_below(other):
                yield other, work
        reaching.append(work)
