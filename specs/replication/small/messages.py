"""ISR replication of one partition between brokers and a KRaft controller, message by message (KIP-966).

Fetch requests and responses carry leader epochs, broker epochs and diverging epochs. Followers learn the high watermark
late. AlterPartition requests carry the leader epoch, the partition epoch and the broker epoch. The controller keeps the
ISR and the eligible leader replicas (ELR), fences brokers and elects leaders. Brokers read the metadata log late, so a
former leader may continue as a zombie. They may read several records of it at once, so a broker that is elected again
may not notice that another one has led in between. Brokers restart, and an unclean restart loses any part of the end of
a log. Producers use acks=all: a record is acknowledged once the high watermark of its leader passes it.

The guarantee: no replica that lacks an acknowledged record can be elected, however many restarts lose records. And if
fewer than min.insync.replicas restarts lose records, no acknowledged record is lost.

Source: KIP-966, KIP-903, KIP-841, KIP-595, KIP-497, KIP-279; kafka.cluster.Partition, kafka.server.ReplicaManager,
kafka.server.AbstractFetcherThread and org.apache.kafka.image.loader.MetadataLoader of Apache Kafka; Vanlightly's
published spec of KIP-966 in TLA+.
Left out: acks other than all; retention and compaction (see `gaps`); and what
`specs.replication.whole_replication.state` and `specs.replication.whole_replication.controller` leave out.
"""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, Refinement, Spec, action, contains, count, insert, remove
from logproof.specs.log import log_order
from logproof.specs.replication.replica_log import append, epoch_before, first_offset_above_epoch, last_epoch
from logproof.specs.replication.whole_replication import ablations, controller, properties, state
from logproof.specs.replication.whole_replication.state import LOG_SIZE, MAX_RECORDS, REPLICA, REPLICAS, State
from logproof.specs.replication.whole_replication.view import logs_view

# --------------------------------------------------------------------------------------------------------- every broker


@upholds("REP-1", "REP-7", followers="REP-3", high_watermark="REP-2", entries="REP-4", log_end_offset="REP-4")
@action(replica=REPLICA, partition_epoch=state.PARTITION_EPOCH)
def broker_read_metadata(s: State, replica: int, partition_epoch: int) -> bool:
    """A broker reads the metadata log up to some record, at any time, and sees only the last of the changes.

    In a new leader epoch, a leader records the offset where the epoch starts, and forgets the offsets of its followers:
    even if it led before, they may have followed another leader in between. Any new record settles the leader's pending
    request to the controller. A follower starts to fetch from its new leader, and truncates its log when the leader
    tells it to.
    """
    broker = s.replicas[replica]
    if not broker.partition_epoch < partition_epoch <= s.controller.partition_epoch:
        return False
    led = state.leads(s, replica)
    leader_epoch = state.view(s, replica).leader_epoch
    broker.partition_epoch = partition_epoch
    if leader_epoch != state.view(s, replica).leader_epoch:
        broker.epoch_start_offset = broker.log_end_offset if state.leads(s, replica) else 0
        is_next_epoch = state.view(s, replica).leader_epoch == leader_epoch + 1
        keeps_followers = ablations.FOLLOWER_STATE_KEPT_BY_RETURNING_LEADER or (
            ablations.FOLLOWER_STATE_KEPT_ON_READD and is_next_epoch
        )
        if not (keeps_followers and led and state.leads(s, replica)):
            state.forget_followers(s, replica)
        if ablations.TRUNCATE_TO_OWN_HIGH_WATERMARK and state.follows(s, replica):
            state.truncate(broker, broker.high_watermark)
    state.drop_answered_request(s, replica)
    state.drop_read_metadata(s)
    return True


# ----------------------------------------------------------------------------------------------------------- the leader


def append_next_record(s: State, leader: int) -> bool:
    """Append a new record to the log of a broker that believes to be the leader, if the bounds allow one more."""
    log = s.replicas[leader]
    if not state.leads(s, leader) or s.next_record_id >= MAX_RECORDS or log.log_end_offset >= LOG_SIZE:
        return False
    append(log, s.next_record_id, state.view(s, leader).leader_epoch)
    s.next_record_id = s.next_record_id + 1
    return True


@upholds("REP-6.commit", "LOG-3.epoch")
@action(leader=REPLICA)
def leader_append(s: State, leader: int) -> bool:
    """A leader appends a record with acks=all. Zombies do so too; only replication stops them.

    While the ISR that it knows is below min.insync.replicas, it refuses the record (NOT_ENOUGH_REPLICAS).
    """
    return count(state.view(s, leader).isr) >= state.MIN_INSYNC_REPLICAS and append_next_record(s, leader)


