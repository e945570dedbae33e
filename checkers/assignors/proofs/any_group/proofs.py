"""The proofs of the assignors for any group, and their negative controls.

A clause is about several assignors, so several proofs name it. A quick proof names a clause only if quick proofs cover
all of its assignors. Otherwise `verify --quick` would show a P that is wider than what it has proved.
"""

from collections.abc import Sequence
from functools import partial
from itertools import islice
from pathlib import Path
from typing import Final, NamedTuple

from logproof.checkers.assignors.proofs import assignor_bugs as bugs
from logproof.checkers.assignors.proofs.any_group import claims, groups, handover, summaries
from logproof.checkers.assignors.proofs.any_group.controls import (
    RANDOM_GROUPS,
    Control,
    first_violation,
    random_violation,
    repair_hints,
    run_control,
)
from logproof.checkers.assignors.proofs.any_group.subjects import LEMMAS, SUBJECTS, Subject
from logproof.checkers.host.clock import now
from logproof.checkers.prove.every_size.hypotheses_file import write_table
from logproof.checkers.prove.included import CORES, read_table
from logproof.checkers.prove.logic.hints import Hints
from logproof.checkers.prove.logic.solving import THOROUGH, Solver
from logproof.checkers.prove.programs.containers import FIXED_ORDER
from logproof.checkers.prove.programs.loops import MISFIT
from logproof.checkers.prove.programs.verification import UNREACHABLE, Conditions, conditions_of
from logproof.checkers.prove.proof import WHOLE, Proof, ProofResult, Share
from logproof.model.group.assignors.assignment import join_order
from logproof.model.group.assignors.range import range_share, share_out, topic_ranges
from logproof.model.group.assignors.round_robin import next_turn
from logproof.model.group.assignors.sticky import general_target, moving_partitions, without_partitions
from logproof.model.group.assignors.sticky_constrained import ConstrainedAssignmentBuilder, keep_limit
from logproof.model.group.assignors.uniform import gets_one_more
from logproof.specs.catalogue.guarantees import guarantee_id

ANY_SIZE: Final = {"members": "any", "topics": "any", "partitions": "any"}
NEEDS_REPAIR: Final = (
    "So either only a rare group violates the clauses, or the code is right and the proof needs repair in "
    "checkers/assignors/proofs/any_group/."
)
NO_GROUP_FOUND: Final = f"The smallest groups and {RANDOM_GROUPS:,} random ones show no violation."


class ProofOutline(NamedTuple):
    """What a proof follows, the functions that it trusts, and its controls, which name its clauses."""

    subjects: tuple[str, ...]
    trusted: tuple[summaries.Trusted, ...]
    controls: tuple[Control, ...]
    deep_controls: tuple[Control, ...] = ()
    assumed: tuple[object, ...] = ()
    """The functions whose summary is a condition that the proof prints."""

    @property
    def clauses(self) -> tuple[str, ...]:
        return tuple(sorted({clause for control in self.controls for clause in control.clauses}))

    @property
    def all_trusted(self) -> tuple[summaries.Trusted, ...]:
        return (*self.trusted, summaries.TRUSTED_CALLER, *summaries.TRUSTED_RECORDS)

    def with_lemmas(self) -> dict[str, Subject]:
        """The subjects by their names, and then the proof of each summary that is not trusted."""
        subjects = {name: SUBJECTS[name] for name in self.subjects}
        summarised = (code for name in self.subjects for code in SUBJECTS[name].program.summaries)
        return subjects | {
            str(getattr(code, "__qualname__", code)): LEMMAS[code] for code in summarised if code in LEMMAS
        }

    def unfounded_summaries(self) -> list[str]:
        """The summaries that are neither trusted nor assumed, and that no lemma proves from other founded ones."""
        subjects = self.with_lemmas().values()
        founded = {*self.assumed, *(one.code for one in self.all_trusted)}
        lemmas = {code: lemma for code, lemma in LEMMAS.items() if any(lemma is subject for subject in subjects)}
        for _ in lemmas:
            founded |= {code for code, lemma in lemmas.items() if founded.issuperset(lemma.program.summaries)}
        used = {code for subject in subjects for code in subject.program.summaries}
        return sorted(str(getattr(code, "__qualname__", code)) for code in used - founded)


