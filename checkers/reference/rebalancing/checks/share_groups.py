"""The properties of `specs.rebalancing.findings.share_group`, for what the members of share groups have seen.

A leader that was replaced and does not know it may still give out a record that its successor has confirmed. So a
record counts as delivered again only if it comes from the leader that has confirmed it, or from a later one.
Which outputs of transactions a member must get is left to the rules of the services.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import partial

from logproof.checkers.reference.cluster.checks.convergence import broken_by
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Property, Violation, are_excused
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.history.log_tracker import LogTracker
from logproof.checkers.simulator.run import Run
from logproof.model.client.share_consumer import Shared
from logproof.specs.catalogue.assumptions import CLEAN_ELECTIONS, REPLICAS_SURVIVE, TOPICS_STAY

SHARE_GROUPS_SKIP_NO_RECORD = rule_of(
    "GRP-6.all",
    "some member accepts each record",
    "clients",
    name="no_record_is_skipped",
    unless=(CLEAN_ELECTIONS, TOPICS_STAY),
    control="start_offset_in_memory",
)
SHARE_GROUPS_FINISH = rule_of(
    "GRP-6.all",
    "a share group acknowledges every record",
    "convergence",
    unless=(CLEAN_ELECTIONS, TOPICS_STAY, REPLICAS_SURVIVE),
)
ACKNOWLEDGEMENTS_ARE_FINAL = rule_of(
    "GRP-6.final",
    "a confirmed record is not delivered again",
    "clients",
    unless=(CLEAN_ELECTIONS, TOPICS_STAY),
    control="coordinator_answers_while_loading",
)
ACQUIRED_RECORDS_ARE_COMMITTED = rule_of(
    "GRP-6",
    "members get only committed records",
    "clients",
    unless=(CLEAN_ELECTIONS, TOPICS_STAY),
    supports="REP-2.safe",
)
name_rules(globals())


Key = tuple[str, int]
"""A group and a partition."""


def starts_of(reported: Sequence[Shared]) -> dict[Key, int]:
    """The lowest start offset that was reported to members."""
    starts = dict[Key, int]()
    acquisitions = [item for item in reported if item.what == "acquired"]
    for item in acquisitions:
        key = (item.request.group_id, item.request.partition)
        start = item.response.start_offset
        starts[key] = min(starts.get(key, start), start)
    return starts


class ShareGroups(Check):
    """All share groups of a system."""

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        return run.has_cluster and bool(run.system.share_members)

    def pending(self, stalled: Collection[int]) -> Violation | None:
        """Each leader must know that each group is done with all records."""
        cluster = self.run.cluster
        log_tracker = self.run.log_tracker
        settings = self.run.system.cluster.share
        if not settings or SHARE_GROUPS_FINISH.is_excused(broken_by(stalled)):
            return None
        topics = cluster.metadata.state().topics
        partitions = (partition for name in settings.topics for partition in topics.get(name, ()))
        for partition in partitions:
            if SHARE_GROUPS_FINISH.is_excused(log_tracker.broken_in(partition)):
                continue
            service = cluster.brokers[cluster.partitions[partition].state().newest.leader or 0].shares
            for group_id in self.run.system.share_members:
                share = service.shares.get((group_id, partition)) if service else None
                start = share.state().start_offset if share else 0
                if rule := SHARE_GROUPS_FINISH.fails_if(share is None or start < log_tracker.ends[partition]):
                    problem = f"it stays at offset {start} of {log_tracker.ends[partition]}"
                    return rule.violated(problem, replace(log_tracker.places[partition], group=group_id))
        return None

    def finish(self, *, is_drained: bool) -> Iterator[Violation]:
        return find_violations(self.run.deployment.shared, self.run.log_tracker, is_drained=is_drained)


def violation_at(log_tracker: LogTracker, rule: Property, key: Key, offset: int, problem: str) -> Violation:
    group_id, partition = key
    return rule.violated(f"offset {offset} {problem}", replace(log_tracker.places[partition], group=group_id))


def find_violations(reported: Sequence[Shared], log_tracker: LogTracker, *, is_drained: bool) -> Iterator[Violation]:
    """What members must not see. `is_drained` is whether the groups are done with all records."""
    violated = partial(violation_at, log_tracker)
    values = {
        (partition, record.offset): record.value
        for partition in log_tracker.topics
        for record in log_tracker.records(partition)
    }
    accepted = set[tuple[Key, int]]()
    # For each record and each of its confirmations: the index in `reported`, and the leader epoch.
    confirmed = dict[tuple[Key, int], list[tuple[int, int]]]()
    for index, (what, request, response, records, request_index) in enumerate(reported):
        key = (request.group_id, request.partition)
        epoch = response.current_leader.epoch
        if are_excused(
            (ACQUIRED_RECORDS_ARE_COMMITTED, ACKNOWLEDGEMENTS_ARE_FINAL, SHARE_GROUPS_SKIP_NO_RECORD),
            log_tracker.broken_in(request.partition),
        ):
            continue
        for record in records:
            if what == "accepted":
                accepted.add((key, record.offset))
            elif what == "confirmed":
                confirmed.setdefault((key, record.offset), []).append((index, epoch))
            elif request.partition in log_tracker.topics and (
                rule := ACQUIRED_RECORDS_ARE_COMMITTED.fails_if(
                    values.get((request.partition, record.offset)) != record.value
                )
            ):
                yield violated(
                    rule,
                    key,
                    record.offset,
                    "was delivered with a record that is not committed there",
                )
            elif rule := ACKNOWLEDGEMENTS_ARE_FINAL.fails_if(
                was_confirmed(confirmed.get((key, record.offset), ()), request_index, epoch)
            ):
                yield violated(
                    rule,
                    key,
                    record.offset,
                    "was delivered again after its acknowledgement was confirmed",
                )
    if is_drained:
        yield from find_skipped(reported, log_tracker, accepted)


def was_confirmed(confirmations: Sequence[tuple[int, int]], before_index: int, epoch: int) -> bool:
    """Whether the leader of this epoch, or an earlier one, has confirmed a record before an index of the reports."""
    return any(index < before_index and confirming_epoch <= epoch for index, confirming_epoch in confirmations)


def find_skipped(
    reported: Sequence[Shared], log_tracker: LogTracker, accepted: set[tuple[Key, int]]
) -> Iterator[Violation]:
    for key, start in starts_of(reported).items():
        _, partition = key
        required = log_tracker.required_records(partition) if partition in log_tracker.topics else ()
        end = log_tracker.ends[partition]
        offsets = (record.offset for record in required if record.offset >= start)
        skipped = [end] if start > end else [offset for offset in offsets if (key, offset) not in accepted]
        if rule := SHARE_GROUPS_SKIP_NO_RECORD.fails_if(skipped, log_tracker.broken_in(partition)):
            yield violation_at(log_tracker, rule, key, skipped[0], "was skipped")
