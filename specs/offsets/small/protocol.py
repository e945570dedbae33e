"""Committed offsets of one consumer group in one partition: fenced commits, fail-over of the coordinator, expiry.

Consumers join, fetch the committed offset, process records and commit. A consumer may be fenced without knowing it. The
coordinator rebalances the group. Its log holds the true state, and each broker has loaded some part of it. When the
coordinator moves, brokers may load and unload the log late. A clock drives the retention of offsets. The log is
compacted: only the last record of each key counts, so the model keeps only that one.

Clients follow one of two disciplines, chosen at the start. At least once: process, then commit; without a committed
offset, start at the earliest record. At most once: commit, then process; without a committed offset, start at the end.

The shortest way to go wrong without fencing: the coordinator removes owner A, and B takes over. B processes a record
and commits 1. Then an older commit of A arrives and sets the offset to 0, and the next owner processes the record
again. So a commit is accepted only from the current generation.

Source: org.apache.kafka.coordinator.group.OffsetMetadataManager, ClassicGroup and CoordinatorRuntime of Apache Kafka;
KIP-211 (expiry), KIP-186; KAFKA-2596, KAFKA-10614, KAFKA-13636, KAFKA-8069, KAFKA-14196.
Left out: producers (all records are there from the start), several partitions, polls of more than one record, commits
that are not yet replicated (an append is durable immediately), offsets of topics without subscribers, transactional
commits, KIP-848's member epochs.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import NONE, Bool, Spec, action
from logproof.specs.offsets.small import ablations, properties, state
from logproof.specs.offsets.small.state import BROKER, EPOCH, MAX_TIME, MEMBER, OWNER, RETENTION, State

# ----------------------------------------------------------------------------------------------------- the coordinators


@action(broker=BROKER)
def elect_coordinator(s: State, broker: int) -> bool:
    """Another broker becomes coordinator in a new epoch. Each broker may learn of this at any later time."""
    if s.coordinator_epoch >= state.MAX_COORDINATOR_EPOCH or s.elections[s.coordinator_epoch].coordinator == broker:
        return False
    s.coordinator_epoch = s.coordinator_epoch + 1
    s.elections[s.coordinator_epoch].coordinator = broker
    return True


@action(epoch=EPOCH)
def load(s: State, epoch: int) -> bool:
    """The coordinator of an epoch loads the log, and discards the state that it had from an earlier epoch."""
    if epoch > s.coordinator_epoch:
        return False
    broker = s.elections[epoch].coordinator
    if epoch <= s.brokers[broker].epoch:
        return False
    if not (ablations.LOAD_KEEPS_STALE_CACHE and state.presumes_to_coordinate(s, broker)):
        s.brokers[broker].group = s.log
        s.brokers[broker].rebalancing = False
    if ablations.EMPTY_SINCE_LOST_ON_LOAD:
        s.brokers[broker].group.empty_since = s.log.commit_time
    s.brokers[broker].epoch = epoch
    return True


@action(broker=BROKER, epoch=EPOCH)
def unload(s: State, broker: int, epoch: int) -> bool:
    """A broker learns that another one is the coordinator. It ignores news of an epoch that is older than its own."""
    if epoch > s.coordinator_epoch or s.elections[epoch].coordinator == broker:
        return False
    if epoch <= s.brokers[broker].epoch and not (ablations.LATE_UNLOAD and state.presumes_to_coordinate(s, broker)):
        return False
    state.clear(s, broker)
    s.brokers[broker].epoch = max(epoch, s.brokers[broker].epoch)
    return True


@action()
def prepare_rebalance(s: State) -> bool:
    """A member joins, leaves or is presumed dead, and the coordinator waits for all members to join.

    Only the coordinator's memory has this state, not the log.
    """
    coordinator = state.acting_coordinator(s)
    if coordinator == NONE or s.brokers[coordinator].rebalancing:
        return False
    s.brokers[coordinator].rebalancing = True
    return True


def write_group(s: State, coordinator: int, owner: int) -> None:
    """Append the next generation to the log, with the partition's owner or the time since when the group is empty."""
    s.log.generation = s.brokers[coordinator].group.generation + 1
    s.log.owner = owner
    s.log.empty_since = s.now if owner == NONE else NONE
    s.brokers[coordinator].group.generation = s.log.generation
    s.brokers[coordinator].group.owner = s.log.owner
    s.brokers[coordinator].group.empty_since = s.log.empty_since
    s.brokers[coordinator].rebalancing = False