def conditions_by_subject(plan: ProofOutline) -> dict[str, Conditions]:
    proofs: dict[str, Conditions] = {}
    for name, subject in plan.with_lemmas().items():
        similar = proofs.get(plan.subjects[0]) if name in plan.subjects else None
        proofs[name] = conditions_of(subject.program, subject.contract, similar)
    return proofs


def prove_assignors(
    plan: ProofOutline, *, deep: bool, seed: int = 0, share: Share = WHOLE, cores_file: Path | None = None
) -> ProofResult:
    started = now()
    if unfounded := plan.unfounded_summaries():
        detail = f"nothing proves the summary of {', '.join(unfounded)}: give it a lemma, or a fingerprint"
        return ProofResult("unknown", obligations=0, paths=0, seconds=now() - started, detail=detail)
    if edits := "\n".join(summaries.edits_of(plan.all_trusted)):
        violation = random_violation(tuple(dict.fromkeys(SUBJECTS[name].assignor for name in plan.subjects)))
        verdict: Final = "violated" if violation else "unknown"
        detail = f"{edits}\n{violation}" if violation else edits
        return ProofResult(verdict, obligations=0, paths=0, seconds=now() - started, detail=detail)
    subjects = plan.with_lemmas()
    proofs = conditions_by_subject(plan)
    obligations = sum(len(goals.formulas) for conditions in proofs.values() for goals in conditions.goals_of(share))
    paths = sum(conditions.paths for conditions in proofs.values())
    solver = Solver(seed, None if deep or cores_file is None else Hints(read_table(cores_file)))
    to_prove = proofs if share.has_obligations else {}
    for name, conditions in to_prove.items():
        for goal in islice(conditions.unproved(solver, THOROUGH, share), 1):
            violation = first_violation(list(subjects.values()), plan.clauses)
            lines = [f"{name}: not proved: {describe_goal(goal)}", violation or NO_GROUP_FOUND]
            if violation is None and not is_unreadable(goal):
                lines += NEEDS_REPAIR, *repair_hints(subjects[name], conditions, goal)
            return ProofResult(
                "violated" if violation else "unknown", obligations, paths, now() - started, detail="\n".join(lines)
            )
    controls = (*plan.controls, *(plan.deep_controls if deep else ()))
    results = tuple(run_control(control, proofs[control.subject]) for control in share.of_controls(controls))
    names = tuple("; ".join(goals.formulas) for conditions in proofs.values() for goals in conditions.goals)
    return ProofResult("holds", obligations, paths, now() - started, results, divided=names)


def describe_goal(goal: str) -> str:
    """A goal that is not proved. It may be that a line which the prover can't follow is never reached."""
    line, _, reason = goal.partition(f": {UNREACHABLE}: ")
    if is_unreadable(goal):
        return f"the prover can't read the code at {line}: {reason}"
    return f"{line}: {reason}" if reason else goal


def is_unreadable(goal: str) -> bool:
    return UNREACHABLE in goal and MISFIT not in goal


def update_cores(name: str) -> list[str]:
    """Do a proof, and store the clauses that each query has needed. Returns the goals that are not proved."""
    file = CORES / f"{name}.json"
    hints = Hints(read_table(file), learns=True)
    solver = Solver(hints=hints)
    proofs = conditions_by_subject(PLANS[name]).values()
    unproved = [goal for conditions in proofs for goal in conditions.unproved(solver, THOROUGH)]
    write_table(file, hints.used())
    return unproved


def proof_of(name: str, statement: str, assumptions: Sequence[str], *, is_slow: bool = False) -> Proof:
    plan = PLANS[name]
    return Proof(
        name,
        tuple(dict.fromkeys(map(guarantee_id, plan.clauses))),
        statement,
        ANY_SIZE,
        partial(prove_assignors, plan, cores_file=CORES / f"{name}.json"),
        assumptions=tuple(assumptions),
        clauses=plan.clauses,
        trusted=tuple(one.name for one in plan.all_trusted),
        is_slow=is_slow,
        is_divisible=True,
    )


