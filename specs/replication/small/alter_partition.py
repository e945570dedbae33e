"""Asynchronous changes of the ISR (KIP-497): the leader asks, the controller decides, and the response comes later.

The model has one partition, whose leader never changes. It has the log end offset of each replica; the controller's
ISR, which is the true one, with its version; the leader's ISR, which may be out of date; and the change that the leader
has requested and not heard about. Requests and updates are sets that only grow, so messages may be lost, repeated and
reordered. A failure of a replica is modelled as a removal from the ISR by the controller.

The shortest way to go wrong: the leader L is alone in the ISR and asks to add F. The controller adds F, so F may be
elected from now on. L has not heard of this. It writes a record and commits it, because every member of the ISR that it
knows, which is L itself, has the record. So the leader must count F from the moment of its request (the maximal ISR).

Source: KIP-497, KAFKA-8836, kafka.cluster.PartitionState and PendingPartitionChange of Apache Kafka; Gustafson's
published spec in TLA+ (AsyncIsr).
Left out: elections and leader epochs (see `specs.replication`); the content of records; refused requests; the leader's
timeout; brokers have one request in flight at a time, while this leader may send any number.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import (
    NONE,
    Array,
    Expect,
    Id,
    Int,
    Maybe,
    Nested,
    Record,
    SetOf,
    Spec,
    ablation,
    action,
    bound,
    contains,
    insert,
    is_subset,
    remove,
)

REPLICAS = bound("replicas", 3, low=2, high=6, doc="replicas of the partition, the leader included")
MAX_OFFSET = bound("max_offset", 2, low=1, high=8, doc="records written by the leader")
MAX_VERSION = bound("max_version", 2, low=1, high=8, doc="ISR changes by the controller")

FOLLOWER = Id("follower", REPLICAS - 1)
ISR = SetOf(FOLLOWER)
"""The followers in an ISR. The leader is always a member, so it is not listed."""
VERSION = Int(0, MAX_VERSION)
OFFSET = Int(0, MAX_OFFSET)


# ------------------------------------------------------------------------------------------------------------ the state


class Controller(Record):
    """The true ISR, and how often it has changed."""

    isr = ISR
    version = VERSION


class Leader(Record):
    """The leader's ISR and its version, and the union of all ISRs that it has requested at that version."""

    isr = ISR
    version = VERSION
    pending_isr = ISR
    pending_version = Maybe(VERSION)


class State(Record):
    """The partition. The offsets are log end offsets, which are exclusive."""

    controller = Nested(Controller)
    leader = Nested(Leader)
    leader_offset = OFFSET
    follower_offsets = Array(OFFSET, FOLLOWER)
    requests = Array(SetOf(ISR), MAX_VERSION + 1)
    """For each version, the ISRs that the leader has requested while it was at that version."""
    updates = Array(ISR, MAX_VERSION + 1)
    """The ISR of each version up to the controller's. The leader learns each of them, except version 0, from an
    update."""


def initial(s: State) -> None:
    """The leader and the controller know that every replica is in the ISR, and no record has been written."""
    for f in range(REPLICAS - 1):
        s.controller.isr = insert(s.controller.isr, f)
    s.leader.isr = s.controller.isr
    s.updates[0] = s.controller.isr


# -------------------------------------------------------------------------------------------------------- the ablations

HIGH_WATERMARK_OVER_CURRENT_ISR = ablation(
    "high_watermark_over_current_isr",
    "R12, KAFKA-8836: the leader counts only the ISR that it knows, not the one that it has requested.",
    Expect("valid_high_watermark", 5, {"replicas": 2, "max_offset": 1, "max_version": 2}),
)
PENDING_ISR_REPLACED = ablation(
    "pending_isr_replaced",
    "The leader counts only its latest request, although the controller may accept an earlier one.",
    Expect("valid_high_watermark", 7, {"replicas": 3, "max_offset": 1, "max_version": 2}),
)
STALE_VERSION_ACCEPTED = ablation(
    "stale_version_accepted",
    "The controller accepts a request of any version, so a late one adds a replica that was removed since.",
    Expect("valid_high_watermark", 6, {"replicas": 3, "max_offset": 1, "max_version": 2}),
)


# ------------------------------------------------------------------------------------------------------- the controller


def write_isr(s: State, isr: int) -> None:
    """Store the ISR under the next version and send an update to the leader."""
    s.controller.isr = isr
    s.controller.version = s.controller.version + 1
    s.updates[s.controller.version] = isr


@action(follower=FOLLOWER)
def controller_shrink_isr(s: State, follower: int) -> bool:
    """The controller removes a follower that has failed or was shut down."""
    if s.controller.version >= MAX_VERSION or not contains(s.controller.isr, follower):
        return False
    write_isr(s, remove(s.controller.isr, follower))
    return True


@action(isr=ISR, version=VERSION)
def controller_accept_request(s: State, isr: int, version: int) -> bool:
    """The controller accepts a request only if the ISR has not changed since the version that the leader knew."""
    if s.controller.version >= MAX_VERSION or not contains(s.requests[version], isr):
        return False
    if version != s.controller.version and not STALE_VERSION_ACCEPTED:
        return False
    write_isr(s, isr)
    return True


# ----------------------------------------------------------------------------------------------------------- the leader


