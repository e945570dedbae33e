"""The plain call checks all that a spec declares, and has one verdict from the command, from Python and in a test."""

from dataclasses import replace

import pytest

import logproof
from logproof import (
    Array,
    Bool,
    Eventually,
    Fairness,
    Id,
    Int,
    Record,
    Refinement,
    SearchOptions,
    Seq,
    Spec,
    action,
    append,
    bound,
)
from logproof.checkers.explore.search import checkpoint
from logproof.checkers.prove import spec_proof, witnesses
from logproof.specs.language import SpecError
from tests.command_line import logproof as command
from tests.command_line import logproof_json

WINDOW = bound("window", 2, low=1, high=4, doc="batches in flight")
OWN_WINDOW = bound("window", 3, low=1, high=4, doc="another bound of that name")
NODE = Id("node", 2)


class Sender(Record):
    """A producer."""

    in_flight = Int(0, 4)


def send(s):
    if s.in_flight >= WINDOW:
        return False
    s.in_flight += 1
    return True


def send_two(s):
    if s.in_flight >= 2:
        return False
    s.in_flight += 1
    return True


def send_by_own_window(s):
    if s.in_flight >= OWN_WINDOW or s.in_flight >= 2:
        return False
    s.in_flight += 1
    return True


def forget(s):
    s.in_flight = 0
    return True


def is_small(s):
    return s.in_flight <= 4


def is_busy(s):
    return s.in_flight > 0


def fills_window(s):
    return s.in_flight == WINDOW


def same(s, upper):
    upper.in_flight = s.in_flight


@action(in_flight=Int(0, 2))
def begin_with(s, in_flight):
    s.in_flight = in_flight


def nothing(_s, _upper):
    pass


BARE = Spec("window", "", Sender, lambda _: None, (send,))
REFINES = (Refinement(BARE, same, {}),)
SAFE = replace(BARE, name="sender", actions=(send_two,), invariants=(is_small,))
RIGHT = replace(SAFE, refines=REFINES, liveness=(Eventually("is_used", is_busy, (Fairness((send_two,)),)),))
LAZY = replace(RIGHT, liveness=(Eventually("is_used", is_busy, ()),))
FORGETFUL = replace(RIGHT, actions=(send_two, forget))
ONLY_REFINES = replace(FORGETFUL, invariants=(), liveness=())
IDLE = replace(FORGETFUL, refines=(Refinement(BARE, nothing, {}),))
SHARED = replace(RIGHT, reachable=(fills_window,))
NAMESAKE = replace(BARE, name="sender", actions=(send_by_own_window,), refines=REFINES)


def subject(name):
    return f"{__file__}:{name}"


def verdict_of(assertion, spec, **arguments):
    try:
        assertion(spec, **arguments)
    except AssertionError as error:
        return "unknown" if "no verdict" in str(error) or "unknown: " in str(error) else "violated"
    return "holds"


@pytest.mark.parametrize(
    ("name", "verdict"),
    [
        ("RIGHT", "holds"),
        ("LAZY", "violated"),
        ("FORGETFUL", "violated"),
        ("ONLY_REFINES", "violated"),
        ("BARE", "unknown"),
        ("IDLE", "unknown"),
    ],
)
def test_each_plain_call_has_the_same_verdict(name, verdict):
    spec = globals()[name]
    assert {
        logproof_json("explore", subject(name))[1]["verdict"],
        logproof_json("prove", subject(name))[1]["verdict"],
        logproof_json("prove", subject(name), "--max-steps", 4)[1]["verdict"],
        logproof.explore(spec).verdict.verdict,
        verdict_of(logproof.assert_holds, spec),
        verdict_of(logproof.assert_proved, spec),
    } == {verdict}


@pytest.mark.parametrize("options", [SearchOptions(), SearchOptions(hash_bits=64)])
def test_a_refinement_is_vacuous_unless_some_step_changes_the_mapped_state(options):
    assert "no step changes what nothing maps to window" in logproof.explore(IDLE, options=options).verdict.reason
    assert logproof.explore(RIGHT, options=options)
    begins_anywhere = replace(BARE, initial=begin_with)
    assert logproof.explore(replace(RIGHT, refines=(Refinement(begins_anywhere, same, {}),)), options=options)


@pytest.mark.parametrize(
    ("flags", "checked"),
    [
        ("", "is_small, refines window, is_used"),
        ("--liveness --refine", "is_small, refines window, is_used"),
        ("--no-liveness", "is_small, refines window"),
        ("--no-refine", "is_small, is_used"),
        ("--property is_small", "is_small"),
        ("--property is_used", "is_used"),
        ("--property is_small --refine", "is_small, refines window"),
        ("--property is_small --liveness", "is_small, is_used"),
    ],
)
def test_an_option_names_what_it_leaves_out(flags, checked):
    code, found = logproof_json("explore", subject("RIGHT"), *flags.split())
    left_out = [name for name in ("refines window", "is_used") if name not in checked]
    assert (code, ", ".join(found["properties"]), found["not_checked"]) == (0, checked, left_out)


def test_options_that_leave_nothing_or_contradict_each_other_give_no_verdict(capsys):
    assert (
        "no property is selected"
        in logproof.explore(ONLY_REFINES, options=SearchOptions(refinements=False)).verdict.reason
    )
    assert command("explore", subject("RIGHT"), "--liveness", "--no-liveness")[0] == 2
    assert "contradict each other" in capsys.readouterr().err


def test_further_searches_take_the_same_options(tmp_path):
    further = "--graph", tmp_path / "graph.dot", "--unneeded-guards", "--unneeded-parts", "--coverage"
    code, lines = command("explore", subject("RIGHT"), *further)
    assert (code, (tmp_path / "graph.dot").exists()) == (0, True)
    assert "of 1 guard and 1 effect, the search without liveness needs 2" in lines