def beyond_simple(guarantee: str) -> tuple[str, ...]:
    return f"{guarantee}.racks", f"{guarantee}.stale"


OWNERS: Final = ("ASSIGN-1.simple",)
BALANCE: Final = ("ASSIGN-2.simple",)
ORDER: Final = ("ASSIGN-4.sorted",)
ASSIGNED_ONCE: Final = "each partition is assigned once, if it exists and is wanted"
ASSIGNED_SO_FAR: Final = "the partitions so far are assigned once"
NOT_TOO_MANY: Final = "not too many members are above the quota"
WITHHELD: Final = "no member gets what another one owns"
FILL: Final = ConstrainedAssignmentBuilder.fill
GIVE: Final = ConstrainedAssignmentBuilder.give
PLANS: Final = {
    "range_any_group": ProofOutline(
        ("range", "server-range"),
        (summaries.TRUSTED_ROUND,),
        (
            Control("server-range", range_share, bugs.range_one_too_few, ASSIGNED_SO_FAR, OWNERS),
            Control("server-range", range_share, bugs.all_to_the_first, "have their shares", BALANCE),
            Control("range", topic_ranges, bugs.ranges_as_they_come, FIXED_ORDER, ORDER),
        ),
        (Control("range", range_share, bugs.range_one_too_early, ASSIGNED_SO_FAR, OWNERS),),
    ),
    "range_any_racks": ProofOutline(
        ("range with racks",),
        (summaries.TRUSTED_ROUND, summaries.TRUSTED_NUMBERS),
        (
            Control("range with racks", share_out, bugs.share_nothing, ASSIGNED_SO_FAR, ("ASSIGN-1.racks",)),
            Control(
                "range with racks", share_out, bugs.share_with_the_first, "each topic is even", ("ASSIGN-2.racks",)
            ),
            Control("range with racks", range_share, bugs.range_one_too_few, ASSIGNED_SO_FAR, ("ASSIGN-1.stale",)),
            Control("range with racks", range_share, bugs.all_to_the_first, "have their shares", ("ASSIGN-2.stale",)),
        ),
    ),
    "round_robin_any_group": ProofOutline(
        ("roundrobin",),
        (),
        (
            Control("roundrobin", next_turn, bugs.turn_without_regard, "only subscribers have partitions", OWNERS),
            Control("roundrobin", next_turn, bugs.turn_after_next, "before the next turn have one more", BALANCE),
            Control("roundrobin", join_order, bugs.first_come, FIXED_ORDER, ORDER),
        ),
    ),
    "sticky_any_group": ProofOutline(
        ("sticky", "cooperative-sticky"),
        summaries.TRUSTED_BY_STICKY,
        (
            Control("sticky", FILL, bugs.fill_nothing, ASSIGNED_ONCE, OWNERS),
            Control("sticky", keep_limit, bugs.always_one_more, NOT_TOO_MANY, BALANCE),
            Control(
                "sticky",
                keep_limit,
                bugs.never_one_more,
                "only full members give up",
                ("ASSIGN-3.simple", "ASSIGN-3.stale"),
            ),
            Control(
                "cooperative-sticky",
                without_partitions,
                bugs.withhold_nothing,
                "another one claims",
                ("ASSIGN-5.simple",),
            ),
        ),
        (Control("cooperative-sticky", GIVE, bugs.give_without_a_note, "are noted", ("ASSIGN-5.simple",)),),
    ),
    "sticky_any_racks": ProofOutline(
        ("sticky with racks", "cooperative-sticky with racks"),
        (*summaries.TRUSTED_BY_STICKY, summaries.TRUSTED_RACKS),
        (
            Control("sticky with racks", FILL, bugs.fill_nothing, ASSIGNED_ONCE, beyond_simple("ASSIGN-1")),
            Control("sticky with racks", keep_limit, bugs.keep_all, "above the quota", beyond_simple("ASSIGN-2")),
            Control(
                "cooperative-sticky with racks",
                without_partitions,
                bugs.withhold_nothing,
                WITHHELD,
                beyond_simple("ASSIGN-5"),
            ),
        ),
        (
            Control(
                "cooperative-sticky with racks", GIVE, bugs.give_without_a_note, "are noted", beyond_simple("ASSIGN-5")
            ),
        ),
    ),
    "handover_any_group": ProofOutline(
        ("cooperative-sticky with different subscriptions",),
        (summaries.TRUSTED_COMPARISON,),
        (
            Control(
                "cooperative-sticky with different subscriptions",
                moving_partitions,
                bugs.nothing_moves,
                "only others claim",
                ("ASSIGN-5.mixed",),
            ),
        ),
        assumed=(general_target,),
    ),
    "uniform_any_group": ProofOutline(
        ("server-uniform",),
        summaries.TRUSTED_BY_UNIFORM,
        (
            Control("server-uniform", gets_one_more, bugs.nobody_gets_one_more, "take the longer shares", OWNERS),
            Control("server-uniform", gets_one_more, bugs.everybody_gets_one_more, "take the longer shares", BALANCE),
            Control("server-uniform", gets_one_more, bugs.the_first_get_one_more, "is forced", ("ASSIGN-3.uniform",)),
        ),
    ),
}

