"""Where no node pauses and no clock jumps, each timeout of a coordinator ends within the bound of `longest_ms`."""

from logproof.checkers.reference.offsets.rules import OLD_OFFSETS_GO
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.time_bounds import GRACE_MS, longest_ms
from logproof.checkers.results.violation import Place
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.run import Run
from logproof.model.declarations.hooks import listener
from logproof.model.group.coordinator.consumer_group import ConsumerGroup
from logproof.model.group.coordinator.coordinator import Coordinator, Group, HostedGroup
from logproof.model.protocol import (
    GroupRequest,
    Request,
    RequestId,
    TransactionalProduceRequest,
    TransactionRequest,
    TxnOffsetCommitRequest,
)
from logproof.model.transactions.coordinator import TransactionCoordinator
from logproof.model.transactions.metadata import State

LATE_TRANSACTIONS_END = rule_of("TXN-6.ends", "a transaction ends when its time is up", "convergence")
LATE_MEMBERS_GO = rule_of("GRP-5", "a member goes when its time is up", "convergence", supports="GRP-5.owned")
name_rules(globals())


class Punctuality(Check):
    """Looks at the coordinators of a broker whenever that gets a request. Those that can't write may be late."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.revocation_ends = set[int]()
        """The deadlines that have been seen. A member may have had a longer timeout when it got one of these."""
        self.active_since_ms: dict[Coordinator | TransactionCoordinator, int] = {}
        """When each coordinator was first seen to be active."""

    @listener
    def receive_request(self, broker: int, _request_id: RequestId, request: Request, now: int) -> None:
        node = self.run.cluster.brokers[broker]
        kinds = TransactionRequest, TransactionalProduceRequest, TxnOffsetCommitRequest
        if isinstance(request, kinds) and node.transactions is not None:
            for transactions in node.transactions.coordinators.values():
                if transactions.state().is_active:
                    self.check_transactions(transactions, now)
        elif isinstance(request, GroupRequest):
            groups = node.groups.coordinator_of(request.group_id)
            if groups is not None and groups.state().is_active:
                self.check_groups(groups, now)

    def check_transactions(self, coordinator: TransactionCoordinator, now: int) -> None:
        if self.active_since_ms.setdefault(coordinator, now) == now:
            return  # a request can arrive between the commit that makes it active and the timer that follows
        for name, entry in coordinator.state().entries.items():
            end_ms = entry.since_ms + longest_ms(
                entry.current.timeout_ms or coordinator.settings.transaction_timeout_ms
            )
            may_end = entry.current.state is State.ONGOING and entry.pending is None and entry.retry_ms + GRACE_MS < now
            if may_end and (rule := LATE_TRANSACTIONS_END.fails_if(end_ms < now)):
                place = Place(member=f"transactional id {name}")
                self.run.report(rule.violated(f"it is open {now - entry.since_ms} ms after it began", place))

    def check_groups(self, coordinator: Coordinator, now: int) -> None:
        since_ms = self.active_since_ms.setdefault(coordinator, now)
        for group_id, hosted in coordinator.groups.items():
            retry_ms = hosted.state().retry_ms
            if retry_ms >= now:
                continue
            for member in hosted.group.state().members:
                if rule := LATE_MEMBERS_GO.fails_if(self.is_overdue(hosted.group, member, now)):
                    self.run.report(rule.violated(f"member {member} gets more time", Place(group=group_id)))
            if not coordinator.staged_partitions(group_id):
                self.check_offsets(hosted, max(since_ms, retry_ms), now)

    def is_overdue(self, group: Group, number: int, now: int) -> bool:
        """Whether a member has missed a deadline, or has got one that is too late."""
        if not isinstance(group, ConsumerGroup):
            classic = group.state().members[number]
            return classic.join is None and classic.sync is None and classic.session_end + GRACE_MS < now
        member = group.state().members[number]
        timeout_ms = member.rebalance_timeout_ms or group.settings.max_poll_interval_ms
        is_new = bool(member.pending_revocation) and member.revocation_end not in self.revocation_ends
        self.revocation_ends.add(member.revocation_end)
        if is_new and member.revocation_end > now + longest_ms(timeout_ms):
            return True
        return min(member.session_end, member.revocation_end) + GRACE_MS < now

    def check_offsets(self, hosted: HostedGroup, since_ms: int, now: int) -> None:
        settings = hosted.settings
        one_interval_ago_ms = now - longest_ms(settings.offsets_retention_check_interval_ms)
        state = hosted.group.state()
        if not (since_ms < one_interval_ago_ms and state.is_empty and state.empty_ms):
            return
        for partition, offset in hosted.state().latest.items():
            expiry_ms = max(offset.committed_ms, state.empty_ms) + longest_ms(settings.offsets_retention_ms)
            if rule := OLD_OFFSETS_GO.fails_if(expiry_ms < one_interval_ago_ms):
                problem = (
                    f"the offset of partition {partition} is there {now - expiry_ms} ms after its longest retention"
                )
                self.run.report(rule.violated(problem, Place(group=settings.group_id)))
