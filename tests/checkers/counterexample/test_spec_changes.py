"""What a spec has added or removed follows from the stored schema of each release."""

import re
from dataclasses import replace

import pytest

import logproof
from logproof.checkers.counterexample import spec_changes, spec_schema
from logproof.checkers.counterexample.file_format import RecordedStep, fields_of, from_violation
from logproof.checkers.counterexample.replay import Replayed, replay
from logproof.checkers.counterexample.retaking import from_earlier_release
from logproof.checkers.counterexample.spec_changes import Changes, all_changes, changes_from, changes_since
from logproof.checkers.counterexample.spec_schema import Schema, file_of, schema_of, schemas_of
from logproof.specs.catalogue import find_spec
from logproof.specs.language import Bag, Bool, Int, Maybe, Nested, Record, Seq, SetOf, Spec, action, bound
from logproof.specs.language.instance import at
from logproof.version import __version__
from tools.record_schemas import current_schemas, record

SIZE = bound("size", 2, low=1, high=3, doc="entries", formerly="length")
RETRIES = bound("retries", 1, low=0, high=1, doc="retries", if_absent=0)
DELAYS = bound("delays", 1, low=0, high=1, doc="delays")


class Entry(Record):
    """A value in a log."""

    value = Int(0, RETRIES + DELAYS).formerly("note")
    is_late = Bool()


class State(Record):
    """Each kind of container."""

    log = Seq(Entry, SIZE)
    offsets = Seq(Bool(), SIZE)
    network = Bag(Entry, SIZE)
    seen = SetOf(Entry, SIZE)
    last = Maybe(Entry)
    first = Nested(Entry)
    end = Maybe(Int(0, SIZE)).changed_after(0, 3)


@action(value=Int(0, 1), is_late=Bool())
def write(s, value, is_late):
    s.first.value = value
    s.first.is_late = is_late
    return True


LOG = Spec("log", "A log.", State, lambda _: None, (write,))


def test_a_schema_has_the_paths_of_a_stored_state():
    instance = at(LOG)
    stored = {re.sub(r"\[\d+\]", "", path) for path in fields_of(instance, instance.struct.default())}
    assert set(schema_of(LOG).fields) == stored


def test_only_a_rename_another_meaning_and_an_old_value_are_declared():
    fields = "log.count", "log.items.note", "log.items.epoch", "first.note", "first.end", "end", "cache.size"
    old = Schema(("length", "readers"), fields, {"write": ("note",)})
    assert changes_from(old, (0, 3), LOG) == Changes(
        renamed={"length": "size", "note": "value"},
        added_bounds={"retries": 0, "delays": 1},
        removed_bounds=frozenset({"readers"}),
        added_parameters=frozenset({("write", "is_late")}),
        added_fields=frozenset({"log.items.is_late", "offsets", "network", "seen", "last", "first.is_late"}),
        changed_fields=frozenset({"end"}),
        removed_fields=frozenset({"log.items.epoch", "first.end", "cache"}),
        unused_names=frozenset({"epoch", "cache", "size"}),
    )
    assert changes_from(schema_of(LOG), (0, 4), LOG) == Changes()


def test_a_users_spec_with_the_name_of_an_included_one_has_no_changes():
    assert changes_since(find_spec("group_offsets"), (0, 8))
    assert all_changes(replace(LOG, name="group_offsets")) == Changes()


def test_a_counterexample_opens_after_a_bound_and_a_field_are_added(monkeypatch):
    spec = find_spec("group_offsets")
    instance = at(spec, "answered_before_commit", members=1)
    today = from_violation(instance, logproof.explore(spec, variant="answered_before_commit", members=1).verdict)
    schema = schema_of(spec)
    bounds = tuple(name for name in schema.bounds if name != "max_time")
    fields = tuple(path for path in schema.fields if path != "offsets.sent")
    monkeypatch.setattr(spec_changes, "releases", lambda: ((9, 0),))
    monkeypatch.setattr(spec_changes, "schemas_of", lambda _: {spec.name: Schema(bounds, fields, schema.parameters)})
    steps = tuple(
        RecordedStep(step.action, step.parameters, {k: v for k, v in step.changed.items() if k != "offsets.sent"})
        for step in today.steps
    )
    old = replace(today, bounds={name: today.bounds[name] for name in bounds}, steps=steps)
    assert old.steps != today.steps
    migrated = from_earlier_release(old, spec)
    assert (migrated.bounds, migrated.steps) == (today.bounds, today.steps)
    assert isinstance(replay(migrated), Replayed)


@pytest.mark.skipif("dev" in __version__, reason="only a release stores its schemas")
def test_this_release_has_stored_its_schemas():
    """If not, run `python tools/record_schemas.py`."""
    major, minor, *_ = __version__.split(".")
    assert schemas_of((int(major), int(minor))) == current_schemas()


def test_the_tool_writes_only_a_release_and_never_changes_its_file(monkeypatch, tmp_path):
    monkeypatch.setattr(spec_schema, "FOLDER", tmp_path)
    assert "7.1.0.dev0 is no release" in record("7.1.0.dev0")
    assert (record("7.1.0"), record("7.1.1")) == (None, None)
    assert '"group_offsets": {"bounds":["members",' in file_of((7, 1)).read_text(encoding="utf-8")
    file_of((7, 1)).write_text("{}", encoding="utf-8")
    assert "raise the second number" in record("7.1.2")