PROOFS: Final = (
    proof_of(
        "range_any_group",
        "`assign_range` and `assign_server_range`, for any subscriptions: every partition has exactly one owner, which "
        "subscribes to its topic; the subscribers of a topic get equal numbers of its partitions, or one more; the "
        "result does not depend on the order of any list in the group.",
        (f"for `assign_range`, {groups.NO_RACKS}", f"for `assign_server_range`, {groups.KNOWN_TOPICS}"),
        is_slow=True,
    ),
    proof_of(
        "range_any_racks",
        "`assign_range`, for any subscriptions, claims and racks: every partition has exactly one owner, which "
        "subscribes to its topic, and a topic's subscribers get equal numbers of its partitions, or one more.",
        (),
        is_slow=True,
    ),
    proof_of(
        "round_robin_any_group",
        "`assign_round_robin`, for any subscriptions, claims and racks: it ends, and every partition has exactly one "
        "owner, which subscribes to its topic; if all members subscribe to the same topics, their loads differ by at "
        "most one; the result does not depend on the order of any list in the group.",
        (),
        is_slow=True,
    ),
    proof_of(
        "sticky_any_group",
        "`assign_sticky`: every partition has exactly one owner, and loads differ by at most one. No move is needless: "
        "a member that loses a partition gains none, and has at least the load of each member that gains one. "
        "`assign_cooperative_sticky` returns such an assignment without exactly the partitions that change owner. A "
        "partition's owner is its claimant of the newest generation.",
        (groups.EQUAL_SUBSCRIPTIONS, groups.NO_RACKS, claims.NO_TIES_SENTENCE, groups.CLAIMED_ONCE),
        is_slow=True,
    ),
    proof_of(
        "sticky_any_racks",
        "`assign_sticky`, for any racks and claims: every partition has exactly one owner, and loads differ by at most "
        "one. `assign_cooperative_sticky` returns such an assignment without the partitions that another member claims "
        "from the newest generation. It withholds no other partition, unless two claims of it are from one generation.",
        (groups.EQUAL_SUBSCRIPTIONS, groups.CLAIMED_ONCE),
        is_slow=True,
    ),
    proof_of(
        "handover_any_group",
        "`assign_cooperative_sticky`, for any racks and claims: no member gets a partition that only others claim.",
        (*handover.ASSUMPTIONS, groups.CLAIMED_ONCE),
        is_slow=True,
    ),
    proof_of(
        "uniform_any_group",
        "`assign_same_subscriptions` of the uniform assignor, for any racks: every partition has exactly one owner, "
        "loads differ by at most one, and no move is needless.",
        (groups.EQUAL_SUBSCRIPTIONS, groups.KNOWN_TOPICS, groups.ORDERLY_CLAIMS),
    ),
)