@upholds("LOG-3.epoch")
@action(leader=REPLICA)
def leader_append_with_acks_1(s: State, leader: int) -> bool:
    """A leader appends a record whose producer does not wait for the ISR, so the size of the ISR does not matter."""
    return state.ACKS_1 == 1 and append_next_record(s, leader)


@upholds("REP-3", "REP-1", "REP-2.forward", "REP-2.safe", "REP-6.commit", "LOG-1.final", "LOG-2.total")
@action(leader=REPLICA)
def leader_advance_high_watermark(s: State, leader: int) -> bool:
    """The high watermark passes a record that every member of the maximal ISR has fetched, and acknowledges it.

    The maximal ISR counts, because the leader can't know whether the controller has accepted its request. The high
    watermark does not advance while the ISR is below min.insync.replicas: in that time the controller may elect members
    of the ELR, which the leader does not know.
    """
    replica = s.replicas[leader]
    offset = replica.high_watermark
    if not state.leads(s, leader) or offset >= replica.log_end_offset:
        return False
    if count(state.view(s, leader).isr) < state.MIN_INSYNC_REPLICAS and not ablations.HIGH_WATERMARK_BELOW_MIN_ISR:
        return False  # the ISR is too small to commit anything
    for r in range(REPLICAS):
        if r != leader and contains(state.maximal_isr(s, leader), r) and replica.followers[r].log_end_offset <= offset:
            return False
    replica.high_watermark = offset + 1
    s.acknowledged[offset] = replica.entries[offset].id
    return True


@upholds("REP-3")
@action(leader=REPLICA, follower=REPLICA)
def leader_request_isr_shrink(s: State, leader: int, follower: int) -> bool:
    """The leader asks to remove a follower that has not caught up for replica.lag.time.max.ms. This can be any time."""
    if leader == follower or not state.leads(s, leader) or state.awaits_controller(s, leader):
        return False
    if not contains(state.view(s, leader).isr, follower):
        return False
    if s.replicas[leader].followers[follower].log_end_offset == s.replicas[leader].log_end_offset:
        return False
    state.request_isr(s, leader, remove(state.view(s, leader).isr, follower), 0)  # no new member, so no broker epoch
    return True


@upholds("REP-3")
@action(leader=REPLICA, follower=REPLICA)
def leader_request_isr_expand(s: State, leader: int, follower: int) -> bool:
    """The leader asks to add a follower that has fetched up to its high watermark and up to the start of its epoch.

    The high watermark of a new leader may be lower than that of an earlier one, but the start of its own epoch is not.
    The request includes the broker epoch with which the follower has fetched.
    """
    if (
        not state.leads(s, leader)
        or state.awaits_controller(s, leader)
        or contains(state.view(s, leader).isr, follower)
    ):
        return False
    known = s.replicas[leader].followers[follower]
    start = 0 if ablations.ISR_JOIN_AT_LAGGING_HIGH_WATERMARK else s.replicas[leader].epoch_start_offset
    if known.log_end_offset < max(s.replicas[leader].high_watermark, start):
        return False
    state.request_isr(s, leader, insert(state.view(s, leader).isr, follower), known.broker_epoch)
    return True


@upholds("REP-1")
@action(leader=REPLICA)
def leader_give_up_isr_change(s: State, leader: int) -> bool:
    """The leader learns that the controller has refused its request, and returns to the ISR that it has read."""
    if s.requests[leader].stage != state.REFUSED:
        return False
    state.drop_request(s.requests[leader])
    return True


@upholds("REP-4", "REP-5.leader")
@action(leader=REPLICA, follower=REPLICA)
def leader_handle_fetch(s: State, leader: int, follower: int) -> bool:
    """A leader responds to a fetch of its own leader epoch. It refuses any other, which then counts as lost.

    If the leader's log does not have the follower's last record, the response says where the epoch of that record ends
    in the leader's log, and the fetch does not count. Otherwise the follower has all records before its offset, and
    gets the next ones. If there are none, the leader may hold the fetch back (see `leader_answer_parked_fetch`).
    """
    fetch = s.fetches[follower]
    if fetch.stage != state.REQUEST:
        return False
    if not leads_in(s, leader, fetch.leader_epoch):
        return False  # REP-5.leader: the broker does not lead in the epoch of the fetch
    log = s.replicas[leader]
    if diverges(fetch, log):
        end = end_of_fetched_epoch(fetch, log)
        fetch.stage = state.DIVERGING
        fetch.epoch = epoch_before(log, end)
        fetch.end_offset = end
        if ablations.DIVERGING_FETCH_COUNTS:
            log.followers[follower].log_end_offset = fetch.offset
        return True
    count_fetch(fetch, log.followers[follower])
    if state.PARKED_FETCHES == 1 and fetch.offset == log.log_end_offset:
        fetch.stage = state.PARKED
    else:
        respond(fetch, log)
    return True


