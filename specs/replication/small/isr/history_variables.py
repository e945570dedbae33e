"""ISR replication, with a record of what its users have read: the replicated log behaves like one append-only log.

The states of the replicas don't show which records users could read. After an election the new leader's high watermark
may be lower than the old one, and the followers adopt it. So this spec adds history variables, which the protocol never
reads. They hold the record that users saw last at each offset. With them, every step of replication is a step of
`specs.log.log_order` or a stutter: when the high watermark passes an offset, the record there is either committed at
the next offset, or it is the record that users have already seen at this offset.

Source: Abadi and Lamport, The existence of refinement mappings (1991), for history variables; ConsistentReadProperty of
Vanlightly's published specs in TLA+.
Left out: as in `specs.replication`; consumers that read from followers.
"""

from dataclasses import replace

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import Array, Expect, Int, Maybe, Refinement, action
from logproof.specs.language.redeclare import redeclare
from logproof.specs.log import log_order
from logproof.specs.replication.small.isr import protocol as replication
from logproof.specs.replication.small.isr import state as replication_state
from logproof.specs.replication.small.isr.protocol import leader_advance_high_watermark as advance
from logproof.specs.replication.small.isr.state import LOG_SIZE, MAX_RECORDS, REPLICA, REPLICAS


class State(replication_state.State):
    """The partition, and the record that users last saw at each offset below `seen_end`."""

    seen = Array(Maybe(Int(0, MAX_RECORDS - 1)), LOG_SIZE)
    seen_end = Int(0, LOG_SIZE)


@action(leader=REPLICA)
def leader_advance_high_watermark(s: State, leader: int) -> bool:
    """The high watermark of a leader passes a record, and users can read the record from now on."""
    if not advance(s, leader):
        return False
    offset = s.replicas[leader].high_watermark - 1
    s.seen[offset] = s.replicas[leader].entries[offset].id
    s.seen_end = max(s.seen_end, offset + 1)
    return True


def exposed_log(s: State, log: log_order.State) -> None:
    """LOG-1.final, LOG-2.total, REP-2.safe: users see one append-only log.

    Harm: Consumers could read a record, and then that record disappears from the log.
    """
    log.produced = s.next_record_id
    log.high_watermark = s.seen_end
    for offset in range(LOG_SIZE):
        log.committed[offset] = s.seen[offset]


def exposure_is_forgotten(s: State) -> bool:
    """Users have read records above the high watermark of every replica."""
    return all(s.replicas[r].high_watermark < s.seen_end for r in range(REPLICAS))


EXPECTATIONS = {
    "truncate_to_own_high_watermark": (
        Expect("refines log_order", 16, {"replicas": 3, "log_size": 2, "max_records": 2, "max_leader_epoch": 2}),
    ),
}
"""The expected violations of this spec, by the name of the ablation."""


SPEC = replace(
    replication.SPEC,
    name="replication_history",
    doc="ISR replication with the records that users have read; refines the append-only log.",
    state=State,
    actions=tuple(leader_advance_high_watermark if a is advance else a for a in replication.SPEC.actions),
    reachable=(exposure_is_forgotten,),
    refines=(Refinement(log_order.SPEC, exposed_log, {"log_size": LOG_SIZE, "max_records": MAX_RECORDS}),),
    variants=tuple(redeclare(flag, EXPECTATIONS) for flag in replication.SPEC.ablations),
)
LISTING = Listing(is_slow=True)
