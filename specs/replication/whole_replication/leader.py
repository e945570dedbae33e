"""What a leader does: it appends, raises its high watermark, asks for another ISR, and serves fetches.

A broker reads the metadata log late, so a former leader may go on as a zombie. A record counts as acknowledged, as with
acks=all, once the high watermark of its leader passes it. The properties then demand that it is never lost.

An action returns False if it can't happen in the state. `@upholds` names the guarantees that rest on it, such as REP-1.
A flag that `ablation` declares injects a known bug, and is normally False.

Source: KIP-966, KIP-903, KIP-595, KIP-497, KIP-320; kafka.cluster.Partition and kafka.server.ReplicaManager of Apache
Kafka; Vanlightly's published spec of KIP-966 in TLA+.
Left out: fetches of offsets from which retention or compaction has removed records (see the module `gaps`).
"""

from logproof.specs.catalogue.action_clauses import upholds, upholds_as
from logproof.specs.language import (
    NONE,
    Expect,
    SetOf,
    ablation,
    action,
    contains,
    count,
    insert,
    is_subset,
    needs,
    step_of,
)
from logproof.specs.replication.replica_log import append, epoch_before, first_offset_above_epoch
from logproof.specs.replication.whole_replication import ablations, broker, state
from logproof.specs.replication.whole_replication.roles import ESSENTIAL, OTHER_CHOICE
from logproof.specs.replication.whole_replication.state import LOG_SIZE, MAX_RECORDS, REPLICA, REPLICAS, State

OUTDATED_LEADER_COUNTS = ablation(
    "outdated_leader_counts",
    "The acknowledgements of a leader that an unclean election has deposed count too, although they may be lost.",
    Expect("leader_completeness", 8, {}),
)
ONE_LEADER = {"max_leader_epoch": 0, "max_lossy_restarts": 0, "max_reassignments": 0, "max_fences": 0}
KNOWN_METADATA_ENDS_REQUEST = ablation(
    "known_metadata_ends_request",
    "Apache Kafka 3.9 to 4.4, Partition.makeLeader: a leader reads an ISR change in the metadata log that it knows "
    "from a response. It then forgets the AlterPartition request that it has sent since, which is still valid.",
    Expect("leader_completeness", 13, ONE_LEADER | {"isr_responses": 1, "max_partition_epoch": 3}),
    finding="forgotten-expansion",
)

# -------------------------------------------------------------------------------------------------------------- records


def append_next_record(s: State, leader: int) -> bool:
    """Append a new record to the log of a broker that believes to be the leader, if the bounds allow one more."""
    log = s.replicas[leader]
    if not state.acts_as_leader(s, leader) or s.next_record_id >= MAX_RECORDS or log.log_end_offset >= LOG_SIZE:
        return False
    append(log, s.next_record_id, state.view(s, leader).leader_epoch)
    s.next_record_id = s.next_record_id + 1
    return True


@upholds("REP-6.commit", "LOG-3.epoch")
@step_of("broker")
@ESSENTIAL
@action(leader=REPLICA)
def leader_append(s: State, leader: int) -> bool:
    """A leader appends a record with acks=all. Zombies do so too; only replication stops them.

    While the ISR that it knows is below min.insync.replicas, it refuses the record (NOT_ENOUGH_REPLICAS).
    """
    return count(state.view(s, leader).isr) >= state.MIN_INSYNC_REPLICAS and append_next_record(s, leader)


@upholds("LOG-3.epoch")
@step_of("broker")
@needs(state.ACKS_1)
@ESSENTIAL
@action(leader=REPLICA)
def leader_append_with_acks_1(s: State, leader: int) -> bool:
    """A leader appends a record whose producer does not wait for the ISR, so the size of the ISR does not matter."""
    return state.ACKS_1 == 1 and append_next_record(s, leader)


@upholds("REP-3", "REP-1", "REP-2.forward", "REP-2.safe", "REP-6.commit", "LOG-1.final", "LOG-2.total")
@step_of("broker")
@ESSENTIAL
@action(leader=REPLICA)
def leader_advance_high_watermark(s: State, leader: int) -> bool:
    """The high watermark passes a record that every member of the maximal ISR has fetched, and acknowledges it.

    The maximal ISR counts, because the leader can't know whether the controller has accepted its request. The high
    watermark does not advance while the ISR is below min.insync.replicas: in that time the controller may elect members
    of the ELR, which the leader does not know.

    If an unclean election has deposed the leader, the record may be lost, and so does not count as acknowledged:
      1. Leader 0 is the only member of the ISR, and loses its connection to the controller.
      2. The controller fences broker 0, and elects broker 1 uncleanly.
      3. Broker 0 has not heard of that, and acknowledges a record that broker 1 will never get.
    """
    replica = s.replicas[leader]
    offset = replica.high_watermark
    if not state.acts_as_leader(s, leader) or offset >= replica.log_end_offset:
        return False
    if count(state.view(s, leader).isr) < state.MIN_INSYNC_REPLICAS and not ablations.HIGH_WATERMARK_BELOW_MIN_ISR:
        return False  # the ISR is too small to commit anything
    for r in range(REPLICAS):
        if r != leader and contains(state.maximal_isr(s, leader), r) and replica.followers[r].log_end_offset <= offset:
            return False
    replica.high_watermark = offset + 1
    if state.view(s, leader).leader_epoch >= s.unclean_epoch or OUTDATED_LEADER_COUNTS:
        s.acknowledged[offset] = replica.entries[offset].id
    return True