@action(owner=MEMBER)
def complete_rebalance(s: State, owner: int) -> bool:
    """The next generation begins. If the former owner has not taken part in the rebalance, it is fenced."""
    coordinator = state.acting_coordinator(s)
    if coordinator == NONE or not s.brokers[coordinator].rebalancing:
        return False
    if s.brokers[coordinator].group.generation >= state.MAX_GENERATION:
        return False
    write_group(s, coordinator, owner)
    return True


@action()
def group_becomes_empty(s: State) -> bool:
    """The rebalance ends without any member."""
    coordinator = state.acting_coordinator(s)
    if coordinator == NONE or not s.brokers[coordinator].rebalancing:
        return False
    if s.brokers[coordinator].group.generation >= state.MAX_GENERATION:
        return False
    write_group(s, coordinator, NONE)
    return True


@action(member=MEMBER, response_lost=Bool())
def take_commit(s: State, member: int, response_lost: bool) -> bool:
    """A commit reaches the coordinator, which accepts it only from the owner in the current generation.

    It also accepts commits while it prepares a rebalance, because members commit before they give up their partitions.
    """
    coordinator = state.acting_coordinator(s)
    if coordinator == NONE or s.members[member].request == NONE:
        return False
    offset = s.members[member].request
    group = s.brokers[coordinator].group
    known = group.owner == member and group.generation == s.members[member].generation
    if known or ablations.UNFENCED_COMMIT:
        s.log.committed = offset
        s.log.commit_time = s.now
        s.brokers[coordinator].group.committed = offset
        s.brokers[coordinator].group.commit_time = s.now
    if response_lost:
        forget_request(s, member)
    else:
        answer(s, member, known or ablations.UNFENCED_COMMIT)
    return True


@action()
def expire_offset(s: State) -> bool:
    """The committed offset expires after the group has been empty for the retention time, unless it rebalances."""
    coordinator = state.acting_coordinator(s)
    if coordinator == NONE or s.brokers[coordinator].group.committed == NONE:
        return False
    group = s.brokers[coordinator].group
    since = group.commit_time if ablations.EXPIRY_BY_COMMIT_TIME and group.owner == NONE else group.empty_since
    if s.brokers[coordinator].rebalancing:
        if not ablations.EXPIRY_WHILE_REBALANCING:
            return False
        since = group.commit_time
    if since == NONE or s.now - since < RETENTION:
        return False
    s.log.committed = NONE
    s.brokers[coordinator].group.committed = NONE
    return True


@action()
def tick(s: State) -> bool:
    """Time passes."""
    if s.now >= MAX_TIME:
        return False
    s.now = s.now + 1
    return True


# ---------------------------------------------------------------------------------------------------------- the members


def forget_request(s: State, member: int) -> None:
    """A member gets no response to its commit, and may commit again. A member that was revoking remains the owner."""
    s.members[member].request = NONE
    if s.members[member].phase == state.REVOKING:
        s.members[member].phase = OWNER


def answer(s: State, member: int, accepted: bool) -> None:
    """A member learns whether its commit was accepted. If not, it is no longer a member."""
    if not accepted:
        s.members[member].phase = state.OUT
    elif s.members[member].phase == state.REVOKING:
        s.members[member].phase = state.REVOKED
    if accepted and s.at_most_once:
        s.members[member].acknowledged = s.members[member].request
    s.members[member].request = NONE


