"""Proofs of the KRaft quorum: one leader per epoch, and no committed record is lost or replaced.

The invariant is that of `specs.quorum.inductive_invariant`. Each injected bug in `BREAKS` must break the proof. The
table says where, so that a negative control checks only one obligation.
"""

from __future__ import annotations

from functools import partial

from logproof.checkers.host.clock import now
from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.included import Break, ProtocolProof
from logproof.checkers.prove.induction.induction import Invariant
from logproof.checkers.prove.induction.parallel import Task, prove_sections
from logproof.checkers.prove.proof import Proof, ProofResult
from logproof.specs.language.instance import FIXED, at
from logproof.specs.quorum import atomic_steps, inductive_invariant
from logproof.specs.quorum.inductive_invariant import CONJUNCTS, STEP_LEMMAS, UNBOUNDED

VOTERS = 3
LOG_SIZE = 2
LOG_SIZE_DEEP = 3
BREAKS = {
    "voted_twice": ("elect_leader", "one_leader_per_epoch"),
    "incomplete_leader_elected": ("elect_leader", "later_logs_hold_commits"),
    "old_records_committed": ("leader_commit", "later_logs_hold_commits"),
}
"""The section and the obligation that each injected bug breaks, with three voters and logs of two records."""
BROKEN_LEMMAS = {
    "incomplete_leader_elected": ("elect_leader", "new_leaders_hold_commits"),
    "old_records_committed": ("leader_commit", "only_the_newest_leader_commits"),
}
"""For every size, the conjuncts follow from the step lemmas, so these injected bugs break a lemma instead."""


def quorum_invariant(variant: str, voters: int, log_size: int) -> Invariant:
    """All that is proved of elections and records, for any number of epochs."""
    instance = at(inductive_invariant.SPEC, variant, voters=voters, log_size=log_size)
    safety = (atomic_steps.log_matching, atomic_steps.leader_completeness)
    step_properties = (atomic_steps.one_leader_per_epoch, atomic_steps.committed_records_are_final)
    return Invariant(instance, CONJUNCTS, safety, step_properties, UNBOUNDED)


def prove_quorum(voters: int, log_size: int, log_size_deep: int, *, deep: bool) -> ProofResult:
    """All sections and all injected bugs in `BREAKS`. A deep run may have longer logs."""
    started = now()
    build = partial(quorum_invariant, FIXED, voters, log_size_deep if deep else log_size)
    tasks = [Task(build, section) for section in build().sections]
    controls = {
        ablation: Task(partial(quorum_invariant, ablation, VOTERS, LOG_SIZE), section, (goal,))
        for ablation, (section, goal) in BREAKS.items()
    }
    return prove_sections(tasks, controls, started)


def quorum_theorem(variant: str) -> Theorem:
    small = quorum_invariant(variant, VOTERS, LOG_SIZE)
    return Theorem(small.instance, CONJUNCTS, small.safety, small.step_properties, step_lemmas=STEP_LEMMAS)


def votes_are_not_stored(before: atomic_steps.State, s: atomic_steps.State, candidate: int, *_: int) -> None:
    for voter in range(atomic_steps.VOTERS):
        if voter != candidate:
            s.epochs[voter] = before.epochs[voter]


FORGOTTEN_VOTES = partial(DroppedEffect, atomic_steps.elect_leader, votes_are_not_stored, bounds={"voter_changes": 0})
EVERY_SIZE = ProtocolProof(
    "controller_quorum",
    quorum_theorem,
    {variant: Break(*obligation, {"max_epoch": 4}) for variant, obligation in (BREAKS | BROKEN_LEMMAS).items()},
    sizes=({}, {"log_size": LOG_SIZE_DEEP}),
    clauses={
        "QUO-1": Control("voted_twice", "one_leader_per_epoch"),
        "QUO-2.same": Control("incomplete_leader_elected", "committed_records_are_final", {"max_epoch": 3}),
        "QUO-2.leader": Control("incomplete_leader_elected", "leader_completeness"),
    },
    effects={
        "QUO-1": FORGOTTEN_VOTES("one_leader_per_epoch"),
        "QUO-2.same": FORGOTTEN_VOTES("committed_records_are_final"),
        "QUO-2.leader": FORGOTTEN_VOTES("leader_completeness"),
    },
)
GUARANTEES = ("QUO-1", "QUO-2")
PROOFS = (
    EVERY_SIZE.as_proof(
        "An epoch has one leader, the newest leader has every committed record, and no committed record is replaced.",
        assumptions=("the set of voters does not change",),
    ),
    Proof(
        "controller_quorum_small",
        GUARANTEES,
        "The statement of `controller_quorum`, by the back end for given sizes.",
        {"voters": VOTERS, "log_size": LOG_SIZE, "max_epoch": "any", "steps": "any"},
        partial(prove_quorum, VOTERS, LOG_SIZE, LOG_SIZE_DEEP),
        deep_only=True,
        bounds_deep={"log_size": LOG_SIZE_DEEP},
    ),
    Proof(
        "controller_quorum_of_five",
        GUARANTEES,
        "The statement of `controller_quorum`, by the back end for given sizes.",
        {"voters": 5, "log_size": 1, "max_epoch": "any", "steps": "any"},
        partial(prove_quorum, voters=5, log_size=1, log_size_deep=1),
        deep_only=True,
    ),
)