def end_of_fetched_epoch(fetch: state.Fetch, log: state.Replica) -> int:
    """Where the epoch of the follower's last record ends in the leader's log."""
    return log.log_end_offset if fetch.epoch == NONE else first_offset_above_epoch(log, fetch.epoch)


def diverges(fetch: state.Fetch, log: state.Replica) -> bool:
    """Whether the leader's log lacks the follower's last record."""
    end = end_of_fetched_epoch(fetch, log)
    return end < fetch.offset or epoch_before(log, end) < fetch.epoch


def count_fetch(fetch: state.Fetch, known: state.Follower) -> None:
    """Note that a follower has all records before the offset of its fetch."""
    known.log_end_offset = fetch.offset
    known.broker_epoch = fetch.broker_epoch
    fetch.epoch = NONE


def leads_in(s: State, leader: int, leader_epoch: int) -> bool:
    """Whether a broker believes that it is the leader in an epoch."""
    is_fenced = not ablations.UNFENCED_FETCH and state.view(s, leader).leader_epoch != leader_epoch
    return state.leads(s, leader) and not is_fenced


def respond(fetch: state.Fetch, log: state.Replica) -> None:
    """Respond to a fetch with the leader's high watermark and as many records as fit."""
    fetch.stage = state.RESPONSE
    fetch.end_offset = log.high_watermark
    fetch.entry_count = max(min(state.FETCH_SIZE, log.log_end_offset - fetch.offset), 0)
    for k in range(fetch.entry_count):
        fetch.entries[k].id = log.entries[fetch.offset + k].id
        fetch.entries[k].epoch = log.entries[fetch.offset + k].epoch


@upholds("REP-4", "REP-5.leader")
@action(leader=REPLICA, follower=REPLICA)
def leader_answer_parked_fetch(s: State, leader: int, follower: int) -> bool:
    """A leader responds to a fetch that it has held back: there are new records or a new high watermark, or time is up.

    It responds only if it still leads in the epoch of the fetch. Otherwise the fetch counts as lost.
    """
    fetch = s.fetches[follower]
    if fetch.stage != state.PARKED:
        return False
    if not leads_in(s, leader, fetch.leader_epoch):
        return False  # REP-5.leader: the broker does not lead in the epoch of the fetch
    respond(fetch, s.replicas[leader])
    return True


@upholds("REP-4")
@action(leader=REPLICA, follower=REPLICA, sent=state.OFFSET)
def leader_answer_with_fewer_records(s: State, leader: int, follower: int, sent: int) -> bool:
    """A leader responds to a fetch, at once or after holding it back, with only the first of the records that fit.

    It sends at least one record, so that the follower makes progress. Only `whole_protocol` has this action.
    """
    fetch = s.fetches[follower]
    if fetch.stage == state.PARKED:
        has_responded = leader_answer_parked_fetch(s, leader, follower)
    else:
        has_responded = leader_handle_fetch(s, leader, follower)
    if not has_responded or fetch.stage != state.RESPONSE or not 0 < sent < fetch.entry_count:
        return False
    for k in range(sent, fetch.entry_count):
        fetch.entries[k].id = 0
        fetch.entries[k].epoch = 0
    fetch.entry_count = sent
    return True


# -------------------------------------------------------------------------------------------------------- the followers


@upholds("REP-4")
@action(follower=REPLICA)
def follower_fetch(s: State, follower: int) -> bool:
    """A follower asks for the record at its log end offset, and sends the epoch of its last record.

    The request has the leader epoch, so that a zombie does not respond, and the broker epoch, so that the leader does
    not count a fetch from before a restart. Fenced followers fetch too.
    """
    fetch = s.fetches[follower]
    if fetch.stage != state.NOTHING or not state.follows(s, follower):
        return False
    log = s.replicas[follower]
    fetch.stage = state.REQUEST
    fetch.leader_epoch = state.view(s, follower).leader_epoch
    fetch.broker_epoch = log.broker_epoch
    fetch.offset = log.log_end_offset
    fetch.epoch = last_epoch(log)
    return True


@upholds("REP-1")
@action(follower=REPLICA)
def fetch_is_lost(s: State, follower: int) -> bool:
    """The connection breaks, the leader refuses the fetch, or the follower ignores the response."""
    if s.fetches[follower].stage == state.NOTHING:
        return False
    state.drop_fetch(s.fetches[follower])
    return True


def is_answer_now(s: State, follower: int) -> bool:
    """Whether the pending response belongs to the fetch that the follower would send now."""
    fetch = s.fetches[follower]
    return (
        fetch.leader_epoch == state.view(s, follower).leader_epoch
        and fetch.offset == s.replicas[follower].log_end_offset
    )


