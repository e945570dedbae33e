"""The rules about owners: a partition has one in each generation, and only its owner polls and commits it.

Source: the rules `one_owner_per_generation` and `only_owners_commit` of the contracts.
Left out: an operation that was under way when the partition was revoked. Members that don't tell their generation
are in `overlaps`.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from itertools import combinations
from typing import NamedTuple

from logproof.checkers.history.anomalies.analysis import Analysis
from logproof.checkers.history.anomalies.groups.model import Case, GroupModel, grouped, model_of
from logproof.checkers.history.anomalies.groups.steps import Consumer, OffsetOperation
from logproof.checkers.history.anomalies.groups.tenures import Member, Report, Tenure
from logproof.checkers.history.events.completeness import REBALANCES, undeclared
from logproof.checkers.history.events.grouping import Evidence
from logproof.checkers.history.events.history import NONE

IN_LISTENER = "before the next assignment: the member may have committed within its listener"
UNRECORDED_ASSIGNMENT = undeclared(REBALANCES, "an event assigned may not have been recorded")


class Claim(NamedTuple):
    """A member owns a key in a generation, as an event shows."""

    model: GroupModel
    tenure: Tenure
    member: Member
    generation: int
    event: int

    @property
    def is_given_up(self) -> bool:
        """Whether the member has stopped within the generation, so that a static member may take its place."""
        end = self.tenure.end
        return end is not None and (end.generation is None or end.generation <= self.generation)


def claims_of(model: GroupModel, tenures: Sequence[Tenure]) -> Iterator[Claim]:
    """Yield each generation in which a member is assigned a key, or reports an assignment or commits while it has it.

    If a partial history has no `revoked` of a group, only the first generation counts.
    """
    history = model.history
    revoking_groups = {tenure.consumer.group for tenure in model.tenures.all if tenure.is_revoked}
    commits = defaultdict[Tenure, list[Report]](list)
    for commit in model.commits:
        if commit.member and commit.generation is not None:
            tenure = model.tenures.last(Member(commit.group, commit.member), commit.key, commit.begin)
            if tenure is None or tenure.has_ended_before(commit.event):
                continue
            if commit.generation > (tenure.begin.generation or 0):
                commits[tenure].append(Report(commit.event, commit.generation))
    for tenure in tenures:
        if tenure.member is None or tenure.begin.event == NONE:
            continue
        end = len(history) if tenure.end is None else tenure.end.event
        reports = [tenure.begin]
        if not model.settings.partial or tenure.consumer.group in revoking_groups:
            reports += model.tenures.reports_between(tenure.member, tenure.begin.event, end)
            reports += commits[tenure]
        first_events = {report.generation: report.event for report in reversed(reports)}
        for generation, event in first_events.items():
            if generation is not None:
                yield Claim(model, tenure, tenure.member, generation, event)


def conflicts(claims: Sequence[Claim]) -> Iterator[tuple[Claim, Claim]]:
    """Yield the pairs of claims of two members to one key in one generation, unless one has followed the other."""
    by_generation = grouped(
        claims, lambda claim: (claim.member.group, str(claim.model.analysis.key(claim.tenure.key)), claim.generation)
    )
    for rivals in by_generation.values():
        for one, other in combinations(sorted(rivals, key=lambda claim: claim.event), 2):
            if one.member != other.member and not may_precede(one, other) and not may_precede(other, one):
                yield one, other


def may_precede(one: Claim, other: Claim) -> bool:
    """Whether a member may have stopped before another one began. Files have no order among each other."""
    if one.model is not other.model:
        return one.is_given_up and other.generation == other.tenure.begin.generation
    is_other_topic = one.tenure.key != other.tenure.key  # it was deleted and created again
    return is_other_topic or (one.is_given_up and one.tenure.has_ended_before(other.tenure.begin.event))


def describe_conflict(one: Claim, other: Claim) -> Evidence:
    return {
        "group": one.member.group,
        "generation": one.generation,
        "key": one.model.analysis.key(one.tenure.key),
        "members": [one.member.name, other.member.name],
        "operations": [*one.model.indexes(one.tenure.begin.event), *other.model.indexes(other.event)],
    }


def two_owners(analysis: Analysis) -> list[Evidence]:
    """Keys that two members of a group owned in the same generation."""
    model = model_of(analysis)
    by_key = grouped(model.tenures.all, lambda tenure: tenure.key).values()
    contested = [tenure for tenures in by_key if len({one.member for one in tenures}) > 1 for tenure in tenures]
    pairs = sorted(conflicts(list(claims_of(model, contested))), key=lambda pair: pair[1].event)
    return [describe_conflict(one, other) for one, other in pairs]


def two_owners_across_files(analyses: Sequence[Analysis]) -> list[Evidence]:
    """Keys that two members of a named group owned in the same generation, each in a history of its own."""
    claims = [claim for model in map(model_of, analyses) for claim in claims_of(model, model.tenures.all)]
    evidence = []
    for one, other in conflicts(claims):
        if one.model is not other.model and one.member.group is not None:
            places = [
                f"{claim.model.history.source}, index {claim.model.analysis.index(claim.event)}"
                for claim in (one, other)
            ]
            evidence.append(describe_conflict(one, other) | {"operations": places})
    return evidence


def given_up_at(model: GroupModel, owner: Member | Consumer, key: int, span: tuple[int, int]) -> int | None:
    """The revocation before an operation, or NONE if the key was never assigned. None if the owner may have the key."""
    begin, end = span
    tenure = model.tenures.last(owner, key, end)
    if tenure is not None and not (tenure.is_revoked and tenure.has_ended_before(begin)):
        return None
    consumer = model.consumers.at(end)
    since = NONE if tenure is None or tenure.end is None else tenure.end.event
    choices = [choice for choice in model.choices.get(consumer, []) if since < choice.begin < end]
    namesakes = model.history.keys.namesakes(model.analysis.key(key))
    if any(choice.function == "assign" and not choice.keys.isdisjoint(namesakes) for choice in choices):
        return None
    if tenure is not None:
        return since
    has_subscribed = bool(choices) and choices[-1].function == "subscribe"
    return NONE if has_subscribed and not model.settings.partial and model.tenures.has_reported(owner, end) else None


def unassigned_poll(model: GroupModel) -> Iterator[Case]:
    """Polls that began after their partition was revoked, or, in a whole history, when only others were assigned."""
    if not model.tenures.all and not model.tenures.reports:
        return
    reporting_groups = {owner.group for owner in model.tenures.reports if isinstance(owner, Consumer)}
    for delivery in model.deliveries:
        revoked = given_up_at(model, delivery.consumer, delivery.key, (delivery.begin, delivery.end))
        if revoked is not None:
            evidence: Evidence = {
                "process": model.process_name(delivery.consumer),
                "key": model.analysis.key(delivery.key),
                "operations": model.indexes(revoked, delivery.end),
            }
            has_all_assignments = delivery.consumer.group in reporting_groups or REBALANCES in model.settings.complete
            yield Case(evidence, "" if has_all_assignments else UNRECORDED_ASSIGNMENT)


def unassigned_commit(model: GroupModel) -> Iterator[Case]:
    """Successful commits of a partition that the member had given up, or had never been assigned.

    A listener may record `revoked` first and commit afterwards. That is over once the member reports its next
    assignment, or another member has the partition.
    """
    if not model.tenures.reports:
        return
    by_partition = grouped(model.tenures.all, lambda tenure: (tenure.consumer.group, tenure.key))
    for commit in model.commits:
        is_outside_group = commit.generation is not None and commit.generation < 0
        if is_outside_group or model.history.partner[commit.event] == NONE:
            continue
        owners: list[Member | Consumer] = [Member(commit.group, commit.member)] if commit.member else []
        owners = [owner for owner in (*owners, commit.consumer) if is_reported(model, owner, commit)]
        revoked = given_up_at(model, owners[0], commit.key, (commit.begin, commit.event)) if owners else None
        if revoked is None:
            continue
        own = model.tenures.last(owners[0], commit.key, commit.event)
        others = by_partition.get((commit.consumer.group, commit.key), [])
        successor = next((tenure for tenure in reversed(others) if has_taken_over(tenure, own, commit)), None)
        has_gone_on = bool(model.tenures.reports_between(owners[0], revoked, commit.begin))
        evidence: Evidence = {
            "group": commit.consumer.group,
            "process": model.process_name(commit.consumer),
            "key": model.analysis.key(commit.key),
            "offset": commit.offset,
            "owner": successor.member.name if successor and successor.member else None,
            "operations": model.indexes(revoked, commit.event),
        }
        may_lack_assignments = owners[0] not in model.tenures.reports and REBALANCES not in model.settings.complete
        excuse = "" if successor or has_gone_on else IN_LISTENER
        yield Case(evidence, UNRECORDED_ASSIGNMENT if may_lack_assignments else excuse)


def is_reported(model: GroupModel, owner: Member | Consumer, commit: OffsetOperation) -> bool:
    """Whether the listener of a committer has reported any assignment, or the revocation of its partition."""
    return owner in model.tenures.reports or model.tenures.last(owner, commit.key, commit.event) is not None


def has_taken_over(tenure: Tenure, own: Tenure | None, commit: OffsetOperation) -> bool:
    """Whether a tenure follows that of a committer, and began before the commit, by its line or by its generation."""
    if tenure is own or tenure.begin.event == NONE:
        return False
    since = own.begin if own else Report(NONE, None)
    if tenure.begin.generation is not None and since.generation is not None:
        is_in_generation = commit.generation is not None and tenure.begin.generation <= commit.generation
        return since.generation < tenure.begin.generation and (is_in_generation or tenure.begin.event < commit.begin)
    return since.event < tenure.begin.event < commit.begin
