"""The invariants of replication, on the logs of the brokers themselves.

The spec refuses the first wrong step, whatever it would lead to. These properties say what users rely on, and hold
whether or not the spec is right.

Source: Gustafson's specs in TLA+ (StrongIsr); Ongaro and Ousterhout, Raft, 5.3.
"""

from collections.abc import Iterator
from dataclasses import replace
from itertools import combinations

from logproof.checkers.reference import reasons
from logproof.checkers.reference.replication.rules import LEADERS_HAVE_ACKNOWLEDGED_RECORDS
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Property, Violation, are_excused
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.run import Run
from logproof.model.cluster.messages import FetchRequest
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.replica import Replica, ReplicaState
from logproof.model.declarations.hooks import listener
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.specs.catalogue.assumptions import CLEAN_ELECTIONS

HIGH_WATERMARK_NEVER_REGRESSES = rule_of(
    "REP-2.forward", "a leader's high watermark only rises", control="high_watermark_goes_back", reason=reasons.HARM
)
ISR_HAS_WHAT_LEADERS_EXPOSE = rule_of(
    "REP-3",
    "each member of the ISR has all committed records",
    unless=(CLEAN_ELECTIONS,),
    control="high_watermark_is_furthest",
    reason=reasons.HARM,
)
FOLLOWERS_HAVE_A_PREFIX = rule_of(
    "REP-4",
    "a follower that has truncated its log has a prefix of the leader's",
    control="kip_101_lookup",
    reason=reasons.HARM,
)
FENCED_BROKERS_ARE_NOT_IN_SYNC = rule_of(
    "REP-5.fenced", "no fenced broker is in an ISR", control="expired_sessions_forget_each_other", reason=reasons.HARM
)
ONE_LEADER_IN_EACH_EPOCH = rule_of(
    "REP-7", "no two brokers lead in the same leader epoch", control="former_leader_keeps_leading", reason=reasons.HARM
)
UNCLEAN_LEADERS_HAVE_A_TRUE_ISR = rule_of(
    "REP-9.rest",
    "after an unclean election, the ISR has what the new leader exposes",
    control="unclean_election_fills_isr",
)
EQUAL_EPOCHS_HAVE_EQUAL_PREFIXES = rule_of(
    "LOG-3.epoch",
    "logs that share a batch share all before it",
    unless=(CLEAN_ELECTIONS,),
    control="divergence_never_checked",
    reason=reasons.HARM,
)
LOGS_MATCH = rule_of(
    "LOG-3.agree",
    "replicas have the same batches below their high watermarks",
    unless=(CLEAN_ELECTIONS,),
    control="divergence_never_checked",
    reason=reasons.HARM,
)
name_rules(globals())


