"""ISR replication of one partition, with leader epochs (KIP-101, KIP-279, KIP-320).

The model has the log of each replica, record by record; what each replica believes (leader, leader epoch, ISR, high
watermark); the controller's view, which is the true one (the quorum); and all LeaderAndIsr requests that were ever
sent. Requests may arrive late, repeatedly, in any order or never. A failure is modelled as a removal from the ISR. The
removed replica may continue as a zombie.

The four rules of fencing with leader epochs, which KIP-320 completed:
1. A follower that enters a new leader epoch first looks up where its log and the leader's part, and truncates there. It
   fetches only after that, and only from a leader in the same epoch (`become_follower`, `follower_fetch`).
2. That lookup is fenced too: only a leader in the follower's new epoch may respond to it, since a leader in an older
   epoch may still truncate its own log (`become_follower`).
3. The leader advances its high watermark past a record only when every member of its ISR has the record and is in the
   leader's epoch (`leader_advance_high_watermark`).
4. A follower joins the ISR only when the leader's high watermark has reached the leader's own epoch and the follower
   has reached that high watermark. Removing a member from the ISR is always safe (`leader_expand_isr`).

Source: Gustafson's published specs in TLA+ (KafkaReplication, Kip101, Kip279, Kip320FirstTry, Kip320); KIP-101,
KIP-279, KIP-320; kafka.cluster.Partition and kafka.server.ReplicaFetcherThread of Apache Kafka.
Left out: fetch messages (a follower reads its leader's state atomically; see `specs.replication.whole_replication`),
crashes and lost disks, min.insync.replicas, unclean election, log start offsets, reassignment. When the leader changes
the ISR, the quorum has the change at once (see `specs.replication.small.alter_partition` for the asynchronous
protocol).
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import NONE, Expect, Spec, Variant, action, contains, insert, remove
from logproof.specs.replication.replica_log import append
from logproof.specs.replication.small.isr import ablations, properties, state
from logproof.specs.replication.small.isr import kip_320_first_design as first_design
from logproof.specs.replication.small.isr.state import (
    EPOCH,
    LOG_SIZE,
    MAX_LEADER_EPOCH,
    MAX_RECORDS,
    REPLICA,
    REPLICAS,
    State,
)
from logproof.specs.replication.small.isr.truncation import truncation_offset
from logproof.specs.replication.small.isr.view import logs_view

# ------------------------------------------------------------------------------------------------------- the controller


def send_leader_and_isr(s: State, leader: int, isr: int) -> None:
    """Store a leader and an ISR in the quorum under the next leader epoch, and send them in a request."""
    epoch = s.next_leader_epoch
    s.requests[epoch].leader = leader
    s.requests[epoch].isr = isr
    s.quorum.leader_epoch = epoch
    s.quorum.leader = leader
    s.quorum.isr = isr
    s.next_leader_epoch = epoch + 1


@upholds("REP-7")
@action(leader=REPLICA)
def controller_elect_leader(s: State, leader: int) -> bool:
    """The controller elects another member of its ISR, after a failure or to balance the leaders."""
    if s.next_leader_epoch > MAX_LEADER_EPOCH or s.quorum.leader == leader or not contains(s.quorum.isr, leader):
        return False
    send_leader_and_isr(s, leader, s.quorum.isr)
    return True


@upholds("REP-1")
@action(replica=REPLICA)
def controller_shrink_isr(s: State, replica: int) -> bool:
    """A broker fails or is shut down, and the controller removes it from the ISR.

    If it is the leader and the last member of the ISR, it stays in the ISR, and the partition has no leader. Without a
    leader, even the last member is removed, as in the published spec, and the ISR is then empty.
    """
    if s.next_leader_epoch > MAX_LEADER_EPOCH:
        return False
    rest = remove(s.quorum.isr, replica)
    if s.quorum.leader == replica:
        send_leader_and_isr(s, NONE, s.quorum.isr if rest == 0 else rest)
        return True
    if not contains(s.quorum.isr, replica):
        return False
    send_leader_and_isr(s, s.quorum.leader, rest)
    return True


# ----------------------------------------------------------------------------------------------------------- the leader


@upholds("REP-7")
@action(epoch=EPOCH)
def become_leader(s: State, epoch: int) -> bool:
    """A replica learns that it is the leader. It keeps its high watermark, which is usually lower than the true one."""
    if epoch >= s.next_leader_epoch or s.requests[epoch].leader == NONE:
        return False
    leader = s.requests[epoch].leader
    if epoch <= s.replicas[leader].leader_epoch:
        return False
    state.apply_leader_and_isr(s, leader, epoch)
    return True


@upholds("LOG-3.epoch")
@action(leader=REPLICA)
def leader_append(s: State, leader: int) -> bool:
    """A replica that believes it is the leader appends a record. Zombies do so too; only replication stops them."""
    log = s.replicas[leader]
    if not state.presumes_leadership(s, leader) or s.next_record_id >= MAX_RECORDS or log.log_end_offset >= LOG_SIZE:
        return False
    append(log, s.next_record_id, log.leader_epoch)
    s.next_record_id = s.next_record_id + 1
    return True


@upholds("REP-3")
@action(leader=REPLICA)
def leader_advance_high_watermark(s: State, leader: int) -> bool:
    """The high watermark advances by one if every ISR member has the record and is in the leader's epoch."""
    high_watermark = s.replicas[leader].high_watermark
    if not state.presumes_leadership(s, leader) or high_watermark >= s.replicas[leader].log_end_offset:
        return False
    for r in range(REPLICAS):
        if contains(s.replicas[leader].isr, r) and not (
            state.follows(s, r, leader, unfenced=ablations.UNFENCED_HIGH_WATERMARK_ADVANCE)
            and high_watermark < s.replicas[r].log_end_offset
        ):
            return False
    s.replicas[leader].high_watermark = high_watermark + 1
    return True


