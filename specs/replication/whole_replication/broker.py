"""What every broker does, whether it leads or follows: it reads the metadata log, and restarts.

A restart has three steps. The broker asks for a registration, the controller registers it, and the broker opens its
log and takes up its role. `broker_restart` and `broker_restart_uncleanly` are the three in a row, since a broker that
waits for its registration behaves like a slow one.

Source: KIP-631, KIP-966; kafka.server.BrokerServer, BrokerLifecycleManager and ReplicaManager, and
org.apache.kafka.image.loader.MetadataLoader of Apache Kafka.
"""

from logproof.specs.catalogue.action_clauses import upholds, upholds_as
from logproof.specs.language import Bool, Expect, ablation, action, needs, step_of
from logproof.specs.replication.whole_replication import ablations, controller, state
from logproof.specs.replication.whole_replication.roles import ESSENTIAL
from logproof.specs.replication.whole_replication.state import OFFSET, REPLICA, State

ONE_LEADER = {"max_leader_epoch": 0, "max_reassignments": 0}
LEADS_BEFORE_REGISTRATION = ablation(
    "leads_before_registration",
    "Apache Kafka 4.4, BrokerServer.startup: a broker that has restarted takes up its role from the metadata log while "
    "the controller still counts on its last session.",
    Expect("log_matching", 10, ONE_LEADER | {"slow_restarts": 1, "max_records": 2, "max_fences": 0}),
    finding="unregistered-leader",
)

# ----------------------------------------------------------------------------------------------------- the metadata log


@upholds("REP-1", "REP-7", followers="REP-3", high_watermark="REP-2", entries="REP-4", log_end_offset="REP-4")
@step_of("broker")
@ESSENTIAL
@action(replica=REPLICA, partition_epoch=state.PARTITION_EPOCH)
def broker_read_metadata(s: State, replica: int, partition_epoch: int) -> bool:
    """A broker reads the metadata log up to some record, at any time, and sees only the last of the changes.

    In a new leader epoch, a leader records the offset where the epoch starts, and forgets the offsets of its followers:
    even if it led before, they may have followed another leader in between. Any new record settles the leader's pending
    request to the controller. A follower starts to fetch from its new leader, and truncates its log when the leader
    tells it to.
    """
    broker = s.replicas[replica]
    if not state.is_running(s, replica) or not broker.partition_epoch < partition_epoch <= s.controller.partition_epoch:
        return False
    led = state.leads(s, replica)
    leader_epoch = state.view(s, replica).leader_epoch
    broker.partition_epoch = partition_epoch
    broker.is_ahead_of_metadata = False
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


# ------------------------------------------------------------------------------------------------------------- restarts


@upholds("REP-1")
@step_of("broker")
@needs(state.SLOW_RESTARTS, state.MAX_LOSSY_RESTARTS + state.MAX_CLEAN_RESTARTS)
@action(replica=REPLICA, is_unclean=Bool())
def broker_request_registration(s: State, replica: int, is_unclean: bool) -> bool:
    """A broker has stopped and started again, at any time. The controller may still take it for the leader.

    After a failure of its machine, it finds no marker of a clean shutdown, and says so in its request. The records that
    it has lost stay in the spec's log until `broker_resume`, since the broker does not use its log before. It may
    stop and start once more while it waits.
    """
    restarts_max = state.MAX_LOSSY_RESTARTS if is_unclean else state.MAX_CLEAN_RESTARTS
    if state.SLOW_RESTARTS == 0 or restarts_max == 0 or s.registrations[replica].stage == state.ACCEPTED:
        return False
    s.registrations[replica].stage = state.REQUEST
    s.registrations[replica].is_unclean = is_unclean
    return True


@upholds("REP-1", followers="REP-3", high_watermark="REP-2", entries="REP-4", log_end_offset="REP-4")
@step_of("broker")
@needs(state.SLOW_RESTARTS, state.MAX_LOSSY_RESTARTS + state.MAX_CLEAN_RESTARTS, state.MAX_FENCES)
@action(replica=REPLICA, kept=OFFSET)
def broker_resume(s: State, replica: int, kept: int) -> bool:
    """A broker has its new broker epoch. Only now does it open what is left of its log, and read the metadata log.

    The controller has fenced its last session before, so the broker does not find itself as the leader.
    """
    registration = s.registrations[replica]
    log = s.replicas[replica]
    if registration.stage == state.NOTHING:
        return False
    if registration.stage != state.ACCEPTED and not LEADS_BEFORE_REGISTRATION:
        return False  # it could lead on in its old epoch, without records that its followers have
    if kept > log.log_end_offset or (kept < log.log_end_offset and not registration.is_unclean):
        return False
    if registration.is_unclean:
        state.truncate(log, kept)
    state.reset_broker(s, replica)
    registration.stage = state.NOTHING
    registration.is_unclean = False
    return True


@upholds_as(broker_resume)
@step_of("broker", "controller")
@needs(state.MAX_FENCES, state.MAX_CLEAN_RESTARTS)
@ESSENTIAL
@action(replica=REPLICA)
def broker_restart(s: State, replica: int) -> bool:
    """All steps of a clean restart: the broker flushed its log before, so the replica has lost nothing."""
    if not state.is_running(s, replica) or not controller.register_cleanly(s, replica):
        return False
    state.reset_broker(s, replica)
    return True


@upholds_as(broker_resume)
@step_of("broker", "controller")
@needs(state.MAX_FENCES, state.MAX_LOSSY_RESTARTS)
@ESSENTIAL
@action(replica=REPLICA, kept=OFFSET)
def broker_restart_uncleanly(s: State, replica: int, kept: int) -> bool:
    """All steps of an unclean restart: the log has lost some, all or none of the records that were not flushed."""
    if not state.is_running(s, replica) or kept > s.replicas[replica].log_end_offset:
        return False
    if not controller.register_uncleanly(s, replica):
        return False
    state.truncate(s.replicas[replica], kept)
    state.reset_broker(s, replica)
    return True