# -------------------------------------------------------------------------------------------------------------- the ISR


def request_isr_without(s: State, leader: int, followers: int) -> bool:
    """Ask to remove some followers."""
    isr = state.view(s, leader).isr
    if not state.acts_as_leader(s, leader) or state.awaits_controller(s, leader):
        return False
    if contains(followers, leader) or not is_subset(followers, isr):
        return False
    state.request_isr(s, leader, isr & ~followers, 0)  # no new member, so no broker epoch
    return True


@upholds("REP-3")
@step_of("broker")
@ESSENTIAL
@action(leader=REPLICA, follower=REPLICA)
def leader_request_isr_shrink(s: State, leader: int, follower: int) -> bool:
    """The leader asks to remove a follower that has not caught up for replica.lag.time.max.ms. This can be any time."""
    log = s.replicas[leader]
    if log.followers[follower].log_end_offset == log.log_end_offset:
        return False
    return request_isr_without(s, leader, insert(0, follower))


@upholds("REP-3")
@step_of("broker")
@needs(REPLICAS - 2)
@OTHER_CHOICE
@action(leader=REPLICA, followers=SetOf(REPLICA))
def leader_request_any_smaller_isr(s: State, leader: int, followers: int) -> bool:
    """The leader asks to remove several followers at once, as Apache Kafka does.

    With the bound `rare_choices`, it may also remove a single follower that is not behind. That is needless, but safe.
    """
    is_chosen = count(followers) > 1 or (state.RARE_CHOICES == 1 and followers != 0)
    return is_chosen and request_isr_without(s, leader, followers)


@upholds("REP-3")
@step_of("broker")
@ESSENTIAL
@action(leader=REPLICA, follower=REPLICA)
def leader_request_isr_expand(s: State, leader: int, follower: int) -> bool:
    """The leader asks to add a follower that has fetched up to its high watermark and up to the start of its epoch.

    A new leader's high watermark may lag, so a follower that has reached only that offset may lack committed records.
    The request includes the broker epoch with which the follower has fetched.
    """
    if (
        not state.acts_as_leader(s, leader)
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
@step_of("broker")
@needs(state.MAX_FENCES)
@ESSENTIAL
@action(leader=REPLICA)
def leader_give_up_isr_change(s: State, leader: int) -> bool:
    """The leader learns that the controller has refused its request, and returns to the ISR that it has read."""
    if s.requests[leader].stage != state.REFUSED:
        return False
    state.drop_request(s.requests[leader])
    return True


@upholds_as(broker.broker_read_metadata)
@step_of("broker")
@needs(state.ISR_RESPONSES)
@action(leader=REPLICA)
def leader_take_isr_change(s: State, leader: int) -> bool:
    """The response to an accepted request has the new state of the partition, and may overtake the metadata log.

    The leader adopts that state, unless it is of another leader epoch. It may then send its next request.
    """
    request = s.requests[leader]
    if state.ISR_RESPONSES == 0 or request.stage != state.ACCEPTED or not state.awaits_controller(s, leader):
        return False
    new_epoch = request.partition_epoch + 1
    if new_epoch > s.controller.partition_epoch:
        return False
    if s.metadata[new_epoch].leader_epoch != state.view(s, leader).leader_epoch:
        return False
    if not broker.broker_read_metadata(s, leader, new_epoch):
        return False
    s.replicas[leader].is_ahead_of_metadata = True
    return True


@upholds("REP-3")
@step_of("broker")
@needs(state.ISR_RESPONSES)
@action(leader=REPLICA)
def leader_read_known_metadata(s: State, leader: int) -> bool:
    """A leader that has taken an ISR change from a response reads the same change in the log, and skips it.

    The leader must keep the request that it has sent since. Otherwise it would commit records without a follower that
    the controller is about to add to the ISR.
    """
    if not state.is_running(s, leader) or not s.replicas[leader].is_ahead_of_metadata:
        return False
    s.replicas[leader].is_ahead_of_metadata = False
    if KNOWN_METADATA_ENDS_REQUEST and state.awaits_controller(s, leader):
        s.requests[leader].is_forgotten = True
    return True


# -------------------------------------------------------------------------------------------------------------- fetches


@upholds("REP-4", "REP-5.leader")
@step_of("broker")
@ESSENTIAL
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
    return state.acts_as_leader(s, leader) and not is_fenced


def respond(fetch: state.Fetch, log: state.Replica) -> None:
    """Respond to a fetch with the leader's high watermark and as many records as fit."""
    fetch.stage = state.RESPONSE
    fetch.end_offset = log.high_watermark
    fetch.entry_count = max(min(state.FETCH_SIZE, log.log_end_offset - fetch.offset), 0)
    for k in range(fetch.entry_count):
        fetch.entries[k].id = log.entries[fetch.offset + k].id
        fetch.entries[k].epoch = log.entries[fetch.offset + k].epoch


@upholds("REP-4", "REP-5.leader")
@step_of("broker")
@needs(state.PARKED_FETCHES)
@ESSENTIAL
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
@step_of("broker")
@needs(state.FETCH_SIZE - 1)
@OTHER_CHOICE
@action(leader=REPLICA, follower=REPLICA, sent=state.OFFSET)
def leader_answer_with_fewer_records(s: State, leader: int, follower: int, sent: int) -> bool:
    """A leader responds to a fetch, at once or after holding it back, with only the first of the records that fit.

    It sends at least one record, so that the follower makes progress.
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