def adopted_high_watermark(fetch: state.Fetch, log: state.Replica) -> int:
    """The leader's high watermark, or the nearest offset of the follower's log. That of a new leader may be low."""
    return max(min(fetch.end_offset, log.log_end_offset), log.log_start_offset)


def truncation_offset(fetch: state.Fetch, log: state.Replica) -> int:
    """Where a follower cuts its log after a response which says that the logs diverge."""
    end = first_offset_above_epoch(log, fetch.epoch)
    return min(end, fetch.end_offset) if epoch_before(log, end) == fetch.epoch else end


@upholds("REP-4", "LOG-3.epoch", "LOG-3.agree", high_watermark="REP-2")
@action(follower=REPLICA)
def follower_take_response(s: State, follower: int) -> bool:
    """A follower appends the records and adopts the leader's high watermark, or it truncates its diverging log.

    The response names an epoch and its end offset in the leader's log. The follower truncates to the lower of this
    offset and the end of the epoch in its own log. If it has no record of this epoch, it truncates to where later
    epochs begin. Then it fetches again, and may have to truncate again: this is KIP-279's lookup, with one round per
    fetch.
    """
    fetch = s.fetches[follower]
    if not state.RESPONSE <= fetch.stage <= state.DIVERGING or not state.follows(s, follower):
        return False
    if not ablations.STALE_FETCH_RESPONSE and not is_answer_now(s, follower):
        return False
    log = s.replicas[follower]
    if fetch.stage == state.DIVERGING:
        state.truncate(log, truncation_offset(fetch, log))
    else:
        first = log.log_end_offset
        log.log_end_offset = min(first + fetch.entry_count, LOG_SIZE)
        for offset in range(first, log.log_end_offset):
            log.entries[offset].id = fetch.entries[offset - first].id
            log.entries[offset].epoch = fetch.entries[offset - first].epoch
        log.high_watermark = adopted_high_watermark(fetch, log)
    state.drop_fetch(fetch)
    return True


SPEC = Spec(
    name="replication_messages",
    doc="ISR replication of one partition by messages, with eligible leader replicas and lossy restarts, KIP-966.",
    state=State,
    initial=state.initial,
    actions=(
        controller.controller_elect_leader,
        controller.controller_fence,
        controller.controller_unfence,
        controller.controller_readd_replica,
        controller.controller_alter_partition,
        broker_read_metadata,
        controller.broker_restart,
        controller.broker_restart_uncleanly,
        leader_append,
        leader_append_with_acks_1,
        leader_advance_high_watermark,
        leader_request_isr_shrink,
        leader_request_isr_expand,
        leader_give_up_isr_change,
        leader_handle_fetch,
        leader_answer_parked_fetch,
        follower_fetch,
        follower_take_response,
        fetch_is_lost,
    ),
    invariants=(
        properties.leader_completeness,
        properties.no_acknowledged_record_lost,
        properties.exposed_records_are_acknowledged,
        properties.logs_agree_below_high_watermark,
        properties.log_matching,
        properties.epochs_never_decrease,
        properties.follower_prefix,
        properties.replication_quorum_covers_election_quorum,
        properties.isr_and_elr_are_valid,
        properties.isr_is_unfenced,
        properties.leader_is_in_isr,
        properties.one_leader_per_epoch,
    ),
    step_properties=(properties.high_watermark_never_regresses, properties.acknowledged_records_are_final),
    reachable=(
        properties.record_is_acknowledged,
        properties.zombie_leader,
        properties.log_diverges,
        properties.isr_is_empty,
        properties.replica_is_in_elr,
        properties.isr_change_is_refused,
    ),
    refines=(Refinement(log_order.SPEC, properties.committed_log, {"log_size": LOG_SIZE, "max_records": MAX_RECORDS}),),
    vacuous_if_zero=(
        (controller.controller_fence, state.MAX_FENCES),
        (controller.controller_unfence, state.MAX_FENCES),
        (controller.broker_restart, state.MAX_FENCES),
        (controller.broker_restart, state.MAX_CLEAN_RESTARTS),
        (controller.broker_restart_uncleanly, state.MAX_FENCES),
        (controller.broker_restart_uncleanly, state.MAX_LOSSY_RESTARTS),
        (controller.controller_readd_replica, state.MAX_REASSIGNMENTS),
        (leader_give_up_isr_change, state.MAX_FENCES),
        (leader_append_with_acks_1, state.ACKS_1),
        (leader_answer_parked_fetch, state.PARKED_FETCHES),
        (properties.isr_is_empty, state.MAX_FENCES),
        (properties.replica_is_in_elr, state.MAX_FENCES),
        (properties.isr_change_is_refused, state.MAX_FENCES),
    ),
    columns="replicas",
    view=logs_view,
)
