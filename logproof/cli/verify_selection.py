"""Which guarantees and which checks the arguments of `logproof verify` select. Neither git nor the cache has a say."""

from argparse import Namespace
from collections.abc import Collection, Sequence
from dataclasses import replace
from typing import cast

from logproof.checkers.results.verdict import UserError
from logproof.checkers.verify.check import EFFORTS, PAIRS, GuaranteeCheck, Pairs
from logproof.specs.catalogue.guarantees import AREA_WORDS, AREAS, CORE, CORE_GUARANTEES, GUARANTEES
from logproof.specs.language.nearest_names import hint_for
lazy from logproof.checkers.verify import catalogue, core, proofs
lazy from logproof.checkers.verify.fuzzing import at_later_seeds

Selection = tuple[Sequence[GuaranteeCheck], Sequence[GuaranteeCheck]]
"""The checks to run, and those that are left to a larger budget."""


def select_guarantees(names: Sequence[str]) -> frozenset[str]:
    """The guarantees that the arguments name in any case, or all of them without arguments. Raises UserError."""
    selected: set[str] = set()
    for name in names:
        wanted = AREA_WORDS.get(name.lower(), name.upper())
        members = {known for known, guarantee in GUARANTEES.items() if wanted in {known, guarantee.area}}
        if name.lower() == CORE:
            members = set(CORE_GUARANTEES)
        if not members:
            choices = CORE, *AREAS, *AREA_WORDS, *GUARANTEES
            hint = hint_for(name, choices, f"choose from {', '.join(choices)}")
            raise UserError(f"unknown guarantee {name}; {hint}")
        selected |= members
    return frozenset(selected) or frozenset(GUARANTEES)


def names_without(names: Sequence[str], checked: Collection[str]) -> list[str]:
    """The arguments, each a guarantee or an area, of which no guarantee is among the `checked` ones."""
    return [name for name in names if select_guarantees([name]).isdisjoint(checked)]


def select_checks(
    names: Sequence[str], effort: str, *, pairs: Pairs = "some"
) -> tuple[list[GuaranteeCheck], list[GuaranteeCheck]]:
    """The checks that support the named guarantees: those to run at an effort, and the others of `verify`.

    With --quick, a guarantee of the core gets only checks that `verify core --quick` has, unless others are named too.
    At any effort, a proof comes with those on which it rests. Raises UserError if there are none to run.
    """
    ids = select_guarantees(names)
    other_names = [name for name in names if name.lower() != CORE]
    has_quick_core = effort == "quick" and len(other_names) < len(names)
    other_ids = select_guarantees(other_names) - CORE_GUARANTEES if other_names else frozenset()
    affordable = EFFORTS[: EFFORTS.index(effort) + 1]

    def is_run(check: GuaranteeCheck) -> bool:
        if PAIRS.index(check.pairs) > PAIRS.index(pairs):
            return False
        if pairs != "some" and check.scene is not None and check.effort != "deep":
            return True
        if has_quick_core:
            return core.is_in_quick_core(check) or (check.effort in affordable and bool(check.guarantees & other_ids))
        if effort == "quick" and ids <= CORE_GUARANTEES:
            is_quick = check.effort == "quick" and core.is_in_quick_core(check)
            return is_quick and not core.lacks_the_clients_for(check, ids)
        return check.effort in affordable

    supporting = [check for check in catalogue.all_checks() if check.guarantees & ids]
    names_run = {check.name for check in supporting if is_run(check)}
    names_run |= proofs.checks_beneath((check for check in supporting if check.name in names_run), ids)
    checks = [check for check in supporting if check.name in names_run]
    if not checks:
        reason = f"its checks need more than --{effort}" if supporting else "there is no evidence for it yet"
        raise UserError(f"nothing to check for {', '.join(sorted(ids))}: {reason}")
    if has_quick_core:  # so that the slow proofs start first, and don't run alone at the end
        checks = [replace(check, effort="quick") for check in checks]
    return checks, [check for check in supporting if is_in_plain_verify(check) and check.name not in names_run]


def is_in_plain_verify(check: GuaranteeCheck) -> bool:
    return check.effort != "deep" and check.pairs != "all"


def pairs_of(arguments: Namespace) -> Pairs:
    """Most pairs of faults take a processor many minutes. So a run that is meant to be short has only some."""
    if arguments.pairs is not None:
        return cast("Pairs", arguments.pairs)
    is_whole = not arguments.ids or CORE in map(str.lower, arguments.ids)
    is_short = arguments.effort == "quick" or arguments.max_seconds is not None or not is_whole
    return "some" if is_short and arguments.effort != "deep" else "most"


def checks_for(arguments: Namespace) -> Selection:
    """The checks that a command line runs, and those that it leaves to a larger budget. Raises UserError."""
    checks, left_out = select_checks(arguments.ids, arguments.effort, pairs=pairs_of(arguments))
    return [at_later_seeds(check, arguments.seed or 0) for check in checks], left_out
