"""The proofs that replication by messages loses no acknowledged record, with KRaft, the ELR and lossy restarts.

The first is about the main spec, with the invariant of `specs.replication.whole_replication.proof.theorem`. The second
repeats its core for `specs.replication.small.changing_settings`. Each ablation of these specs is a negative control.
"""

from dataclasses import replace
from functools import partial

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.included import Outline, ProtocolProof
from logproof.checkers.prove.proofs.declared_controls import declared_controls
from logproof.specs.catalogue.hypotheses import OF_ACKNOWLEDGED_RECORDS
from logproof.specs.language import Variant
from logproof.specs.language.history import with_history
from logproof.specs.language.instance import at
from logproof.specs.replication.small import changing_settings
from logproof.specs.replication.small import messages as protocol
from logproof.specs.replication.whole_replication import controller, state, variants
from logproof.specs.replication.whole_replication import follower as follower_steps
from logproof.specs.replication.whole_replication import leader as leader_steps
from logproof.specs.replication.whole_replication import spec as whole_protocol
from logproof.specs.replication.whole_replication.ablations import TWO_RECORDS
from logproof.specs.replication.whole_replication.proof.theorem import (
    CONJUNCTS,
    CONSEQUENCES,
    SPEC,
    STEP_LEMMAS,
    STEP_PROPERTIES,
)

SMALL_BOUNDS = {
    "log_size": 2,
    "max_records": 2,
    "max_partition_epoch": 2,
    "acks_1": 1,
    "parked_fetches": 1,
    "fetch_size": 2,
}
SWITCHES = {"gaps": 1, "isr_responses": 1, "slow_restarts": 1, "rare_choices": 1}
NO_RESTARTS = {"max_lossy_restarts": 0, "max_clean_restarts": 0, "max_reassignments": 0}
ONE_RESTART = NO_RESTARTS | {"max_lossy_restarts": 1, "max_partition_epoch": 3}
NO_FAULTS = NO_RESTARTS | {"max_fences": 0, "max_leader_epoch": 1, "max_partition_epoch": 2}
TWO_IN_GAP = NO_FAULTS | {"gaps": 1, "max_records": 2}
SLOW_RESTART = NO_FAULTS | {"slow_restarts": 1, "max_lossy_restarts": 1, "log_size": 2, "max_records": 2}
RIVAL_RECORDS = NO_RESTARTS | {"min_insync_replicas": 2, "max_records": 2, "acks_1": 1}
"""Two leaders can each acknowledge a record at offset 0."""
CLEAN_ELECTIONS = f"for acknowledged records ({', '.join(OF_ACKNOWLEDGED_RECORDS)}), elections are clean"
SURVIVAL = (
    "for the survival of records (REP-2.safe, REP-6.loss, LOG-1.final), since the ISR last had min.insync.replicas "
    "members, fewer eligible replicas have crashed, and no reassignment or creation has left fewer"
)


BUGS = (
    (controller.controller_elect_leader, variants.elect_in_the_same_epoch),
    (leader_steps.leader_handle_fetch, variants.follow_the_slowest_fetch),
)
"""For the clauses that no ablation of the spec violates."""
VARIANTS = tuple(Variant(new.__name__, str(new.__doc__), replaces=((old, new),)) for old, new in BUGS)
WITH_BUGS = with_history(replace(SPEC, variants=VARIANTS, defaults={}))


def records_are_not_stored(before: state.State, s: state.State, follower: int) -> None:
    if before.fetches[follower].stage == state.RESPONSE:
        s.replicas[follower].entries = before.replicas[follower].entries


def log_is_not_truncated(before: state.State, s: state.State, follower: int) -> None:
    if before.fetches[follower].stage == state.DIVERGING:
        s.replicas[follower] = before.replicas[follower]


def isr_is_not_changed(before: state.State, s: state.State, *_: int) -> None:
    s.metadata[s.controller.partition_epoch].isr = state.current(before).isr


def leader_epoch_is_not_raised(before: state.State, s: state.State, _leader: int) -> None:
    s.metadata[s.controller.partition_epoch].leader_epoch = max(state.current(before).leader_epoch, 0)


TWO_COPIES = NO_RESTARTS | {
    "min_insync_replicas": 2,
    "log_size": 2,
    "max_records": 2,
    "max_fences": 0,
    "max_partition_epoch": 2,
}
ONE_LOSS = TWO_COPIES | {"max_fences": 1, "max_lossy_restarts": 1, "max_partition_epoch": 3, "max_leader_epoch": 1}
NOT_STORED = partial(DroppedEffect, follower_steps.follower_take_response, records_are_not_stored, bounds=TWO_COPIES)


def messages_theorem(variant: str) -> Theorem:
    instance = at(WITH_BUGS, variant, min_insync_replicas=2, max_clean_restarts=1, **SMALL_BOUNDS, **SWITCHES)
    return Theorem(instance, CONJUNCTS, CONSEQUENCES, STEP_PROPERTIES, step_lemmas=STEP_LEMMAS)


def settings_theorem(variant: str) -> Theorem:
    return Theorem(
        at(with_history(changing_settings.SPEC), variant, min_insync_replicas=1, **SMALL_BOUNDS),
        changing_settings.CONJUNCTS,
        changing_settings.CONSEQUENCES,
        fixed=("min_insync_replicas",),
        step_lemmas=changing_settings.STEP_LEMMAS,
    )