def maximal_isr(s: State) -> int:
    """Every follower that may be in the controller's ISR, as far as the leader can tell."""
    return s.leader.isr | s.leader.pending_isr


def high_watermark(s: State) -> int:
    """The offset that every member of the maximal ISR has reached. With an ablation, only the current ISR counts."""
    members = s.leader.isr if HIGH_WATERMARK_OVER_CURRENT_ISR else maximal_isr(s)
    least = s.leader_offset
    for f in range(REPLICAS - 1):
        if contains(members, f):
            least = min(least, s.follower_offsets[f])
    return least


def send_request(s: State, isr: int) -> None:
    """Request an ISR. Until an update arrives, it is pending together with all ISRs requested at the same version."""
    version = s.leader.version
    s.requests[version] = insert(s.requests[version], isr)
    s.leader.pending_isr = isr if PENDING_ISR_REPLACED else s.leader.pending_isr | isr
    s.leader.pending_version = version


@action(follower=FOLLOWER)
def leader_request_shrink_isr(s: State, follower: int) -> bool:
    """The leader asks to remove a follower, but counts it until the controller has responded."""
    if not contains(s.leader.isr, follower):
        return False
    send_request(s, remove(s.leader.isr, follower))
    return True


@action(follower=FOLLOWER)
def leader_request_expand_isr(s: State, follower: int) -> bool:
    """The leader asks to add a follower that has reached the high watermark, and counts it from now on."""
    if contains(s.leader.isr, follower) or s.follower_offsets[follower] < high_watermark(s):
        return False
    send_request(s, insert(s.leader.isr, follower))
    return True


@action(version=VERSION)
def leader_take_update(s: State, version: int) -> bool:
    """The leader receives an ISR that is newer than its own, though maybe not the newest.

    No request is pending afterwards.
    """
    if version > s.controller.version or version <= s.leader.version:
        return False
    s.leader.isr = s.updates[version]
    s.leader.version = version
    s.leader.pending_isr = 0  # the empty set
    s.leader.pending_version = NONE
    return True


@action()
def leader_write(s: State) -> bool:
    """The leader appends a record."""
    if s.leader_offset >= MAX_OFFSET:
        return False
    s.leader_offset = s.leader_offset + 1
    return True


@action(follower=FOLLOWER)
def follower_replicate(s: State, follower: int) -> bool:
    """A follower that is behind the leader fetches one record, whether it is in the ISR or not."""
    if s.follower_offsets[follower] >= s.leader_offset:
        return False
    s.follower_offsets[follower] = s.follower_offsets[follower] + 1
    return True


# ------------------------------------------------------------------------------------------------------- what must hold


def valid_high_watermark(s: State) -> bool:
    """REP-3: every member of the controller's ISR, any of which may be elected, has reached the high watermark.

    Harm: The high watermark has passed a record that a member of the controller's ISR lacks.
    """
    return all(s.follower_offsets[f] >= high_watermark(s) for f in range(REPLICAS - 1) if contains(s.controller.isr, f))


def maximal_isr_covers_true_isr(s: State) -> bool:
    """The maximal ISR includes the true ISR, because the leader has requested every change except removals."""
    return is_subset(s.controller.isr, maximal_isr(s))


def leader_knows_a_true_version(s: State) -> bool:
    """The leader's ISR is the true ISR of its version, and a request is pending if it sent one at that version."""
    return (
        s.leader.version <= s.controller.version
        and s.leader.isr == s.updates[s.leader.version]
        and s.leader.pending_version == (NONE if s.requests[s.leader.version] == 0 else s.leader.version)
    )


def high_watermark_never_regresses(before: State, after: State) -> bool:
    """REP-2.forward: the leader's high watermark never goes back, even when the leader learns of an old ISR.

    Harm: A record that consumers could read is hidden again.
    """
    return high_watermark(after) >= high_watermark(before)


def record_is_committed(s: State) -> bool:
    """The high watermark has advanced while a follower was in the ISR."""
    return high_watermark(s) > 0 and s.controller.isr != 0


def follower_is_back(s: State) -> bool:
    """A follower has rejoined the true ISR, and the leader does not know it yet. This takes two versions."""
    return MAX_VERSION < 2 or not is_subset(s.controller.isr, s.leader.isr)


def request_is_stale(s: State) -> bool:
    """The controller changed the ISR before a request reached it, so the request is void."""
    return s.leader.pending_version >= 0 and s.leader.pending_version < s.controller.version


def update_is_stale(s: State) -> bool:
    """The leader has applied an update that was not the newest one. This takes two versions."""
    return MAX_VERSION < 2 or 0 < s.leader.version < s.controller.version


SPEC = Spec(
    name="alter_partition",
    doc="Asynchronous ISR changes, KIP-497: the leader asks, the controller decides, and pending members count too.",
    state=State,
    initial=initial,
    actions=(
        controller_shrink_isr,
        controller_accept_request,
        leader_request_shrink_isr,
        leader_request_expand_isr,
        leader_take_update,
        leader_write,
        follower_replicate,
    ),
    invariants=(valid_high_watermark, maximal_isr_covers_true_isr, leader_knows_a_true_version),
    step_properties=(high_watermark_never_regresses,),
    reachable=(record_is_committed, follower_is_back, request_is_stale, update_is_stale),
)
LISTING = Listing()
