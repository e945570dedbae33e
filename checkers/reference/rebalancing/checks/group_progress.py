"""Rules for a group coordinator between two events: it has kept up with its high watermark, and with nothing more.

A response would show that only if a client asked at this very moment, and a timeout hides one that is held back.
"""

from logproof.checkers.reference import reasons
from logproof.checkers.reference.rebalancing.checks.group_service import Groups, of_kind
from logproof.checkers.reference.replication.checks.service_logs import Fold, ReplicaLog, Report
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.model.group.coordinator.coordinator import Coordinator
from logproof.model.group.coordinator.records import Kind
from logproof.model.protocol import NO_OFFSET

MEMBERS_ARE_LOADED = rule_of(
    "GRP-4", "a coordinator has each member that its log has", "service", reason=reasons.MEMORY
)
RESPONSES_WAIT_ONLY_FOR_COMMITS = rule_of(
    "GRP-5", "a coordinator keeps nothing to itself", "service", supports="GRP-5.owned"
)
SERVED_OFFSETS_ARE_COMMITTED = rule_of(
    "OFF-1.last", "OffsetFetch would have what is committed", "service", reason=reasons.MEMORY
)
name_rules(globals())


class GroupProgress:
    """Follows the active coordinators."""

    def __init__(self, groups: Fold[Groups], report: Report) -> None:
        self.groups = groups
        self.report = report
        self.high_watermarks: dict[Coordinator, int] = {}
        """Where each was last compared with its log."""

    def check(self, log: ReplicaLog, coordinator: Coordinator) -> None:
        for group_id, hosted in coordinator.groups.items():
            unsent = hosted.outbox.responses or hosted.outbox.records
            if rule := RESPONSES_WAIT_ONLY_FOR_COMMITS.fails_if(unsent):
                self.report(rule, f"group {group_id} has neither sent nor written {unsent}")
        high_watermark = coordinator.state().high_watermark
        if self.high_watermarks.get(coordinator) != high_watermark:
            self.high_watermarks[coordinator] = high_watermark
            self.compare_offsets(self.groups.at(log, high_watermark), coordinator)
            self.compare_members(self.groups.at(log, log.replica.log.state().end_offset), coordinator)

    def compare_offsets(self, committed: Groups, coordinator: Coordinator) -> None:
        for group_id, hosted in coordinator.groups.items():
            stored = of_kind(committed.of(group_id), Kind.OFFSET)
            expected = {partition: value.offset for partition, value in stored.items() if value.offset != NO_OFFSET}
            served = {
                partition: offset for partition, offset, _ in hosted.state().committed.values() if offset != NO_OFFSET
            }
            if (expected or served) and (rule := SERVED_OFFSETS_ARE_COMMITTED.fails_if(served != expected)):
                self.report(
                    rule,
                    f"group {group_id} would serve the offsets {served}; its log has committed {expected}",
                )

    def compare_members(self, written: Groups, coordinator: Coordinator) -> None:
        """Members of KIP-848 are written with each change."""
        for group_id, values in written.values.items():
            hosted = coordinator.groups.get(group_id)
            in_memory = set() if hosted is None else set(hosted.group.state().members)
            stored = set(of_kind(values, Kind.MEMBER))
            if stored and (rule := MEMBERS_ARE_LOADED.fails_if(in_memory != stored)):
                self.report(
                    rule,
                    f"group {group_id} has the members {sorted(in_memory)}, and its log {sorted(stored)}",
                )
