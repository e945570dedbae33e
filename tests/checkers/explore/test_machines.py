"""The explorer against slow plain Python on random small specs: counts, depths, verdicts, refinement, liveness."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations

import numpy as np
import pytest

from logproof.checkers.counterexample.replay import Replayed, replay_violation
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.liveness.liveness import check_liveness
from logproof.checkers.explore.options import Exploration, SearchOptions
from logproof.checkers.explore.search import breadth_first as search_module
from logproof.checkers.explore.search.state_store import OutOfMemory, Store
from logproof.checkers.results.verdict import Verdict, Violated
from logproof.specs.language import Eventually, contains
from tests.checkers.explore.machines import FAIRNESS, ROWS, SPEC, Table, at_goal, drawn, triggered
from tests.seed_blocks import deep_blocks

MEMORY = 1 << 24
PROPERTIES = ("not_bad", "allowed")


def problems(seed: int, **more: object) -> list[str]:
    """What the explorer says of a random machine that is not so."""
    table = drawn(seed)
    refine, deadlock = bool(seed & 1), bool(seed & 2)
    options = SearchOptions(
        properties=(*PROPERTIES, "refines upper") if refine else None,
        deadlock=deadlock,
        workers=1 + seed % 2,
        memory_bytes=MEMORY,
        hash_bits=64 if seed % 5 == 4 else 0,
    )
    result = explore(table.instance, replace(options, **more))
    broken = table.violations(refine=refine, deadlock=deadlock)
    if broken:
        return wrong_violation(table, result.verdict, broken)
    return [*wrong_counts(table, result), *wrong_liveness(table)]


def wrong_violation(table: Table, verdict: Verdict, broken: set[tuple[str, int]]) -> list[str]:
    """The verdict must be one of the shortest violations, and replay."""
    shortest = min(depth for _, depth in broken)
    if not isinstance(verdict, Violated):
        return [f"{verdict.verdict}, but these are violated: {sorted(broken)}"]
    if (verdict.broken, verdict.trace.depth) not in broken or verdict.trace.depth != shortest:
        return [f"{verdict.broken} after {verdict.trace.depth} steps, but the violations are {sorted(broken)}"]
    replayed = replay_violation(table.instance, verdict)
    return [] if isinstance(replayed, Replayed) else [f"{verdict.broken} is not replayed: {replayed}"]


def wrong_counts(table: Table, result: Exploration) -> list[str]:
    """The figures of a search that went to its end."""
    fired = [sum(node in targets for node in table.depth) for targets in table.steps]
    met = [depth for node, depth in table.depth.items() if node in table.met]
    actions = {"first": fired[0], "second": fired[1], "third": fired[2] + fired[3]}
    expected = {
        "distinct_states": len(table.depth),
        "transitions": sum(fired),
        "max_depth": max(table.depth.values()),
        "fired": actions,
        "reached": {"is_met": min(met, default=None)},
    }
    changes = any(target != node for node in table.depth for target in table.leads(node))
    verdict = "holds" if all(actions.values()) and met and changes else "unknown"
    wrong = [f"{name} is {getattr(result, name)}, not {value}" for name, value in expected.items()
             if getattr(result, name) != value]  # fmt: skip
    return wrong if result.verdict.verdict == verdict else [*wrong, f"{result.verdict}, not {verdict}"]


def wrong_liveness(table: Table) -> list[str]:
    """The liveness properties; a trigger that never holds leaves one unknown."""
    found = check_liveness(table.instance, None, SearchOptions(properties=(), memory_bytes=MEMORY)).verdicts
    expected = {
        "always_again": "holds" if table.lives(with_trigger=False) else "violated",
        "answered": "holds" if table.lives(with_trigger=True) else "violated",
    }
    expected["stays"] = "holds" if table.stays() else "violated"
    if not table.trigger & set(table.depth):
        expected["answered"] = "unknown"
    wrong = [f"{name} is {found[name].verdict}, not {value}" for name, value in expected.items()
             if found[name].verdict != value]  # fmt: skip
    for name, verdict in found.items():
        if isinstance(verdict, Violated) and not isinstance(replay_violation(table.instance, verdict), Replayed):
            wrong.append(f"{name} is not replayed")
    return wrong


@pytest.mark.parametrize("seeds", [pytest.param(range(40), id="40"), *deep_blocks(range(40, 2_000), 240)])
@pytest.mark.parametrize("tasks", [1, 8])
def test_the_explorer_says_of_random_specs_what_is_true(
    monkeypatch: pytest.MonkeyPatch, seeds: range, tasks: int
) -> None:
    monkeypatch.setattr(search_module, "CHUNK_SIZE", 1)
    monkeypatch.setattr(search_module, "CHUNKS_PER_ROUND", tasks)
    assert {seed: wrong for seed in seeds[tasks % 2 :: 2] if (wrong := problems(seed))} == {}


@pytest.mark.parametrize("seeds", [range(30), *deep_blocks(range(30, 2_000), 240)], ids=len)
def test_thin_levels_in_machine_code_find_the_same(monkeypatch, seeds):
    monkeypatch.setattr(search_module, "THIN_DEPTH_MIN", -1)
    assert {seed: wrong for seed in seeds if (wrong := problems(seed))} == {}


@pytest.mark.parametrize("seeds", [range(8), pytest.param(range(8, 300), marks=pytest.mark.deep)], ids=len)
def test_a_search_on_disk_finds_the_same(monkeypatch, tmp_path, seeds):
    right = Store.make_room

    def full_after_the_initial_states(store, incoming):
        if store.count:
            raise OutOfMemory
        return right(store, incoming)

    def problems_on_disk(seed):
        with monkeypatch.context() as patch:
            patch.setattr(Store, "make_room", full_after_the_initial_states)
            patch.setattr(f"{__name__}.wrong_liveness", lambda _: [])
            return problems(seed, spill=tmp_path, hash_bits=0)

    assert {seed: wrong for seed in seeds if (wrong := problems_on_disk(seed))} == {}


CONSTRAINED = replace(SPEC, constraints=(triggered,))


@pytest.mark.parametrize("seeds", [range(40), *deep_blocks(range(40, 2_000), 240)], ids=len)
def test_a_state_outside_a_constraint_is_checked_but_not_counted_or_expanded(seeds):
    for whole in map(drawn, seeds):
        table = whole.within(whole.trigger)
        result = explore(whole.instance_of(CONSTRAINED), SearchOptions(memory_bytes=MEMORY, workers=1))
        if broken := table.violations(refine=False, deadlock=False):
            assert wrong_violation(whole, result.verdict, broken) == []
        else:
            inside = {node: depth for node, depth in table.depth.items() if node in whole.trigger}
            assert (result.distinct_states, result.max_depth) == (len(inside), max(inside.values(), default=0))
            assert result.transitions == sum(len(whole.leads(node)) for node in inside)
            assert result.verdict.verdict != "violated"


def is_inside(s):
    return not contains(s.bad, s.at)


CUT_OFF = replace(
    SPEC,
    invariants=(),
    constraints=(is_inside,),
    liveness=(*SPEC.liveness, Eventually("once", at_goal, FAIRNESS, once=True)),
)


def liveness_when_cut_off(whole):
    """The verdicts that are due if no step is taken from a bad node. Fairness is that of the whole machine."""
    cut = whole.within(frozenset(whole.depth) - whole.bad)
    seen, waiting = set(cut.depth), set(cut.depth) - whole.goal
    due = {
        "always_again": (waiting, seen),
        "stays": (seen, seen),
        "answered": (cut.closure(waiting & whole.trigger, waiting),) * 2,
        "once": (cut.closure(waiting & whole.starts, waiting),) * 2,
    }
    for name, (loop, undecided) in due.items():
        parts = (frozenset(c) for size in range(len(loop)) for c in combinations(loop - whole.bad, size + 1))
        if any(not some <= whole.goal and whole.is_connected(some) and whole.is_fair(some) for some in parts):
            yield name, "violated"
        else:
            is_vacuous = name == "answered" and not seen & whole.trigger
            yield name, "unknown" if is_vacuous or undecided & whole.bad else "holds"


@pytest.mark.parametrize("seeds", [range(40), *deep_blocks(range(40, 2_000), 240)], ids=len)
def test_a_state_outside_a_constraint_gives_neither_a_false_lasso_nor_a_pass(seeds):
    met = set()
    for seed in seeds:
        whole = replace(drawn(seed), bad=drawn(seed + 1).goal)
        if whole.violations(refine=False, deadlock=False) & {(f, d) for f in ("range", "assertion") for d in range(99)}:
            continue
        instance = whole.instance_of(CUT_OFF)
        result = check_liveness(instance, None, SearchOptions(properties=(), memory_bytes=MEMORY, workers=1))
        found, seen = result.verdicts, whole.within(frozenset(whole.depth) - whole.bad).depth.keys()
        assert {name: verdict.verdict for name, verdict in found.items()} == dict(liveness_when_cut_off(whole)), seed
        for verdict in found.values():
            assert not isinstance(verdict, Violated) or isinstance(replay_violation(instance, verdict), Replayed)
        if found["answered"].verdict == "holds":
            assert replace(whole, trigger=whole.trigger & seen).lives(with_trigger=True)
            assert any("beyond it are not" in note for note in result.exploration.notes) == bool(seen & whole.bad)
        if found["once"].verdict == "holds":
            assert replace(whole, trigger=whole.starts).lives(with_trigger=True)
        met |= {verdict.verdict for verdict in found.values() if seen & whole.bad}
    assert met == {"holds", "unknown", "violated"}


def test_a_deadlock_is_found_before_a_step_that_fails_from_the_same_level(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(search_module, "CHUNK_SIZE", 1)
    monkeypatch.setattr(search_module, "CHUNKS_PER_ROUND", 1)
    assert problems(322) == []
    assert {("deadlock", 0), ("range", 1)} <= drawn(322).violations(refine=False, deadlock=True)


def test_the_random_specs_are_of_all_kinds() -> None:
    tables = [drawn(seed) for seed in range(200)]
    broken = {what for table in tables for what, _ in table.violations(refine=True, deadlock=True)}
    assert broken == {"not_bad", "deadlock", "refines upper", "range", "assertion", "allowed"}
    assert {table.stays() for table in tables if table.lives(with_trigger=False)} == {True, False}
    alive = {(table.lives(with_trigger=False), table.lives(with_trigger=True)) for table in tables}
    assert alive == {(True, True), (False, True), (False, False)}
    assert np.mean([not table.violations(refine=False, deadlock=False) for table in tables]) > 0.3
    assert all(len(table.steps) == len(ROWS) for table in tables)
