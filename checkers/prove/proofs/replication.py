"""Proofs of ISR replication: one leader per epoch, the prefix property of logs, and no loss of committed records.

The invariant is that of `specs.replication.small.isr.inductive_invariant`. One of its conjuncts is the first half of
LOG-3: if two logs have a record of the same epoch at an offset, they are equal up to this offset. Each historic
version, and each ablation of `specs.replication` except one, must break the proof. `BROKEN_VARIANTS` says where, so
that a negative control checks only one obligation.

This spec has atomic reads and no crashes. `replication_messages` proves the clauses on the detailed spec.

Left out: the second half of LOG-3, that replicas agree below both of their high watermarks. Every committed record is
on every member of the true ISR, from which this follows as long as the ISR has a member. But the controller may remove
the last one.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial

from logproof.checkers.host.clock import now
from logproof.checkers.prove.every_size.included import Break, ProtocolProof
from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.prove.induction.induction import INITIAL, SAFETY, Invariant
from logproof.checkers.prove.induction.parallel import Task, prove_sections
from logproof.checkers.prove.proof import Proof, ProofResult
from logproof.specs.language import Variant, action
from logproof.specs.language.instance import FIXED, at
from logproof.specs.replication.small.isr import inductive_invariant as replication_induction
from logproof.specs.replication.small.isr import kip_320_first_design as first_design
from logproof.specs.replication.small.isr import protocol as replication
from logproof.specs.replication.small.isr.properties import (
    high_watermark_never_regresses,
    one_leader_per_epoch,
    strong_isr,
)
from logproof.specs.replication.small.isr.state import REPLICA

UNBOUNDED = ("max_records", "max_leader_epoch")
REPLICAS = 3
USUAL_CONTROL_COUNT = 3
"""How many of `BROKEN_VARIANTS`, from the first on, are negative controls in a run that is not deep."""


@action(leader=REPLICA)
def first_design_advances(s: replication_induction.StateWithHistory, leader: int) -> bool:
    """The first design of KIP-320 advances its high watermark, and stores the epoch."""
    if not first_design.leader_advance_high_watermark(s, leader):
        return False
    s.commit_epoch = s.replicas[leader].leader_epoch
    return True


ADVANCES = {replication.leader_advance_high_watermark: replication_induction.leader_advance_high_watermark}
FIRST_DESIGN_ADVANCES = {first_design.leader_advance_high_watermark: first_design_advances}


def with_history(version: Variant) -> Variant:
    """A historic version, adapted to the spec with the history variable."""
    replaces = (
        (ADVANCES.get(original, original), FIRST_DESIGN_ADVANCES.get(replacement, replacement))
        for original, replacement in version.replaces
    )
    return replace(version, replaces=tuple(replaces), expects=())


WITH_VERSIONS = replace(
    replication_induction.SPEC, variants=tuple(with_history(version) for version in replication.VERSIONS)
)


def replication_invariant(variant: str, replicas: int, log_size: int) -> Invariant:
    """No committed record is lost, no leader's high watermark goes back, and a record identifies its prefix."""
    instance = at(WITH_VERSIONS, variant, replicas=replicas, log_size=log_size)
    safety = (strong_isr, one_leader_per_epoch, replication_induction.records_identify_prefixes)
    return Invariant(instance, replication_induction.CONJUNCTS, safety, (high_watermark_never_regresses,), UNBOUNDED)


@dataclass(frozen=True, slots=True)
class BrokenVariant:
    """An ablation or historic version, the obligation that it breaks, and small bounds at which it does."""

    variant: str
    section: str
    goal: str
    replicas: int = 2
    log_size: int = 1

    @property
    def task(self) -> Task:
        """The single obligation that must have a counterexample."""
        return Task(
            partial(replication_invariant, self.variant, self.replicas, self.log_size), self.section, (self.goal,)
        )

    @property
    def as_break(self) -> Break:
        bounds = {"replicas": self.replicas, "log_size": self.log_size, "max_records": 4, "max_leader_epoch": 4}
        return Break(self.section, self.goal, bounds)