def test_the_checkpoint_of_a_search_without_refinements_names_its_option(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(checkpoint, "SAVE_AT_LEAST", 20)
    search = "explore", "exactly_once", "--checkpoint", tmp_path / "saved", "--max-states", 3_000
    assert command(*search, "--no-refine")[1][1].startswith("unknown: stopped at")
    assert command(*search) == (2, [])
    assert "use the same spec and arguments with --no-refine" in capsys.readouterr().err


def test_no_proof_passes_what_it_can_only_search():
    code, lines = command("prove", subject("SHARED"))
    assert (code, lines[2]) == (2, "proved for every size: is_small")
    assert lines[1].startswith("unknown: no induction can prove refines window, is_used, ")
    assert lines[1].endswith("--no-refine --no-liveness")
    assert command("prove", subject("SHARED"), "--no-refine", "--no-liveness")[0] == 0
    assert logproof.assert_proved(SHARED, refinements=False, liveness=False).is_for_every_size
    assert logproof.assert_proved(SHARED, window=2).searched == ("refines window", "is_used")
    assert verdict_of(logproof.assert_proved, replace(RIGHT, constraints=(is_small,))) == "unknown"


# -------------------------------------------------------------------------------------------------------- shared bounds


@pytest.mark.parametrize("window", [1, 2, 3, 4])
def test_a_shared_bound_reaches_the_upper_spec(window):
    correct = replace(BARE, name="sender", refines=REFINES)
    assert logproof.explore(correct, window=window).verdict.verdict == "holds"
    sends_two = replace(SHARED, may_be_vacuous=(fills_window,))
    assert logproof.explore(sends_two, window=window).verdict.verdict == ("violated" if window == 1 else "holds")


def test_a_value_in_the_refinement_goes_first():
    spec = replace(SHARED, refines=(Refinement(BARE, same, {"window": WINDOW + 1}),))
    assert logproof.explore(spec, window=1).verdict.verdict == "holds"


def test_another_bound_of_the_same_name_needs_a_value():
    assert logproof.explore(NAMESAKE).verdict.verdict == "holds"
    with pytest.raises((SpecError, logproof.UserError), match="window has another bound of that name"):
        logproof.explore(NAMESAKE, window=1)


# ---------------------------------------------------------------------------------------- liveness after another search


class Nodes(Record):
    """Interchangeable nodes."""

    is_up = Array(Bool(), NODE)


@action(node=NODE)
def start(s, node):
    s.is_up[node] = True
    return True


def all_are_up(s):
    return all(is_up for is_up in s.is_up)


def first_is_not_alone(s):
    return s.is_up[0] or not s.is_up[1] or s.is_up[1]


def nodes(fairness):
    return Spec("nodes", "", Nodes, lambda _: None, (start,), liveness=(Eventually("all_start", all_are_up, fairness),))


@pytest.mark.parametrize("option", ["symmetry", "hash_bits", "spill"])
def test_liveness_is_checked_after_any_kind_of_search(option, tmp_path):
    options = SearchOptions(**{"hash_bits": {"hash_bits": 64}, "spill": {"spill": tmp_path}}.get(option, {}))
    fair = logproof.explore(nodes((Fairness((start,), each=True),)), options=options)
    assert (fair.verdict.verdict, fair.distinct_states, fair.symmetric) == ("holds", 3, True)
    assert fair.notes[-1].endswith("without symmetry: 4 states")
    assert logproof.explore(nodes(()), options=options).verdict.broken == "all_start"


def test_liveness_that_does_not_fit_the_limit_is_unknown():
    found = logproof.explore("classic_group", options=SearchOptions(max_states=100_000))
    assert found.verdict.reason.startswith("only liveness is not decided, which --no-liveness leaves out: stopped at ")


def test_a_forced_symmetry_gives_no_pass():
    spec = replace(nodes(()), liveness=(), invariants=(first_is_not_alone,))
    assert logproof.explore(spec).verdict.verdict == "holds"
    assert "forced symmetry" in logproof.explore(spec, options=SearchOptions(symmetric=True)).verdict.reason


# ------------------------------------------------------------------------------- a proof whose search can't be finished


class Retries(Record):
    """A sequence that overflows long before the last stage."""

    attempts = Seq(Int(0, 1), WINDOW)
    stage = Int(0, 9)


def retry(s):
    append(s.attempts, 1)
    return True


def advance(s):
    if s.stage >= 8:
        return False
    s.stage += 1
    return True


def is_within_stages(s):
    return s.stage <= 8


def is_done(s):
    return s.stage == 8


def is_beyond(s):
    return s.stage == 9


@pytest.mark.parametrize(("goal", "verdict"), [(is_done, "holds"), (is_beyond, "unknown")])
def test_what_must_be_reachable_is_looked_for_after_an_overflow(goal, verdict, monkeypatch):
    monkeypatch.setattr(witnesses, "TRIED_STEPS_MAX", 1_000)
    spec = Spec("retries", "", Retries, lambda _: None, (retry, advance), (is_within_stages,), reachable=(goal,))
    assert verdict_of(logproof.assert_proved, spec) == verdict


@pytest.mark.parametrize(("goal", "verdict"), [(is_done, "holds"), (is_beyond, "unknown")])
def test_what_must_be_reachable_is_looked_for_beyond_the_first_states(goal, verdict, monkeypatch):
    monkeypatch.setattr(witnesses, "TRIED_STEPS_MAX", 0)
    monkeypatch.setattr(spec_proof.search, "__defaults__", (3, 3))
    spec = Spec("retries", "", Retries, lambda _: None, (advance,), (is_within_stages,), reachable=(goal,))
    assert verdict_of(logproof.assert_proved, spec) == verdict