@upholds("REP-3")
@action(leader=REPLICA, follower=REPLICA)
def leader_shrink_isr(s: State, leader: int, follower: int) -> bool:
    """The leader removes a follower that is behind or in another epoch. This may happen immediately or much later."""
    isr = s.replicas[leader].isr
    if leader == follower or not state.is_true_leader(s, leader) or not contains(isr, follower):
        return False
    lags = s.replicas[follower].log_end_offset < s.replicas[leader].log_end_offset
    if state.follows(s, follower, leader, unfenced=ablations.UNFENCED_ISR_SHRINK) and not lags:
        return False
    state.update_isr(s, leader, remove(isr, follower))
    return True


@upholds("REP-3")
@action(leader=REPLICA, follower=REPLICA)
def leader_expand_isr(s: State, leader: int, follower: int) -> bool:
    """The leader adds a follower that is in its epoch and has reached its high watermark.

    The leader's high watermark must have reached its own epoch first, because before that it may be too low.
    """
    isr = s.replicas[leader].isr
    if not state.is_true_leader(s, leader) or contains(isr, follower):
        return False
    if not state.follows(s, follower, leader, unfenced=ablations.UNFENCED_ISR_EXPAND):
        return False
    if s.replicas[follower].log_end_offset < s.replicas[leader].high_watermark:
        return False
    if not (ablations.ISR_JOIN_AT_LAGGING_HIGH_WATERMARK or state.high_watermark_is_of_own_epoch(s.replicas[leader])):
        return False
    state.update_isr(s, leader, insert(isr, follower))
    return True


@upholds("REP-4")
@action(follower=REPLICA, epoch=EPOCH)
def become_follower(s: State, follower: int, epoch: int) -> bool:
    """A replica learns of another leader and truncates its log to the part that it shares with this leader.

    This needs a leader that has reached the new epoch. A leader that has not learned of the epoch yet may still
    truncate its own log, which would make its response worthless.
    """
    replica = s.replicas[follower]
    if epoch >= s.next_leader_epoch or epoch <= replica.leader_epoch:
        return False
    leader = s.requests[epoch].leader
    if leader in (NONE, follower):
        return False
    if not ablations.UNFENCED_TRUNCATION_LOOKUP and not (
        state.presumes_leadership(s, leader) and s.replicas[leader].leader_epoch == epoch
    ):
        return False
    if not (ablations.NO_TRUNCATION_FOR_SAME_LEADER and replica.leader == leader):
        end = truncation_offset(replica, s.replicas[leader])
        state.truncate(replica, end)
        replica.high_watermark = min(end, replica.high_watermark)
    state.apply_leader_and_isr(s, follower, epoch)
    return True


