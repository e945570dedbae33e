"""Rules for share groups: what coordinators store and report, and the batches that members get.

`specs.rebalancing.share_partition` checks the memory of leaders, and each state once it is committed.

Source: GRP-6 of `specs.catalogue.guarantees`; KIP-932.
"""

from collections.abc import Mapping
from typing import NamedTuple

from msgspec import json, structs

from logproof.checkers.reference.log.checks.records.producers import Producers
from logproof.checkers.reference.replication.checks.service_logs import Call, Fold, Logs, ReplicaLog, Report
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.model import protocol
from logproof.model.log.records.batch import records
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import NO_EPOCH, NO_OFFSET, ShareGroupStateRequest, ShareResponse
from logproof.model.share.coordinator import ShareCoordinator, key_of

FORMER_LEADERS_ARE_FENCED = rule_of(
    "GRP-6", "a share coordinator refuses older leader epochs", "service", supports="GRP-6.final"
)
MEMBERS_GET_THEIR_BATCHES = rule_of(
    "GRP-6", "a member gets the batches that it has acquired", "service", supports="GRP-6.all"
)
SHARE_STATES_MATCH_THE_LOG = rule_of(
    "GRP-6",
    "a coordinator has the states that its log has",
    "service",
    name="memory_is_the_log",
    supports="GRP-6.final",
)
SHARE_RESPONSES_FOLLOW_COMMITS = rule_of(
    "GRP-6",
    "what a leader is told is committed in the log",
    "service",
    name="responses_follow_commits",
    supports="GRP-6.final",
)
name_rules(globals())


class Stored(NamedTuple):
    """The state of a group in a partition, as a record has it."""

    leader_epoch: int = NO_EPOCH
    start_offset: int = NO_OFFSET
    acknowledged: tuple[int, ...] = ()

    def after(self, request: ShareGroupStateRequest) -> Stored:
        """The group begins where its first leader says. It is done with what is acknowledged or removed."""
        first = request.start_offset if self.start_offset == NO_OFFSET else self.start_offset
        first = max(first, request.log_start_offset or first)
        done = {*self.acknowledged, *request.acknowledged}
        start = next(offset for offset in range(first, first + len(done) + 1) if offset not in done)
        return Stored(request.leader_epoch, start, tuple(sorted(offset for offset in done if offset > start)))


def after(before: Mapping[str, Stored], batch: EncodedBatch) -> Mapping[str, Stored]:
    """What a partition of `__share_group_state` says with another batch."""
    values = (((record.key or b"").decode(), json.decode(record.value or b"")) for record in records(batch.data))
    return {
        **before,
        **{
            key: Stored(value["leader_epoch"], value["start_offset"], tuple(value["acknowledged"]))
            for key, value in values
        },
    }


class ShareRules:
    """Follows the requests of members and of leaders."""

    def __init__(self, logs: Logs, producers: Fold[Producers], report: Report) -> None:
        self.logs = logs
        self.producers = producers
        self.report = report
        self.states = Fold[Mapping[str, Stored]]({}, after)

    def compare_memory(self, log: ReplicaLog, coordinator: ShareCoordinator) -> None:
        """A coordinator has what its log says, whether that is committed or not."""
        in_log = self.states.at(log, log.replica.log.state().end_offset)
        in_memory = {key: Stored(*structs.astuple(state)) for key, state in coordinator.state().states.items()}
        if (in_memory or in_log) and (rule := SHARE_STATES_MATCH_THE_LOG.fails_if(in_memory != in_log)):
            self.report(rule, f"a share coordinator has {in_memory} in memory, and {in_log} in its log")

    def store(self, call: Call[ShareGroupStateRequest]) -> None:
        """A request is stored only if its leader is not fenced."""
        log = call.log
        request = call.request
        assert log is not None
        if call.end > call.end_before:
            old = self.states.at(log, call.end_before).get(key_of(request), Stored())
            if rule := FORMER_LEADERS_ARE_FENCED.fails_if(request.leader_epoch < old.leader_epoch):
                self.report(rule, "a share coordinator serves a former leader")
            elif rule := SHARE_STATES_MATCH_THE_LOG.fails_if(
                self.states.at(log, call.end).get(key_of(request)) != old.after(request)
            ):
                self.report(rule, "a share coordinator writes a state that does not follow")

    def check_read_state(self, call: Call[ShareGroupStateRequest], response: protocol.ShareGroupStateResponse) -> None:
        """A response has the state that its request has written, once that is committed."""
        log = call.log
        request = call.request
        if response.error or log is None:
            return
        reported = Stored(request.leader_epoch, response.start_offset, response.acknowledged)
        is_committed = call.end_before < call.end <= log.replica.state().high_watermark
        if rule := SHARE_RESPONSES_FOLLOW_COMMITS.fails_if(
            not is_committed or self.states.at(log, call.end).get(key_of(request)) != reported
        ):
            self.report(rule, "a share coordinator tells a state that is not committed")

    def acquire(self, call: Call[protocol.ShareFetchRequest], response: ShareResponse) -> None:
        """A member gets the batches with its offsets, but for those that its group may not see."""
        log = self.logs.at(call.broker, call.request.partition)
        settings = self.logs.cluster.settings.share
        if log is None or settings is None or not response.acquired:
            return
        replica = log.replica
        is_read_committed = settings.isolation_level == "read_committed"
        high_watermark = replica.state().high_watermark
        end = replica.last_stable_offset if is_read_committed else high_watermark
        held = dict.fromkeys(batch for offset in response.acquired for batch in replica.log.read(offset, 1, end))
        producers = self.producers.at(log, high_watermark) if is_read_committed else None
        with_records = {batch.data for batch in held if batch.header.record_count and not batch.header.is_control}
        hidden = {batch.data for batch in held if producers and producers.is_aborted(batch.header)} & with_records
        required = with_records - hidden
        allowed = {batch.data for batch in held} - hidden
        if rule := MEMBERS_GET_THEIR_BATCHES.fails_if(not required <= set(response.batches) <= allowed):
            self.report(rule, "a member gets other batches than it has acquired")
