"""Each kind of thing that a proof assumes, with an edit that makes it false. No such proof holds."""

from dataclasses import replace

import pytest

from logproof import Array, Bool, Int, Record, Spec, action, bound, together
from logproof.checkers.prove import included
from logproof.checkers.prove.catalogue import with_foundations
from logproof.checkers.prove.every_size.hypotheses_file import write_table
from logproof.checkers.prove.every_size.obligations import FAULTS, ForEachValue, Obligations, Part, Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.logic.hints import Hints
from logproof.checkers.prove.proof import OBLIGATIONS
from logproof.cli import prove as command
from logproof.specs.language.instance import at

SIZE = bound("size", 2, low=1, high=4, doc="records")
EAGER = bound("eager", 0, low=0, high=1, doc="a switch")
SLACK = bound("slack", 0, low=0, high=3, doc="a size that is 0 by default")
WATCHED = bound("watched", 0, low=0, high=3, doc="a record")


class Log(Record):
    """The state of the part."""

    end = Int(0, SIZE)
    committed = Int(0, SIZE)
    is_compacted = Bool()


@action(is_compacted=Bool())
def create(s, is_compacted):
    s.is_compacted = is_compacted


@action()
def append(s):
    if s.end == SIZE:
        return False
    s.end += 1
    return True


@action(offset=Int(0, SIZE))
def commit(s, offset):
    if not s.committed < offset <= s.end:
        return False
    s.committed = offset
    return True


def commits_are_written(s):
    return s.committed <= s.end


def something_grows(before, after):
    return after.end + after.committed > before.end + before.committed


def changes_or_is_compacted(before, after):
    return before != after


class Read(Log):
    """The state of the whole."""

    position = Int(0, SIZE)


def poll(s):
    s.position = s.committed
    return True


def reads_what_is_written(s):
    return s.position <= s.end


LOG = Spec("log", "", Log, create, (append, commit))
OF_LOG = Theorem(at(LOG), (commits_are_written,), step_properties=(something_grows, changes_or_is_compacted))


def reader(*actions, initial=create, state=Read, part=OF_LOG, **changes):
    spec = Spec("reader", "", state, initial, (append, *(actions or (commit, poll))))
    theorem = Theorem(at(spec), (reads_what_is_written,), given=(commits_are_written,), part=Part("log", part))
    return replace(theorem, **changes)


@pytest.fixture
def prove(monkeypatch):
    """Proves a theorem as `logproof prove` does, with the proof of its part. No claims of these two are stored."""
    monkeypatch.setattr("logproof.checkers.prove.included.weakened_claims", lambda *_, **__: [])

    def run(theorem, of_part=OF_LOG):
        by_name = {"log": of_part, "whole": theorem}
        declared = {name: ProtocolProof(name, lambda _, one=one: one).as_proof("") for name, one in by_name.items()}
        catalogue = with_foundations(declared)
        monkeypatch.setattr(command, "proofs", lambda: catalogue)
        result = command.prove_with_parts(catalogue["whole"], {}, OBLIGATIONS, deep=False)
        return result.verdict, result.detail

    return run


# --------------------------------------------------------------------------------------------- the invariants of a part


def follow(s, offset):
    s.position = offset


def is_caught_up(s):
    return s.position == s.committed


def never_compact(s):
    s.is_compacted = False


@action(offset=Int(0, SIZE))
def commit_by_hand(s, offset):
    return s.position == 0 and commit(s, offset)


@pytest.mark.parametrize(
    "theorem",
    [
        reader(),
        reader(together(is_caught_up, commit, follow), poll),
        reader(commit_by_hand, poll),
        reader(initial=together(create, never_compact)),
    ],
    ids=["own step", "joint step", "calls the part", "fewer initial states"],
)
def test_the_whole_may_add_guards_and_effects_on_its_own_fields(prove, theorem):
    assert prove(theorem) == ("holds", "")


def truncate(s):
    s.end = s.position
    return True


def commit_all(s):
    s.committed = SIZE


