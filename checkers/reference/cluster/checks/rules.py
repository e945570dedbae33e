"""Rules that no spec has, since they are about time, or about what a node remembers."""

from dataclasses import replace

from logproof.checkers.reference.log.checks.records.producers import REMEMBERED_BATCHES
from logproof.checkers.reference.offsets.rules import POSITIONS_HAVE_THEIR_EPOCH
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Place
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.run import Run
from logproof.model.client.fetcher import Position
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica
from logproof.model.declarations.hooks import listener
from logproof.model.log.records.encoded_batch import EncodedBatch

PRODUCER_STATE_FOLLOWS_THE_LOG = rule_of(
    "TXN-1", "a replica restores the last batches of each producer", supports="TXN-1.once"
)
SESSIONS_LAST = rule_of(
    "REP-5",
    "a controller fences only a broker that it has not heard for a session",
    supports="broker.session.timeout.ms",
)
RETENTION_KEEPS_YOUNG_RECORDS = rule_of(
    "LOG-1.final",
    "retention removes only what is older than retention.ms",
    reason="The specs of the log have no clock, so they allow the removal of any committed prefix.",
)
name_rules(globals())


class Rules(Check):
    """Watches controllers, replicas and consumers."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.heard_ms: dict[tuple[int, int, int | None], int] = {}
        """By controller, epoch and broker: when it was last heard. With None for a broker: when listening began."""
        self.epoch_starts: dict[tuple[int, int], int] = {}
        """The first offset of each leader epoch of each partition."""

    @listener
    def hear_broker(self, controller: int, epoch: int, broker: int | None, now: int) -> None:
        """Note the time, and look at the logs of the broker."""
        self.heard_ms.setdefault((controller, epoch, None), now)
        if broker is not None:
            self.heard_ms[controller, epoch, broker] = now
            self.check_log_starts(broker)

    def check_log_starts(self, broker: int) -> None:
        """However a log has come to its start, what is before it was old for some replica. Compaction leaves gaps."""
        log_tracker = self.run.log_tracker
        for number, replica in self.run.cluster.brokers[broker].replicas.items():
            start = replica.log.state().start_offset
            expired = log_tracker.expired[number]
            if (
                start
                and not replica.state().known.topic.is_compacted
                and (rule := RETENTION_KEEPS_YOUNG_RECORDS.fails_if(start > expired))
            ):
                problem = f"the log starts at {start}, and only the records before {expired} were ever too old"
                self.run.report(rule.violated(problem, replace(log_tracker.places[number], member=f"broker {broker}")))

    @listener
    def expire_session(self, controller: int, epoch: int, broker: int, now: int) -> None:
        """The broker must have been silent."""
        silent_ms = now - self.heard_ms.get((controller, epoch, broker), self.heard_ms[controller, epoch, None])
        if rule := SESSIONS_LAST.fails_if(silent_ms <= self.run.system.cluster.broker_session_timeout_ms):
            self.run.report(rule.violated(f"it was fenced after {silent_ms} ms", Place(member=f"broker {broker}")))

    @listener
    def reload_producers(self, replica: Replica) -> None:
        """What the replica remembers must be the end of what its log has. This rule knows no markers."""
        if self.run.system.cluster.transactions is not None and replica.partition not in self.run.log_tracker.topics:
            return
        log = replica.log.state()
        if log.intact_offset or log.failure or replica.producers.switches.state_kept_on_truncation:
            return
        last = dict[int, tuple[int, list[int]]]()  # by producer id: its last epoch, and the offsets of its batches
        headers = [batch.header for batch in replica.log.all_batches() if batch.header.producer_id >= 0]
        for header in headers:
            if header.is_transactional:
                continue
            epoch, offsets = last.get(header.producer_id, (header.producer_epoch, []))
            if epoch != header.producer_epoch:
                offsets = []
            offsets.append(header.base_offset)
            last[header.producer_id] = header.producer_epoch, offsets
        for producer, (_, offsets) in last.items():
            entry = replica.producers.states.state().entries.get(producer)
            remembered = [] if entry is None else [batch.first_offset for batch in entry.batches]
            if rule := PRODUCER_STATE_FOLLOWS_THE_LOG.fails_if(remembered != offsets[-len(remembered) :]):
                place = replace(self.run.log_tracker.places[replica.partition], member=f"broker {replica.number}")
                latest = offsets[-REMEMBERED_BATCHES:]
                problem = (
                    f"it remembers the batches of producer id {producer} at {remembered}, and its log has {latest}"
                )
                self.run.report(rule.violated(problem, place))

    @listener
    def append(self, partition: Partition, batch: EncodedBatch) -> None:
        """Note where epochs begin."""
        self.epoch_starts.setdefault((partition.id, batch.header.leader_epoch), batch.header.base_offset)

    @listener
    def truncate_position(self, position: Position) -> None:
        """The epoch of the position must have begun before it."""
        state = position.state()
        start = self.epoch_starts.get((position.partition, state.offset_epoch), -1)
        removes_records = self.run.log_tracker.removes_records(position.partition)
        first_offset = self.run.log_tracker.first_offsets[position.partition]
        is_at_removed_records = removes_records or 0 < state.offset <= first_offset
        if not is_at_removed_records and (rule := POSITIONS_HAVE_THEIR_EPOCH.fails_if(start >= state.offset)):
            problem = f"the position {state.offset} has epoch {state.offset_epoch}, which begins at {start}"
            self.run.report(rule.violated(problem, self.run.log_tracker.places[position.partition]))
