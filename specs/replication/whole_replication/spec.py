"""The main spec of replication: everything that a partition may do. The reference follows it step by step.

This file lists all its actions and properties. They are written in these modules beside it:

    state, whole_state    the state
    protocol              leaders and followers: appends, fetches, the high watermark, requests for another ISR
    controller            elections, fencing, restarts, and the controller's side of a change of the ISR
    unclean_election      unclean elections, and which acknowledgements count after one
    reassignment          the creation of a partition, and changes of its replicas
    gaps                  retention and compaction, and the fetches that meet their gaps
    properties            what holds always
    whole_properties      what holds while elections are clean

`proved_protocol` proves the properties for every size, and `with_clients` shows that the spec refines `partition_log`.

Source: see each module.
Left out: a change of min.insync.replicas (see `changing_settings`).
"""

from __future__ import annotations

from logproof.specs.language import Expect, Spec, Variant, action, contains
from logproof.specs.language.redeclare import redeclare
from logproof.specs.replication.small import messages as protocol
from logproof.specs.replication.small import unclean_election
from logproof.specs.replication.whole_replication import changes, controller, gaps, properties, reassignment, state
from logproof.specs.replication.whole_replication import conditional_properties as whole_properties
from logproof.specs.replication.whole_replication.state import REPLICA
from logproof.specs.replication.whole_replication.view import logs_view
from logproof.specs.replication.whole_replication.whole_state import GAPS, State, initial

PROTOCOL = (
    controller.controller_elect_leader,
    controller.controller_fence,
    controller.controller_unfence,
    controller.controller_alter_partition,
    protocol.broker_read_metadata,
    controller.broker_restart_uncleanly,
    protocol.leader_append,
    protocol.leader_append_with_acks_1,
    protocol.leader_request_isr_shrink,
    protocol.leader_request_isr_expand,
    protocol.leader_give_up_isr_change,
    protocol.leader_handle_fetch,
    protocol.leader_answer_parked_fetch,
    protocol.follower_fetch,
    protocol.follower_take_response,
    protocol.fetch_is_lost,
    unclean_election.controller_elect_uncleanly,
    unclean_election.leader_advance_high_watermark,
    controller.controller_readd_replica,
    controller.broker_restart,
)
"""The actions that enough runs of any kind must take."""
REASSIGNMENT = (
    reassignment.controller_create_partition,
    reassignment.broker_create_replica,
    reassignment.controller_add_replica,
    reassignment.controller_reassign,
    reassignment.controller_alter_partition_and_complete,
    reassignment.broker_restart_uncleanly_and_complete,
    reassignment.broker_delete_replica,
)
RETENTION_AND_COMPACTION = (
    gaps.replica_advance_log_start,
    gaps.replica_compact,
    gaps.broker_recover_removed_records,
    gaps.leader_answer_with_log_start,
    gaps.leader_answer_from_gap,
    gaps.leader_guess_divergence,
    gaps.follower_start_over,
    gaps.follower_append_from_gap,
    gaps.follower_truncate_in_gap,
    gaps.follower_forget_lost_records,
)
ACTIONS = (*PROTOCOL, *REASSIGNMENT, protocol.leader_answer_with_fewer_records, *RETENTION_AND_COMPACTION)
INVARIANTS = (
    whole_properties.leader_completeness,
    whole_properties.no_acknowledged_record_lost,
    whole_properties.exposed_records_are_acknowledged,
    whole_properties.isr_has_what_leaders_expose,
    whole_properties.logs_agree_below_high_watermark,
    whole_properties.only_acknowledged_records_are_removed,
    properties.logs_start_below_high_watermark,
    properties.log_matching,
    properties.epochs_never_decrease,
    properties.follower_prefix,
    properties.replication_quorum_covers_election_quorum,
    properties.isr_and_elr_are_valid,
    properties.isr_is_unfenced,
    properties.leader_is_in_isr,
    properties.one_leader_per_epoch,
)
STEP_PROPERTIES = (
    properties.high_watermark_never_regresses,
    properties.small_isrs_commit_nothing,
    whole_properties.acknowledged_records_are_final,
    properties.outdated_fetches_are_refused,
    properties.outdated_isr_changes_are_refused,
)