@action(offset=Int(0, SIZE))
def commit_anyway(s, offset):
    if not commit(s, offset):
        s.committed = offset
    return True


@pytest.mark.parametrize(
    ("theorem", "problem"),
    [
        (reader(commit, poll, truncate), "truncate: end changes only by a step of log"),
        (reader(together(commit, commit_all), poll), "commit: committed changes only by a step of log"),
        (reader(commit_anyway, poll), "commit_anyway: log allows the step"),
        (reader(initial=commit_all), "initial: the fields of log begin in one of its initial states"),
    ],
    ids=["own step", "joint step", "without the guard", "initial state"],
)
def test_the_whole_must_not_change_its_part(prove, theorem, problem):
    assert prove(theorem) == ("unknown", f"{problem}: not proved")


def nothing_is_committed(s):
    return s.committed == 0


class Redeclared(Read):
    """A field of the part with another type."""

    is_compacted = Int(0, 2)


@pytest.mark.parametrize(
    ("theorem", "problem"),
    [
        (reader(given=(nothing_is_committed,)), "nothing_is_committed is given, but log does not prove it"),
        (replace(reader(), part=None), "commits_are_written is given, but the theorem names no part that proves it"),
        (reader(part=replace(OF_LOG, instance=at(replace(LOG, doc="Another.")))), "no proof log that `verify` runs"),
        (reader(state=Redeclared), "the field is_compacted is not declared as in log"),
        (reader(given_steps=(changes_or_is_compacted,)), "safety: changes_or_is_compacted reads only the fields of"),
    ],
    ids=["not proved there", "no part", "another spec", "another type", "whole states"],
)
def test_what_is_given_must_be_what_the_part_proves(prove, theorem, problem):
    verdict, detail = prove(theorem)
    assert (verdict, detail[: len(problem)]) == ("unknown", problem)


def test_the_part_must_cover_the_same_sizes(prove):
    assert prove(reader(), replace(OF_LOG, fixed=("size",))) == ("unknown", "log does not cover each value of size")


def test_a_proof_holds_only_if_that_of_its_part_does(prove):
    false_part = replace(OF_LOG, conjuncts=(commits_are_written, nothing_is_committed))
    verdict, detail = prove(reader(), false_part)
    assert (verdict, detail.splitlines()[0]) == ("unknown", "it takes invariants from log, whose proof is violated:")


def never_polls(before, after):
    return after.position == before.position


def test_a_step_property_of_the_part_says_nothing_of_other_steps(prove):
    """Nothing grows in `poll`. With that as a hypothesis, anything would follow."""
    verdict, detail = prove(reader(given_steps=(something_grows,), step_properties=(never_polls,)))
    assert (verdict, detail.splitlines()[0]) == ("violated", "poll: never_polls: not inductive")


@action(offset=Int(0, SIZE))
def asserts_the_guard(s, offset):
    assert offset <= s.end
    return commit(s, offset)


def test_the_state_after_a_step_does_not_excuse_its_faults():
    obligations = Obligations(reader(asserts_the_guard)).of_section("asserts_the_guard")
    (of_faults,) = (one for one in obligations if one.name == FAULTS)
    assert set(of_faults.hypotheses) == {"commits_are_written", "reads_what_is_written"}


# ---------------------------------------------------------------------------------------------- one record for all


class Marks(Record):
    """Which records are lost, and whether the watched one was seen."""

    is_lost = Array(Bool(), SIZE)
    is_seen = Bool()


@action(offset=Int(0, SIZE - 1))
def look(s, offset):
    s.is_seen = s.is_seen or offset == WATCHED
    s.is_lost[offset] = False
    return True


@action(offset=Int(0, SIZE - 1))
def lose_another(s, offset):
    if offset == WATCHED:
        return False
    s.is_lost[offset] = True
    return True


@action(offset=Int(0, SIZE - 1))
def lose_silently(s, offset):
    s.is_lost[offset] = offset != WATCHED
    return True


