"""Once faults stop, `whole_replication` commits what its leader has accepted, and its ISR grows back.

Fences, restarts and elections are bounded, so they end in every run. Fetches may be lost for ever, but not all of them.
A leader may shrink the ISR at any time that a follower lags. A run that has used up its epochs can change the partition
no more, so nothing is promised for it.

Source: KIP-497, KIP-841; EventuallyWriteIsAcceptedOrRejected of Vanlightly's published specs in TLA+.
Left out: as in `specs.replication.small.messages`. A write is rejected when its leader learns that it no longer leads,
so the properties speak of the records of the true leader, and of brokers that read the metadata.
"""

from dataclasses import replace

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import NONE, Eventually, Expect, Fairness, ablation, action, count
from logproof.specs.language.redeclare import redeclare
from logproof.specs.replication.small import messages as protocol
from logproof.specs.replication.whole_replication import broker as broker_steps
from logproof.specs.replication.whole_replication import controller, state
from logproof.specs.replication.whole_replication import follower as follower_steps
from logproof.specs.replication.whole_replication import leader as leader_steps
from logproof.specs.replication.whole_replication.state import REPLICA, REPLICAS, State

REFUSED_CHANGE_STAYS_PENDING = ablation(
    "refused_change_stays_pending",
    "F05, KAFKA-15021: a leader whose request to add a replica was refused neither gives it up nor asks again.",
    Expect("isr_grows_back", 12, {}),
)
ONLY_FETCHES_COMMIT = ablation(
    "only_fetches_commit",
    "F05, KAFKA-13091: a leader raises its high watermark only for a follower in sync, not when the ISR has shrunk.",
    Expect("writes_are_answered", 22, {}),
)


@action(leader=REPLICA)
def leader_give_up_isr_change(s: State, leader: int) -> bool:
    """The leader learns that the controller has refused its request."""
    return not REFUSED_CHANGE_STAYS_PENDING and leader_steps.leader_give_up_isr_change(s, leader)


@action(leader=REPLICA)
def leader_advance_high_watermark(s: State, leader: int) -> bool:
    """The high watermark passes a record that the whole ISR has."""
    if ONLY_FETCHES_COMMIT and count(state.view(s, leader).isr) == 1:
        return False
    return leader_steps.leader_advance_high_watermark(s, leader)


def is_out_of_epochs(s: State) -> bool:
    """Whether the bounds keep the controller from a change that may be needed."""
    lacks_leader = state.current(s).leader == NONE
    return not controller.can_change_partition(s, state.current(s).leader_epoch + (1 if lacks_leader else 0))


def no_write_waits(s: State) -> bool:
    """REP-8.writes: the leader acknowledges all its records, and a former leader learns that it must reject its own.

    Harm: A producer waits for ever for the response to a write, although all faults have ended.
    """
    leader = state.current(s).leader
    if any(state.leads(s, r) and r != leader for r in range(REPLICAS)):
        return False
    if leader == NONE or count(state.current(s).isr) < state.MIN_INSYNC_REPLICAS:
        return is_out_of_epochs(s)
    return s.replicas[leader].high_watermark == s.replicas[leader].log_end_offset


def isr_is_full(s: State) -> bool:
    """REP-8.isr: all replicas are in sync again.

    Harm: A replica stays outside of the ISR for ever, although all faults have ended.
    """
    return count(state.current(s).isr) == REPLICAS or is_out_of_epochs(s)


REPLACED = {one.__name__: one for one in (leader_give_up_isr_change, leader_advance_high_watermark)}
"""The actions of this module, by the names of those in `messages` that they replace."""
FAIRNESS = (
    Fairness((controller.controller_elect_leader, controller.controller_unfence)),
    Fairness(
        (controller.controller_alter_partition, leader_give_up_isr_change, follower_steps.follower_fetch), each=True
    ),
    Fairness((broker_steps.broker_read_metadata,), each=("replica",)),
    Fairness((leader_advance_high_watermark, leader_steps.leader_request_isr_expand), each=True),
    Fairness((leader_steps.leader_handle_fetch, follower_steps.follower_take_response), strong=True, each=True),
    Fairness((follower_steps.fetch_is_lost,), each=True),
)

SPEC = replace(
    protocol.SPEC,
    name="replication_progress",
    doc="Liveness of ISR replication: once faults stop, writes are served and the ISR grows back.",
    actions=tuple(REPLACED.get(one.__name__, one) for one in protocol.SPEC.actions),
    invariants=(),
    step_properties=(),
    reachable=(),
    refines=(),
    liveness=(
        Eventually("writes_are_answered", no_write_waits, FAIRNESS),
        Eventually("isr_grows_back", isr_is_full, FAIRNESS),
    ),
    variants=tuple(redeclare(flag, {}) for flag in protocol.SPEC.ablations),
    defaults={"max_leader_epoch": 1, "max_fences": 1, "max_clean_restarts": 0, "max_reassignments": 0},
)
LISTING = Listing()
