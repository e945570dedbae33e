"""What a controller must achieve: no acknowledged record is lost, and a cluster whose faults have ended converges.

Source: KIP-966, KIP-455; Apache Kafka's documentation of unclean.leader.election.enable.
"""

from dataclasses import dataclass

from logproof.checkers.reference import reasons
from logproof.checkers.reference.replication.fuzzers.controller.calls import Partition, Replicas
from logproof.checkers.reference.replication.rules import LEADERS_HAVE_ACKNOWLEDGED_RECORDS
from logproof.checkers.results.excuses import broken_if
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Place, Property, PropertyViolated, are_excused
from logproof.specs.catalogue import assumptions
from logproof.specs.catalogue.assumptions import REPLICAS_SURVIVE

TOO_FEW_CRASHES_LOSE_NOTHING = rule_of(
    "REP-6.loss",
    "fewer crashes than min.insync.replicas lose no acknowledged record",
    reason="For a controller alone, the spec judges single decisions, and does not have the logs.",
)
PARTITIONS_GET_A_LEADER = rule_of(
    "REP-8.leader",
    "when all brokers are back, each partition has a leader",
    unless=(REPLICAS_SURVIVE,),
    control="min_isr_change_clears_elr",
    reason=reasons.PROGRESS,
)
ISRS_GROW_BACK = rule_of(
    "REP-8.isr",
    "when all brokers are back, all replicas get into the ISR",
    unless=(REPLICAS_SURVIVE,),
    reason=reasons.PROGRESS,
)
REASSIGNMENTS_REACH_THEIR_TARGET = rule_of(
    "REP-8",
    "a reassignment ends with the replicas last asked for",
    unless=(REPLICAS_SURVIVE,),
    control="reassignment_keeps_old_lists",
    supports="REP-8.isr",
)
UNCLEAN_ELECTIONS_ARE_ALLOWED = rule_of(
    "REP-9.only",
    "only an unclean election that was allowed loses what a replica still has",
    control="last_known_leader_is_elected",
)
name_rules(globals())


@dataclass(slots=True)
class Promise:
    """What clients and the operator were told about one partition."""

    index: int
    crashes_max: int
    """How many crashes the partition must survive: one less than its complete replicas, or min.insync.replicas."""
    acknowledged: int = 0
    """The records that must not be lost, as a set of bits."""
    given_up: int = 0
    """The records whose loss was allowed. They don't count again if a deposed leader acknowledges them late."""
    crashes: int = 0
    """How often a replica has lost its disk or has stopped uncleanly since the ISR was last large enough."""
    unclean_epoch: int = 0
    """The leader epoch of the last unclean election. What leaders from before it acknowledge may be lost."""
    rule: Property = LEADERS_HAVE_ACKNOWLEDGED_RECORDS
    """What the leader violates if it lacks records. That depends on how it was elected."""
    target: Replicas | None = None
    """The replicas of the last reassignment, unless it was cancelled."""

    @property
    def must_survive(self) -> bool:
        return self.crashes <= self.crashes_max

    def note_isr(self, size: int, min_isr: int) -> None:
        """An ISR that is large enough renews the promise. Otherwise, a lower min.insync.replicas weakens it."""
        if size >= min_isr:
            self.crashes = 0
            self.crashes_max = min_isr - 1
        else:
            self.crashes_max = min(self.crashes_max, min_isr - 1)

    def note_unclean_election(self, leader_epoch: int, log: int, *, is_allowed: bool) -> None:
        """A replica from outside the ISR and the ELR takes over. If that is allowed, it may lose what its log lacks."""
        if not is_allowed:
            self.rule = TOO_FEW_CRASHES_LOSE_NOTHING if self.must_survive else UNCLEAN_ELECTIONS_ARE_ALLOWED
            return
        self.give_up_all_but(log)
        self.unclean_epoch = leader_epoch
        self.crashes_max = 0

    def give_up_all_but(self, records: int) -> None:
        self.given_up |= self.acknowledged & ~records
        self.acknowledged &= records

    def violation_of(self, rule: Property, found: str) -> PropertyViolated:
        return PropertyViolated(rule.violated(found, Place("t", self.index)))

    def check_leader(self, leader: int, log: int) -> None:
        """The leader's log must have all acknowledged records."""
        lost = self.acknowledged & ~log
        if self.acknowledged and self.crashes and self.must_survive and self.rule is LEADERS_HAVE_ACKNOWLEDGED_RECORDS:
            TOO_FEW_CRASHES_LOSE_NOTHING.count()  # no election after these crashes has gone past the ISR and the ELR
        if self.acknowledged and self.rule.fails_if(lost):
            how = (
                "" if self.rule is LEADERS_HAVE_ACKNOWLEDGED_RECORDS else ", which was in neither the ISR nor the ELR,"
            )
            records = f"{lost.bit_count()} of {self.acknowledged.bit_count()} acknowledged records"
            raise self.violation_of(self.rule, f"broker {leader}{how} leads without {records}")

    def check_convergence(self, partition: Partition) -> None:
        """All brokers are back, and have fetched. After too many crashes, only an unclean election gives a leader."""
        if self.acknowledged and self.crashes:
            (
                TOO_FEW_CRASHES_LOSE_NOTHING if self.must_survive else UNCLEAN_ELECTIONS_ARE_ALLOWED
            ).count()  # no election has lost anything
        found = "all brokers are back, and the partition stays at"
        broken = broken_if(partition.leader is None and not self.must_survive, assumptions.REPLICAS_SURVIVE)
        if are_excused((PARTITIONS_GET_A_LEADER, ISRS_GROW_BACK, REASSIGNMENTS_REACH_THEIR_TARGET), broken):
            return
        if rule := PARTITIONS_GET_A_LEADER.fails_if(partition.leader is None):
            raise self.violation_of(rule, f"{found}: {partition}")
        if rule := ISRS_GROW_BACK.fails_if(partition.isr != set(partition.replicas)):
            raise self.violation_of(rule, f"{found}: {partition}")
        if rule := REASSIGNMENTS_REACH_THEIR_TARGET.fails_if(partition.adding | partition.removing):
            raise self.violation_of(rule, f"{found}: {partition}")
        if self.target is not None and (
            rule := REASSIGNMENTS_REACH_THEIR_TARGET.fails_if(partition.replicas != self.target)
        ):
            raise self.violation_of(rule, f"the partition was moved to {list(self.target)}, and has {partition}")