def none_is_lost(s):
    return not any(is_lost for is_lost in s.is_lost)


def watched_is_kept(s):
    return not any(is_lost for offset, is_lost in enumerate(s.is_lost) if offset == WATCHED)


def later_watched_is_kept(s):
    return WATCHED == 0 or watched_is_kept(s)


@pytest.mark.parametrize(
    ("step", "proved", "problem"),
    [
        (look, watched_is_kept, ""),
        (lose_another, watched_is_kept, "lose_another: watched does not decide whether the step is possible"),
        (lose_silently, watched_is_kept, "safety: none_is_lost follows from watched_is_kept for each watched"),
        (look, later_watched_is_kept, "safety: none_is_lost follows from later_watched_is_kept for each watched"),
    ],
)
def test_one_record_stands_for_all_only_if_its_choice_changes_no_run(prove, step, proved, problem):
    spec = Spec("marks", "", Marks, lambda _: None, (step,), invariants=(proved,))
    verdict, detail = prove(Theorem(at(spec), (proved,), generalised=(ForEachValue(none_is_lost, proved, "watched"),)))
    assert (verdict, detail.partition(": not proved")[0]) == ("unknown" if problem else "holds", problem)


# ---------------------------------------------------------------------------------------------- lemmas, hints, searches


@action(offset=Int(0, SIZE))
def commit_eagerly(s, offset):
    if offset > s.end + SLACK and EAGER == 0:
        return False
    s.committed = offset
    return True


def with_commit(step, **changes):
    return replace(Theorem(at(replace(LOG, actions=(append, step))), (commits_are_written,)), **changes)


@pytest.mark.parametrize(("fixed", "changed"), [("slack", "eager"), ("eager", "slack")])
def test_a_counterexample_is_found_at_another_value_of_a_new_bound(fixed, changed):
    theorem = with_commit(commit_eagerly, fixed=(fixed,))
    prover = ProtocolProof("log", lambda _: theorem).prover(theorem)
    (obligation,) = (one for one in Obligations(theorem).of_section("commit_eagerly") if one.name != "ranges")
    assert prover.search(obligation).counterexample.instance.bounds == {"size": 2, fixed: 0, changed: 1}


def nothing_happens(before, after):
    return before.committed == after.committed


def is_never_behind(s):
    return s.committed == s.end


@action(offset=Int(0, SIZE))
def commit_any(s, offset):
    s.committed = offset
    return True


@pytest.mark.parametrize(
    ("changes", "problem"),
    [
        ({"consequences": (is_never_behind,)}, "safety: is_never_behind: not inductive"),
        ({"step_lemmas": (nothing_happens,)}, "commit: nothing_happens: not inductive"),
    ],
)
def test_a_false_lemma_is_not_taken_on_trust(prove, changes, problem):
    verdict, detail = prove(with_commit(commit, **changes))
    assert (verdict, detail.splitlines()[0]) == ("violated", problem)


def test_a_constraint_is_no_hypothesis(prove):
    spec = replace(LOG, actions=(append, commit_any), constraints=(commits_are_written,))
    assert prove(Theorem(at(spec), (commits_are_written,)))[0] == "violated"


def test_stored_hypotheses_and_cores_of_the_correct_code_prove_no_edit(prove, tmp_path, monkeypatch):
    correct = with_commit(commit)
    hints = Hints({}, learns=True)
    prover = replace(ProtocolProof("whole", lambda _: correct).prover(correct), hints=hints)
    assert all(prover.check(one, None).hypotheses is not None for one in Obligations(correct).all())
    circular = ["commits_are_written after the step", "no such invariant"]
    for folder, table in ("CORES", hints.used()), ("HYPOTHESES", {"commit: commits_are_written": circular}):
        monkeypatch.setattr(included, folder, tmp_path / folder)
        (tmp_path / folder).mkdir()
        write_table(tmp_path / folder / "whole.json", table)
    assert prove(correct)[0] == "holds"
    assert prove(with_commit(together(commit_any, name="commit")))[0] == "violated"