@upholds("REP-4")
@action(follower=REPLICA, leader=REPLICA)
def follower_fetch(s: State, follower: int, leader: int) -> bool:
    """A follower in the same epoch as its leader fetches one record."""
    return state.follows(s, follower, leader, unfenced=ablations.UNFENCED_FETCH) and state.fetch_one(
        s, follower, leader
    )


# -------------------------------------------------------------------------------------------------------- the versions

UNFENCED = (
    ablations.UNFENCED_HIGH_WATERMARK_ADVANCE,
    ablations.UNFENCED_FETCH,
    ablations.UNFENCED_ISR_SHRINK,
    ablations.UNFENCED_ISR_EXPAND,
    ablations.ISR_JOIN_AT_LAGGING_HIGH_WATERMARK,
    ablations.UNFENCED_TRUNCATION_LOOKUP,
)
"""The ablations that all versions before KIP-320 share, because none of them had these guards."""

VERSIONS = (
    Variant(
        "truncate_to_high_watermark",
        "Kafka before KIP-101: a new follower truncates to its own high watermark.",
        ablations=(*UNFENCED, ablations.TRUNCATE_TO_OWN_HIGH_WATERMARK),
        expects=(
            Expect("strong_isr", 8, {"replicas": 3, "log_size": 1, "max_records": 2, "max_leader_epoch": 2}),
            Expect(
                "replicas_agree_below_high_watermark",
                13,
                {"replicas": 3, "log_size": 1, "max_records": 2, "max_leader_epoch": 2},
            ),
        ),
    ),
    Variant(
        "kip_101",
        "Kafka with KIP-101: leader epochs in the log, and one lookup of where the follower's last epoch ends.",
        ablations=(*UNFENCED, ablations.KIP_101_LOOKUP, ablations.UNDEFINED_EPOCH_USES_HIGH_WATERMARK),
        expects=(Expect("strong_isr", 10, {"replicas": 3, "log_size": 1, "max_records": 2, "max_leader_epoch": 2}),),
    ),
    Variant(
        "kip_279",
        "Kafka with KIP-279: truncation is correct, but replicas of another epoch are not fenced.",
        ablations=UNFENCED,
        expects=(Expect("strong_isr", 10, {"replicas": 3, "log_size": 1, "max_records": 2, "max_leader_epoch": 2}),),
    ),
    Variant(
        "kip_320_first_try",
        "The first design of KIP-320: followers truncate while they fetch; leaders check only the last record's epoch.",
        replaces=(
            (become_follower, first_design.become_follower),
            (leader_expand_isr, first_design.leader_expand_isr),
            (leader_shrink_isr, first_design.leader_shrink_isr),
            (leader_advance_high_watermark, first_design.leader_advance_high_watermark),
            (follower_fetch, first_design.follower_fetch),
        ),
        adds=(first_design.follower_truncate,),
        expects=(Expect("strong_isr", 12, {"replicas": 3, "log_size": 1, "max_records": 1, "max_leader_epoch": 2}),),
    ),
)


SPEC = Spec(
    name="replication",
    doc="ISR replication of one partition with leader epochs, KIP-320; replicas read each other's state atomically.",
    state=State,
    initial=state.initial,
    actions=(
        controller_elect_leader,
        controller_shrink_isr,
        become_leader,
        leader_expand_isr,
        leader_shrink_isr,
        leader_append,
        leader_advance_high_watermark,
        become_follower,
        follower_fetch,
    ),
    invariants=(
        properties.strong_isr,
        properties.weak_isr,
        properties.replicas_agree_below_high_watermark,
        properties.follower_prefix,
        properties.leader_completeness,
        properties.one_leader_per_epoch,
    ),
    step_properties=(properties.high_watermark_never_regresses,),
    reachable=(properties.record_is_committed, properties.zombie_leader),
    variants=VERSIONS,
    columns="replicas",
    view=logs_view,
)
LISTING = Listing(larger=(Search("deep", {"log_size": 3, "max_records": 3, "max_leader_epoch": 3}),))