@action(member=MEMBER, broker=BROKER)
def start(s: State, member: int, broker: int) -> bool:
    """A member starts in a generation in which it owns the partition, and fetches the committed offset.

    The broker may be a former coordinator that does not know this yet. Its response is still correct: it knows the
    generation, so it knows all commits of earlier generations, and only this member can commit in the current one.
    """
    group = s.brokers[broker].group
    if not state.presumes_to_coordinate(s, broker) or s.brokers[broker].rebalancing or group.owner != member:
        return False
    if group.generation <= s.members[member].generation or s.members[member].request != NONE:
        return False
    position = group.committed
    if position == NONE:
        position = state.MAX_RECORDS if s.at_most_once else 0
    s.members[member].generation = group.generation
    s.members[member].phase = OWNER
    s.members[member].position = position
    s.members[member].acknowledged = position if s.at_most_once else 0
    return True


@action(member=MEMBER)
def process(s: State, member: int) -> bool:
    """The application processes the next record. At most once: only after the commit was acknowledged.

    A member does not process records while its last commit is in flight, because no commit would include them.
    """
    position = s.members[member].position
    phase = s.members[member].phase
    if phase != OWNER and not (ablations.PROCESSING_WHILE_REVOKING and phase == state.REVOKING):
        return False
    if position >= state.MAX_RECORDS or (s.at_most_once and position >= s.members[member].acknowledged):
        return False
    s.consumed[position].times = min(2, s.consumed[position].times + 1)  # 2 stands for more than once
    s.members[member].position = position + 1
    return True


@action(member=MEMBER)
def send_commit(s: State, member: int) -> bool:
    """A member commits. At least once: the records that it has processed.

    At most once: the record that it will process.
    """
    if s.members[member].phase != OWNER or s.members[member].request != NONE:
        return False
    position = s.members[member].position
    if s.at_most_once or ablations.COMMIT_OF_PREFETCHED_RECORDS:
        if position < s.members[member].acknowledged or position >= state.MAX_RECORDS:
            return False
        position = position + 1
    s.members[member].request = position
    return True


@action(member=MEMBER)
def lose_request(s: State, member: int) -> bool:
    """A commit is lost on its way to the coordinator."""
    if s.members[member].request == NONE:
        return False
    forget_request(s, member)
    return True


@action(member=MEMBER)
def send_last_commit(s: State, member: int) -> bool:
    """A member learns of the rebalance in time, and commits its position before it gives up the partition.

    At most once, there is nothing to commit: the member has committed every record before it processed it. Its position
    may even be lower than the committed offset, if a response was lost, and would set that offset back.
    """
    coordinator = state.acting_coordinator(s)
    if s.at_most_once or coordinator == NONE:
        return False
    if s.members[member].phase != OWNER or s.members[member].request != NONE:
        return False
    group = s.brokers[coordinator].group
    if not s.brokers[coordinator].rebalancing or group.generation != s.members[member].generation:
        return False
    s.members[member].request = s.members[member].position
    s.members[member].phase = state.REVOKING
    return True


SPEC = Spec(
    name="offsets",
    doc="Committed offsets of a consumer group: fenced commits, fail-over of the coordinator, expiry.",
    state=State,
    initial=state.initial,
    actions=(
        elect_coordinator,
        load,
        unload,
        prepare_rebalance,
        complete_rebalance,
        group_becomes_empty,
        take_commit,
        expire_offset,
        tick,
        start,
        process,
        send_commit,
        lose_request,
        send_last_commit,
    ),
    invariants=(
        properties.coordinator_serves_the_committed_offset,
        properties.nothing_is_skipped,
        properties.nothing_is_seen_twice,
        properties.handover_is_exact,
    ),
    step_properties=(
        properties.fenced_commits_change_nothing,
        properties.committed_offset_never_regresses,
        properties.offsets_expire_only_when_empty_and_old,
    ),
    reachable=(
        properties.commit_is_late,
        properties.coordinator_has_failed_over,
        properties.coordinator_is_stale,
        properties.partition_is_handed_over,
        properties.offset_has_expired,
        properties.record_is_repeated,
        properties.record_is_lost,
    ),
    columns="members",
)
LISTING = Listing()