BROKEN_VARIANTS = (
    BrokenVariant("unfenced_fetch", "follower_fetch", "records_have_writers"),
    BrokenVariant("unfenced_isr_expand", "leader_expand_isr", "members_reached_commits"),
    BrokenVariant("unfenced_truncation_lookup", "become_follower", "leaders_come_first"),
    BrokenVariant("isr_join_at_lagging_high_watermark", "leader_expand_isr", "leader_completeness", replicas=3),
    BrokenVariant(
        "unfenced_high_watermark_advance", "leader_advance_high_watermark", "members_reached_commits", replicas=3
    ),
    BrokenVariant("truncate_to_own_high_watermark", "become_follower", "follower_prefix"),
    BrokenVariant("no_truncation_for_same_leader", "become_follower", "follower_prefix"),
    BrokenVariant("kip_101_lookup", "become_follower", "follower_prefix", log_size=2),
    BrokenVariant("undefined_epoch_uses_high_watermark", "become_follower", "follower_prefix", log_size=2),
    BrokenVariant("single_round_lookup", "become_follower", "follower_prefix", log_size=2),
    BrokenVariant("truncate_to_high_watermark", "become_follower", "follower_prefix"),
    BrokenVariant("kip_101", "become_follower", "follower_prefix", log_size=2),
    BrokenVariant("kip_279", "follower_fetch", "records_have_writers"),
    BrokenVariant("kip_320_first_try", "become_follower", "follower_prefix"),
)
"""All versions and all ablations except `unfenced_isr_shrink`, because the proof does not need that guard."""


def prove_replication(log_size: int, *, deep: bool) -> ProofResult:
    """All sections. A deep run has all ablations and versions as negative controls."""
    started = now()
    broken_variants = BROKEN_VARIANTS if deep else BROKEN_VARIANTS[:USUAL_CONTROL_COUNT]
    build = partial(replication_invariant, FIXED, REPLICAS, log_size)
    actions = [section for section in build().sections if section not in (INITIAL, SAFETY)]
    # Any order is sound. It decides which sections share a process, and Z3's effort depends on its earlier terms.
    tasks = [Task(build, section) for section in (SAFETY, INITIAL, *reversed(actions))]
    return prove_sections(tasks, {broken.variant: broken.task for broken in broken_variants}, started)


def replication_theorem(variant: str) -> Theorem:
    instance = at(WITH_VERSIONS, variant, replicas=2, log_size=2, max_records=2, max_leader_epoch=2)
    consequences = (strong_isr, one_leader_per_epoch)
    return Theorem(instance, replication_induction.CONJUNCTS, consequences, (high_watermark_never_regresses,))


EVERY_SIZE = ProtocolProof(
    "replication",
    replication_theorem,
    {broken.variant: broken.as_break for broken in BROKEN_VARIANTS},
    sizes=({"replicas": 3}, {"replicas": 3, "max_leader_epoch": 3}),
)
GUARANTEES = ("REP-1", "REP-2", "REP-3", "LOG-3")
PROOFS = (
    replace(
        EVERY_SIZE.as_proof(
            "Every record below a high watermark is on every member of the controller's ISR, if it has any, and stays "
            "there; an epoch has one leader; if two logs have a record of the same epoch at an offset, they are "
            "equal up to it. The spec has atomic reads and no crashes.",
            supports=(*GUARANTEES, "REP-7"),
        ),
        deep_only=True,
    ),
    Proof(
        "replication_log_of_3",
        GUARANTEES,
        "The statement of `replication`, by the back end for given sizes.",
        {"replicas": REPLICAS, "log_size": 3, "max_records": "any", "max_leader_epoch": "any", "steps": "any"},
        partial(prove_replication, log_size=3),
        deep_only=True,
    ),
)
