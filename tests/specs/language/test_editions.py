"""What was written for an earlier release of a spec works with today's spec, by each kind of declared change."""

from dataclasses import replace

import pytest
from hypothesis import settings
from hypothesis.stateful import run_state_machine_as_test

import logproof
from logproof.checkers.counterexample.earlier_editions import from_earlier_release
from logproof.checkers.counterexample.file_format import Counterexample, RecordedStep
from logproof.specs.catalogue import all_specs
from logproof.specs.language import Bool, Int, Record, Spec, SpecError, action, bound
from logproof.specs.language.changes import ChangesSince
from logproof.specs.language.editions import editions_of
from logproof.specs.language.instance import at, variants
from logproof.specs.language.schema import show_path
from logproof.testing.notes import take_notes

SIZE = bound("size", 3, low=1, high=9, doc="records")
CRASHES = bound("crashes", 1, low=0, high=1, doc="1 if the log can be lost")


class State(Record):
    """Release 1 had the field `end`, under the name `length`."""

    end = Int(0, SIZE)
    is_open = Bool()
    is_tagged = Bool()


def initial(s):
    s.end = 0


def open_log(s):
    if s.is_open:
        return False
    s.is_open = True
    return True


@action(count=Int(1, 2), tag=Bool())
def append(s, count, tag):
    if not s.is_open or s.end + count > SIZE:
        return False
    s.end = s.end + count
    s.is_tagged = tag
    return True


def crash(s):
    if not CRASHES or s.end == 0:
        return False
    s.end = 0
    return True


def drop_last(s):
    if s.end == 0:
        return False
    s.end = s.end - 1
    return True


SINCE_2 = ChangesSince(
    "2", added_actions=("crash",), added_bounds={"crashes": 0}, renamed_parameters={"append": {"records": "count"}}
)
SINCE_1 = ChangesSince(
    "1",
    hidden_actions=("open_log",),
    removed_actions=(drop_last,),
    renamed_actions={"write": "append"},
    added_parameters={"append": ("tag",)},
    renamed_parameters={"append": {"n": "count"}},
    renamed_bounds={"capacity": "size"},
    removed_bounds={"writers": 1},
    added_fields=("is_open", "is_tagged"),
    renamed_fields={"length": "end"},
)
SPEC = Spec("log", "A log.", State, initial, (open_log, append, crash), changes=(SINCE_2, SINCE_1))


def step(name, state=None, **parameters):
    return {"action": name, "parameters": parameters, "state": state or {}}


@pytest.mark.parametrize(
    ("steps", "verdict", "release"),
    [
        ([step("open_log"), step("append", count=2, tag=True), step("crash")], "holds", None),
        ([step("open_log"), step("append", records=2, tag=True)], "holds", None),
        ([step("write", {"length": 2}, n=2), step("drop_last", {"length": 1})], "holds", "1"),
        ([step("write", {"length": 1}, n=2)], "violated", "1"),
        ([step("write", n=1), step("write", {"length": 1}, n=1)], "violated", "1"),
        ([step("append", count=1, tag=False)], "violated", None),
        ([step("append", records=1)], "violated", "2"),
    ],
    ids=["today", "old parameter", "oldest", "wrong field", "no hidden crash", "no hidden step", "none for release 2"],
)
def test_a_trace_is_judged_by_the_release_whose_names_it_has(steps, verdict, release):
    (result,) = logproof.check_trace(steps, SPEC).specs
    assert result.verdict == verdict
    assert [remark.split()[-1] for remark in result.remarks] == ([release] if release else [])


def test_a_trace_with_the_names_of_two_releases_is_refused():
    with pytest.raises(logproof.UserError, match="no longer has drop_last, and no earlier release has that with crash"):
        logproof.check_trace([step("drop_last"), step("crash")], SPEC)


def test_an_old_bound_works_or_is_refused():
    assert at(SPEC, capacity=5, writers=1).bounds == {"size": 5, "crashes": 1}
    assert SPEC.all_changes.with_old_bounds({"size": 5}) == {"size": 5, "capacity": 5, "writers": 1}
    with pytest.raises(SpecError, match="writers=2: log now always has 1"):
        at(SPEC, writers=2)
    with pytest.raises(SpecError, match="another value under its other name"):
        at(SPEC, capacity=5, size=4)
    with pytest.raises(logproof.UserError, match="writers=2"):
        logproof.check_trace([step("write", n=1)], SPEC, writers=2)