EVERY_SIZE = ProtocolProof(
    "replication_messages",
    messages_theorem,
    sizes=({}, {"replicas": 3}),
    clauses=declared_controls(
        whole_protocol.SPEC,
        chosen={
            "REP-1": Control("high_watermark_below_min_isr", "leader_completeness"),
            "REP-2.forward": Control("follow_the_slowest_fetch", "high_watermark_never_regresses", NO_RESTARTS),
            "REP-2.safe": Control("high_watermark_below_min_isr", "exposed_records_are_acknowledged", RIVAL_RECORDS),
            "REP-3": Control("high_watermark_below_min_isr", "isr_has_what_leaders_expose"),
            "REP-4": Control("diverging_fetch_counts", "follower_prefix"),
            "REP-5.leader": Control("unfenced_fetch", "outdated_fetches_are_refused", NO_RESTARTS),
            "REP-5.isr": Control("stale_broker_epoch_joins_isr", "outdated_isr_changes_are_refused", ONE_RESTART),
            "REP-6.commit": Control("high_watermark_below_min_isr", "small_isrs_commit_nothing"),
            "REP-6.loss": Control("high_watermark_below_min_isr", "no_acknowledged_record_lost"),
            "REP-7": Control("elect_in_the_same_epoch", "one_leader_per_epoch", NO_RESTARTS),
            "LOG-1.final": Control("high_watermark_below_min_isr", "acknowledged_records_are_final", RIVAL_RECORDS),
            "LOG-2.total": Control("high_watermark_below_min_isr", "refines_log_order", RIVAL_RECORDS),
            "LOG-3.epoch": Control("elect_in_the_same_epoch", "log_matching", TWO_RECORDS),
            "LOG-3.agree": Control("high_watermark_below_min_isr", "logs_agree_below_high_watermark", RIVAL_RECORDS),
            "LOG-7.forward": Control(
                "truncation_below_log_start",
                "log_starts_never_go_back",
                NO_FAULTS | {"gaps": 1},
            ),
        },
    ),
    effects={
        "REP-1": NOT_STORED("leader_completeness"),
        "REP-2.safe": NOT_STORED("exposed_records_are_acknowledged"),
        "REP-3": NOT_STORED("isr_has_what_leaders_expose"),
        "REP-4": DroppedEffect(
            follower_steps.follower_take_response, log_is_not_truncated, "diverging_followers_truncate", NO_RESTARTS
        ),
        "REP-5.fenced": DroppedEffect(controller.controller_fence, isr_is_not_changed, "isr_is_unfenced", NO_RESTARTS),
        "REP-6.loss": NOT_STORED("no_acknowledged_record_lost", bounds=ONE_LOSS),
        "REP-7": DroppedEffect(
            controller.controller_elect_leader, leader_epoch_is_not_raised, "one_leader_per_epoch", NO_RESTARTS
        ),
        "LOG-1.final": NOT_STORED("acknowledged_records_are_final"),
        "LOG-2.total": NOT_STORED("refines_log_order"),
        "LOG-3.epoch": NOT_STORED("log_matching"),
        "LOG-3.agree": NOT_STORED("logs_agree_below_high_watermark"),
    },
    deep_controls=(
        *(
            Control(bug.name, bug.expects[0].breaks)
            for bug in protocol.SPEC.ablations
            if bug.name != "outdated_leader_counts"
        ),
        Control("removed_replica_stays_in_elr", "leader_completeness", NO_FAULTS | {"min_insync_replicas": 2}),
        Control("known_metadata_ends_request", "leader_completeness"),
        Control("removed_epoch_ends_at_log_start", "leader_completeness", TWO_IN_GAP | {"max_partition_epoch": 3}),
        Control("leads_before_registration", "log_matching", SLOW_RESTART),
        Control("any_truncation_in_gap", "leader_completeness", NO_RESTARTS | {"gaps": 1, "max_fences": 0}),
    ),
    builds_on=(whole_protocol.SPEC.name,),
)
CHANGING_SETTINGS = ProtocolProof(
    "replication_settings",
    settings_theorem,
    sizes=({}, {"replicas": 3}),
    clauses={"REP-1": Control("min_isr_change_keeps_partition_epoch", "leader_completeness")},
    effects={"REP-1": NOT_STORED("leader_completeness", bounds=TWO_COPIES | {"min_insync_replicas": 1})},
    oracle=Outline.of(whole_protocol.SPEC),
    deep_controls=(Control("elr_kept_when_disabled", "leader_completeness"),),
    builds_on=(whole_protocol.SPEC.name,),
)
PROOFS = (
    replace(
        EVERY_SIZE.as_proof(
            "With messages, a KRaft controller, the ELR, reassignments, retention, compaction and lossy restarts: logs "
            "match, diverging logs are truncated, and outdated requests are refused. Each replica that can be elected "
            "has every acknowledged record, fewer lossy restarts than min.insync.replicas lose none, only such records "
            "are removed, and they form the log of `log_order`.",
            (CLEAN_ELECTIONS, SURVIVAL),
        ),
        is_slow=True,
    ),
    replace(
        CHANGING_SETTINGS.as_proof(
            "Each replica that can be elected has every acknowledged record, also while min.insync.replicas changes "
            "with a new partition epoch, and while the ELR is switched off, which empties it, and on.",
            (
                "elections are clean",
                "no retention or compaction runs",
                "a replica that has restarted uncleanly is not elected, even while the ELR is off",
            ),
        ),
        deep_only=True,
    ),
)
