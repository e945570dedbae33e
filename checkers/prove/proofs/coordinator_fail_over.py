"""The proofs that acknowledged commits survive a fail-over of the coordinator whose log is replicated.

They are about the specs of two findings: a coordinator that has just loaded, and one that has been replaced. Their
invariants are those of `specs.offsets.small.fail_over_invariants`.
"""

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.specs.language.instance import at
from logproof.specs.offsets.findings import coordinator_high_watermark as new
from logproof.specs.offsets.findings import replaced_group_coordinator as old
from logproof.specs.offsets.small.fail_over_invariants import NEW_COORDINATOR, OLD_COORDINATOR


def new_coordinator_theorem(variant: str) -> Theorem:
    return Theorem(at(new.SPEC, variant), NEW_COORDINATOR, (new.answers_have_acknowledged_commits,))


def old_coordinator_theorem(variant: str) -> Theorem:
    return Theorem(at(old.SPEC, variant), OLD_COORDINATOR, (old.answers_have_earlier_commits,))


def log_is_not_loaded(before: new.State, s: new.State) -> None:
    s.loaded = before.loaded


def commit_is_not_stored(before: old.State, s: old.State) -> None:
    s.brokers = before.brokers


PROOFS = (
    ProtocolProof(
        "new_coordinator",
        new_coordinator_theorem,
        clauses={"OFF-1.last": Control("answers_at_once", "answers_have_acknowledged_commits")},
        effects={"OFF-1.last": DroppedEffect(new.read_log, log_is_not_loaded, "answers_have_acknowledged_commits")},
        deep_controls=(Control("high_watermark_missed", "active_coordinator_knows_high_watermark"),),
    ).as_proof(
        "A new coordinator that waits until all it has loaded is committed returns every acknowledged commit.",
        assumptions=("all replicas of the coordinator's log are in sync",),
        is_slow=True,
    ),
    ProtocolProof(
        "old_coordinator",
        old_coordinator_theorem,
        clauses={"OFF-1.last": Control("answers_from_memory", "answers_have_earlier_commits")},
        effects={"OFF-1.last": DroppedEffect(old.commit, commit_is_not_stored, "answers_have_earlier_commits")},
    ).as_proof(
        "A coordinator that responds only after enough followers have fetched again returns every commit that was "
        "acknowledged before the request, even if another coordinator has replaced it.",
        is_slow=True,
    ),
)