class OldLog:
    """A class for release 1."""

    def __init__(self):
        self.length = 0

    def write(self, n):
        self.length += n

    def drop_last(self):
        self.length -= 1

    def state(self):
        return {"length": self.length}


class OldLogThatLosesAll(OldLog):
    """The later action `crash` must not explain this."""

    def drop_last(self):
        self.length = 0


class OldLogThatRefuses(OldLog):
    """That the hidden step `open_log` may be missing must not explain this."""

    refuses_with = False

    def write(self, n):
        return n < 0


class LogWithWrongCrash(OldLog):
    """Its other methods would also fit release 2."""

    def open_log(self):
        pass

    def append(self, **arguments):
        self.length += arguments.get("count") or arguments["records"]

    def crash(self):
        self.length += 1


@pytest.mark.ignores_notes
def test_an_old_class_gets_the_calls_of_its_release():
    take_notes()
    programs = logproof.assert_in_step(SPEC, OldLog, length=3, capacity=4)
    assert set(programs.steps) == {"write", "drop_last"}
    assert (
        "OldLog ran in step with log of release 1; the later actions were not examined: crash, open_log" in take_notes()
    )
    run_state_machine_as_test(logproof.state_machine(SPEC, OldLog), settings=settings(max_examples=3, database=None))


def test_a_fault_of_an_old_class_is_found():
    with pytest.raises(AssertionError, match=r"(?s)system.write\(n=2\)\s+system.drop_last\(\)"):
        logproof.assert_in_step(SPEC, OldLogThatLosesAll, length=2)
    with pytest.raises(AssertionError, match="which the spec allows"):
        logproof.assert_in_step(SPEC, OldLogThatRefuses, length=1, actions=["write"])


def test_a_class_with_a_later_method_is_not_excused_by_an_earlier_release():
    with pytest.raises(AssertionError, match=r"system.crash\(\)"):
        logproof.assert_in_step(SPEC, LogWithWrongCrash, length=3)


def test_an_old_counterexample_gets_its_hidden_steps_parameters_and_fields():
    steps = RecordedStep("write", {"n": 2}, {"length": (0, 2)}), RecordedStep("drop_last", {}, {"length": (2, 1)})
    old = Counterexample("log", "fixed", (), {"capacity": 3, "writers": 1}, "any", {}, steps, loop=1)
    migrated = from_earlier_release(old, SPEC)
    assert (migrated.release, migrated.bounds, migrated.loop) == ("1", {"size": 3, "crashes": 0}, 2)
    assert migrated.steps == (
        RecordedStep("open_log", {}, {"is_open": (0, 1)}),
        RecordedStep("append", {"count": 2, "tag": 0}, {"end": (0, 2)}),
        RecordedStep("drop_last", {}, {"end": (2, 1)}),
    )
    assert from_earlier_release(replace(old, steps=steps[:1], loop=None), SPEC).release == ""


def test_the_declarations_of_the_included_specs_name_what_these_have():
    declaring = [spec for spec in all_specs() if spec.changes]
    assert len(declaring) >= 10
    for spec in declaring:
        changes = spec.all_changes
        actions = {function.__name__: function for function in (spec.initial, *spec.actions)}
        named = *changes.added_actions, *changes.hidden_actions, *changes.renamed_actions.values()
        assert set(named) <= actions.keys(), spec.name
        for today, earlier in changes.changed_actions:
            assert actions[earlier.__name__] is today, spec.name
        for name, renames in changes.renamed_parameters.items():
            assert set(renames.values()) <= actions[name].domains.keys(), spec.name
        assert {*changes.added_bounds, *changes.renamed_bounds.values()} <= at(spec).bounds.keys(), spec.name
        paths = [show_path(path) for path, _ in at(spec).struct.leaves()]
        for field in changes.added_fields:
            assert any(map(ChangesSince("", added_fields=(field,)).is_later_field, paths)), (spec.name, field)
        for edition in editions_of(spec):
            assert variants(edition.spec).keys() == variants(spec).keys()
            assert at(edition.spec).actions