class Replicas(Check):
    """Looks at a partition when it commits, when a controller checks the sessions, and before it is deleted."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.leaders: dict[tuple[int, int], int] = {}
        """The broker that was seen to lead each partition in each leader epoch."""
        self.high_watermarks: dict[tuple[int, int, int], int] = {}
        """The last one that was seen, by the partition, its leader, and the leader epoch."""
        self.last_committed: dict[int, EncodedBatch] = {}
        run.log_tracker.on_commit.append(self.note_commit)

    def note_commit(self, partition: Partition, batch: EncodedBatch) -> None:
        self.last_committed[partition.id] = batch
        if not (state := partition.state()).is_deleted:
            self.check_members(partition, state.newest.isr)

    @listener
    def hear_broker(self, _controller: int, _epoch: int, broker: int | None, _now: int) -> None:
        if broker is None:  # the controller checks the sessions
            metadata = self.run.cluster.metadata.state()
            for number in metadata.partitions:
                self.check_all(self.run.cluster.partitions[number])
                self.check_fencing(self.run.cluster.partitions[number], metadata.fenced)

    @listener
    def count_fetch(self, leader: Replica, request: FetchRequest, _now: int) -> None:
        """The leader has asked for no further truncation. The last batch tells whether the logs agree up to there."""
        state = leader.state()
        self.check_high_watermark(leader, state)
        follower = self.run.cluster.partitions[leader.partition].replicas[request.follower]
        log = follower.log.state()
        if log.end_offset != request.offset or follower.state().known.leader_epoch != state.known.leader_epoch:
            return
        if not log.batch_count or log.end_offset <= max(log.intact_offset, leader.log.state().intact_offset):
            return
        epoch, end_offset = leader.log.end_of_epoch(log.last_epoch)
        if rule := FOLLOWERS_HAVE_A_PREFIX.fails_if(epoch != log.last_epoch or end_offset < log.end_offset):
            record = f"offset {log.end_offset - 1} of epoch {log.last_epoch}"
            self.report(
                rule,
                follower,
                f"it keeps {record}, which its leader, broker {leader.number}, does not have",
            )

    def check_high_watermark(self, leader: Replica, state: ReplicaState) -> None:
        term = leader.partition, leader.number, state.known.leader_epoch
        earlier = self.high_watermarks.get(term, 0)
        self.high_watermarks[term] = state.high_watermark
        if earlier and (rule := HIGH_WATERMARK_NEVER_REGRESSES.fails_if(state.high_watermark < earlier)):
            self.report(
                rule,
                leader,
                f"its high watermark has gone back from {earlier} to {state.high_watermark}",
            )

    @listener
    def elect_uncleanly(self, partition: Partition) -> None:
        """Only this election may lose records. So a member of the ISR must not lack any for the next, clean one."""
        state = partition.state().newest
        exposed = 0 if state.leader is None else partition.replicas[state.leader].state().high_watermark
        for member in sorted(state.isr):
            replica = partition.replicas[member]
            if rule := UNCLEAN_LEADERS_HAVE_A_TRUE_ISR.fails_if(replica.log.state().end_offset < exposed):
                self.report(rule, replica, f"it is in the ISR, and lacks offset {exposed - 1}")

    @listener
    def delete_partition(self, partition: Partition) -> None:
        """No reader can notice a loss after this."""
        self.check_all(partition)

    def check_all(self, partition: Partition) -> None:
        self.check_leaders(partition)
        self.check_members(partition, partition.state().newest.isr)
        is_excused = are_excused(
            (LOGS_MATCH, EQUAL_EPOCHS_HAVE_EQUAL_PREFIXES), self.run.log_tracker.broken_in(partition.id)
        )
        if not is_excused and not self.run.log_tracker.removes_records(partition.id):
            without_gaps = [
                replica for replica in partition.replicas.values() if replica.log.state().intact_offset == 0
            ]
            for one, other in combinations(without_gaps, 2):
                self.compare_logs(one, other)

    def check_fencing(self, partition: Partition, fenced_brokers: frozenset[int]) -> None:
        fenced = partition.state().newest.isr & fenced_brokers
        if rule := FENCED_BROKERS_ARE_NOT_IN_SYNC.fails_if(fenced):
            self.report(
                rule,
                partition.replicas[min(fenced)],
                "it is fenced, and the high watermark waits for it",
            )

    def check_leaders(self, partition: Partition) -> None:
        for replica in partition.replicas.values():
            if (state := replica.state()).leads:
                self.check_high_watermark(replica, state)
                epoch = state.known.leader_epoch
                first = self.leaders.setdefault((partition.id, epoch), replica.number)
                if rule := ONE_LEADER_IN_EACH_EPOCH.fails_if(first != replica.number):
                    self.report(rule, replica, f"it leads in epoch {epoch}, and so has broker {first}")

    def check_members(self, partition: Partition, isr: frozenset[int]) -> None:
        for member in sorted(isr):
            replica = partition.replicas[member]
            if missing := self.find_missing(partition, replica, ISR_HAS_WHAT_LEADERS_EXPOSE):
                self.report(ISR_HAS_WHAT_LEADERS_EXPOSE, replica, f"it is in the ISR, and lacks {missing}")

    def finish(self, *, is_drained: bool) -> Iterator[Violation]:  # noqa: ARG002 - as in `Check`
        """The harm of an incomplete ISR: one of its members leads."""
        if not self.last_committed:
            return
        for number in self.run.cluster.metadata.state().partitions:
            partition = self.run.cluster.partitions[number]
            newest = partition.state().newest
            leader = None if newest.leader is None else partition.replicas[newest.leader]
            if leader is not None and (
                missing := self.find_missing(partition, leader, LEADERS_HAVE_ACKNOWLEDGED_RECORDS)
            ):
                yield self.violation_of(
                    LEADERS_HAVE_ACKNOWLEDGED_RECORDS, leader, f"it leads without the committed record at {missing}"
                )

    def find_missing(self, partition: Partition, replica: Replica, rule: Property) -> str | None:
        """The last committed record, if a log lacks it. A log that has it has those before it, by `MATCHING`."""
        batch = self.last_committed.get(partition.id)
        if batch is None or rule.is_excused(self.run.log_tracker.broken_in(partition.id)):
            return None
        header = batch.header
        _, end_offset = replica.log.end_of_epoch(header.leader_epoch)
        log = replica.log.state()
        may_be_removed = header.base_offset < log.intact_offset <= log.end_offset
        if not may_be_removed and rule.fails_if(end_offset < header.next_offset):
            return f"offset {header.last_offset} of epoch {header.leader_epoch}"
        return None

    def compare_logs(self, one: Replica, other: Replica) -> None:
        end_offset = min(one.state().high_watermark, other.state().high_watermark)
        count = one.log.count_before(end_offset)
        logs = one.log.all_batches(), other.log.all_batches()
        if count and (rule := LOGS_MATCH.fails_if(logs[0][:count] != logs[1][:count])):
            self.report(rule, one, f"it has other batches than broker {other.number} before offset {end_offset}")
        # After the first batches that differ, two logs have no offset in the same leader epoch.
        pairs = enumerate(zip(*logs, strict=False))
        first = next((index for index, (own, others) in pairs if own is not others and own != others), None)
        if first is None:
            EQUAL_EPOCHS_HAVE_EQUAL_PREFIXES.count(int(all(logs)))
            return
        own_rest, other_rest = (
            {(batch.header.base_offset, batch.header.leader_epoch) for batch in batches[first:]} for batches in logs
        )
        if rule := EQUAL_EPOCHS_HAVE_EQUAL_PREFIXES.fails_if(own_rest & other_rest):
            offset, epoch = min(own_rest & other_rest)
            problem = f"it shares offset {offset} of epoch {epoch} with broker {other.number}, but not all up to there"
            self.report(rule, one, problem)

    def report(self, rule: Property, replica: Replica, problem: str) -> None:
        self.run.report(self.violation_of(rule, replica, problem))

    def violation_of(self, rule: Property, replica: Replica, problem: str) -> Violation:
        place = replace(self.run.log_tracker.places[replica.partition], member=f"broker {replica.number}")
        return rule.violated(problem, place)
