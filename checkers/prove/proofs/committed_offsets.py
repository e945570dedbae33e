"""The proof of committed offsets: fencing, the two client disciplines, and expiry.

The invariant is that of `specs.offsets.small.inductive_invariant`. Each ablation of `specs.offsets` must
break the proof. `BREAKS` says where, so that a negative control checks only one obligation.
"""

from __future__ import annotations

from functools import partial

from logproof.checkers.host.clock import now
from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.dropped_effects import DroppedEffect
from logproof.checkers.prove.every_size.included import Break, ProtocolProof
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.induction.induction import Invariant
from logproof.checkers.prove.induction.parallel import Task, prove_sections
from logproof.checkers.prove.proof import Proof, ProofResult
from logproof.specs.language.history import with_history
from logproof.specs.language.instance import FIXED, at
from logproof.specs.offsets.small import acknowledged_commits
from logproof.specs.offsets.small import protocol as offsets
from logproof.specs.offsets.small.inductive_invariant import CONJUNCTS, SAFETY, UNBOUNDED
from logproof.specs.offsets.small.state import BROKERS, State

SIZE = 2
"""The number of members and of brokers."""
SIZE_DEEP = 3
BREAKS = {
    "unfenced_commit": ("take_commit", "fenced_commits_change_nothing"),
    "late_unload": ("unload", "coordinator_knows_the_log"),
    "load_keeps_stale_cache": ("load", "coordinator_knows_the_log"),
    "expiry_while_rebalancing": ("expire_offset", "offsets_expire_only_when_empty_and_old"),
    "empty_since_lost_on_load": ("load", "coordinator_knows_the_log"),
    "expiry_by_commit_time": ("expire_offset", "offsets_expire_only_when_empty_and_old"),
    "processing_while_revoking": ("process", "request_is_of_the_phase"),
    "commit_of_prefetched_records": ("send_commit", "at_least_once_commits_what_is_processed"),
}
"""The section and the obligation that each ablation breaks."""


def committed_offsets_invariant(variant: str, size: int) -> Invariant:
    """All properties of the spec, for `size` members and `size` brokers."""
    instance = at(offsets.SPEC, variant, members=size, brokers=size)
    return Invariant(instance, CONJUNCTS, SAFETY, offsets.SPEC.step_properties, UNBOUNDED)


def prove_committed_offsets(*, deep: bool) -> ProofResult:
    """Two members and two brokers. A deep run has three of each, and all ablations."""
    started = now()
    build = partial(committed_offsets_invariant, FIXED, SIZE_DEEP if deep else SIZE)
    tasks = [Task(build, section) for section in build().sections]
    ablations = [*BREAKS] if deep else ["unfenced_commit", "expiry_while_rebalancing", "late_unload"]
    controls = {}
    for ablation in ablations:
        section, goal = BREAKS[ablation]
        controls[ablation] = Task(partial(committed_offsets_invariant, ablation, SIZE), section, (goal,))
    return prove_sections(tasks, controls, started)


WITH_HISTORY = with_history(acknowledged_commits.SPEC)


def committed_offsets_theorem(variant: str) -> Theorem:
    return Theorem(
        at(WITH_HISTORY, variant, members=SIZE, brokers=SIZE),
        (*CONJUNCTS, acknowledged_commits.log_has_the_acknowledged_commit),
        (*SAFETY, acknowledged_commits.coordinator_serves_the_acknowledged_commit),
        (*offsets.SPEC.step_properties, acknowledged_commits.owners_start_at_the_committed_offset),
    )


def commit_is_not_logged(before: State, s: State, *_: int) -> None:
    s.log.committed = before.log.committed


def commit_is_not_stored(before: State, s: State, *_: int) -> None:
    s.log.committed = before.log.committed
    for b in range(BROKERS):
        s.brokers[b].group.committed = before.brokers[b].group.committed


def generation_is_not_logged(before: State, s: State, *_: int) -> None:
    s.log = before.log


def group_stays_empty(before: State, s: State, *_: int) -> None:
    for b in range(BROKERS):
        s.brokers[b].group.empty_since = before.brokers[b].group.empty_since


def record_is_not_processed(before: State, s: State, *_: int) -> None:
    s.consumed = before.consumed


def position_stays(before: State, s: State, member: int, *_: int) -> None:
    s.members[member].position = before.members[member].position


def offset_is_not_fetched(before: State, s: State, member: int, *_: int) -> None:
    position_stays(before, s, member)


SERVED = "coordinator_serves_the_acknowledged_commit"
EVERY_SIZE = ProtocolProof(
    "committed_offsets",
    committed_offsets_theorem,
    {variant: Break(*place) for variant, place in BREAKS.items()},
    clauses={
        "OFF-1.last": Control("late_unload", "coordinator_serves_the_committed_offset"),
        "OFF-1.fenced": Control("unfenced_commit", "fenced_commits_change_nothing"),
        "OFF-1.kept": Control("load_keeps_stale_cache", "coordinator_serves_the_committed_offset"),
        "OFF-2.all": Control("commit_of_prefetched_records", "nothing_is_skipped"),
        "OFF-2.once": Control("unfenced_commit", "nothing_is_seen_twice"),
        "OFF-2.next": Control("processing_while_revoking", "handover_is_exact"),
        "OFF-3": Control("expiry_while_rebalancing", "offsets_expire_only_when_empty_and_old"),
    },
    effects={
        "OFF-1.last": DroppedEffect(offsets.take_commit, commit_is_not_stored, SERVED),
        "OFF-1.fenced": DroppedEffect(
            offsets.complete_rebalance, generation_is_not_logged, "fenced_commits_change_nothing"
        ),
        "OFF-1.kept": DroppedEffect(offsets.take_commit, commit_is_not_logged, SERVED),
        "OFF-2.all": DroppedEffect(offsets.process, record_is_not_processed, "nothing_is_skipped"),
        "OFF-2.once": DroppedEffect(offsets.process, position_stays, "nothing_is_seen_twice"),
        "OFF-2.next": DroppedEffect(offsets.start, offset_is_not_fetched, "owners_start_at_the_committed_offset"),
        "OFF-3": DroppedEffect(offsets.complete_rebalance, group_stays_empty, "offsets_expire_only_when_empty_and_old"),
    },
)
GUARANTEES = ("OFF-1", "OFF-2", "OFF-3")
PROOFS = (
    EVERY_SIZE.as_proof(
        "Fenced commits change nothing, acknowledged commits survive fail-over and never go back, both client "
        "disciplines keep their guarantee, and offsets expire only in empty groups.",
        assumptions=("the group has the classic protocol and one partition", "a write to its log is durable at once"),
    ),
    Proof(
        "committed_offsets_small",
        GUARANTEES,
        "The statement of `committed_offsets`, by the back end for given sizes.",
        {"members": SIZE, "brokers": SIZE, **dict.fromkeys(UNBOUNDED, "any"), "steps": "any"},
        prove_committed_offsets,
        deep_only=True,
        bounds_deep={"members": SIZE_DEEP, "brokers": SIZE_DEEP},
    ),
)