# ----------------------------------------------------------------------------------------------------------------- bugs


@action(leader=REPLICA)
def elect_in_the_same_epoch(s: State, leader: int) -> bool:
    """Broken on purpose: only the first election takes a leader epoch."""
    record = state.current(s)
    if not contains(record.isr, leader) or not controller.can_change_partition(s, 0):
        return False
    controller.change_partition(s, leader, max(record.leader_epoch, 0), record.isr)
    return True


@action(leader=REPLICA, follower=REPLICA)
def follow_the_slowest_fetch(s: State, leader: int, follower: int) -> bool:
    """Broken on purpose: a leader lowers its high watermark to the offset of any fetch."""
    if not protocol.leader_handle_fetch(s, leader, follower):
        return False
    s.replicas[leader].high_watermark = min(s.replicas[leader].high_watermark, s.fetches[follower].offset)
    return True


EXPECTATIONS = {
    "unfenced_fetch": (Expect("outdated_fetches_are_refused", 5, {}),),
    "stale_broker_epoch_joins_isr": (Expect("outdated_isr_changes_are_refused", 9, {"max_partition_epoch": 3}),),
    "last_replica_standing": (
        Expect(
            "no_acknowledged_record_lost",
            20,
            {"min_insync_replicas": 2, "max_partition_epoch": 4, "max_reassignments": 0},
        ),
    ),
    "high_watermark_below_min_isr": (
        Expect("isr_has_what_leaders_expose", 7, {"min_insync_replicas": 2, "acks_1": 1, "max_partition_epoch": 4}),
    ),
}
VARIANTS = (
    *(redeclare(flag, EXPECTATIONS) for flag in unclean_election.SPEC.ablations),
    Variant(
        "election_keeps_epoch",
        "Only the first election of a partition begins a leader epoch.",
        replaces=((controller.controller_elect_leader, elect_in_the_same_epoch),),
        expects=(Expect("one_leader_per_epoch", 4, {}), Expect("log_matching", 6, {"max_records": 2})),
    ),
    Variant(
        "high_watermark_follows_any_fetch",
        "A leader lowers its high watermark to the offset of any fetch.",
        replaces=((protocol.leader_handle_fetch, follow_the_slowest_fetch),),
        expects=(Expect("high_watermark_never_regresses", 7, {}),),
    ),
)

SPEC = Spec(
    name="whole_replication",
    doc="The main spec of replication: elections of both kinds, restarts, reassignments, retention and compaction.",
    state=State,
    initial=initial,
    actions=ACTIONS,
    invariants=INVARIANTS,
    step_properties=STEP_PROPERTIES,
    reachable=(properties.record_is_acknowledged,),
    vacuous_if_zero=(
        *protocol.SPEC.vacuous_if_zero,
        *((removal, GAPS) for removal in RETENTION_AND_COMPACTION),
        (gaps.broker_recover_removed_records, state.MAX_FENCES),
        (gaps.follower_forget_lost_records, state.MAX_FENCES),
        (gaps.follower_forget_lost_records, state.MAX_PARTITION_EPOCH - 2),
        (unclean_election.controller_elect_uncleanly, state.MAX_FENCES),
        (unclean_election.controller_elect_uncleanly, state.MAX_PARTITION_EPOCH - 2),
        (protocol.leader_answer_with_fewer_records, state.FETCH_SIZE - 1),
        (reassignment.controller_alter_partition_and_complete, state.MAX_LEADER_EPOCH),
        (reassignment.broker_restart_uncleanly_and_complete, state.MIN_INSYNC_REPLICAS - 1),
        (reassignment.broker_restart_uncleanly_and_complete, state.MAX_LOSSY_RESTARTS),
        (reassignment.broker_restart_uncleanly_and_complete, state.MAX_PARTITION_EPOCH - 2),
    ),
    variants=VARIANTS,
    defaults={"max_partition_epoch": 2, "max_clean_restarts": 0},
    columns="replicas",
    view=logs_view,
    changes=changes.CHANGES,
)
