"""A recording that is degraded: a field is dropped or renamed, all writes fail, or it is cut short.

A faulty one that has lost its evidence never holds, and a correct one is never violated. The runs come from generators
that know whether they have planted a fault. Left out is what turns one legal history into another: without their keys,
two registers are one, and a recording that ends before its fault is that of a correct system.
"""

from dataclasses import replace
from random import Random  # noqa: TID251 - always with a seed

import pytest

from logproof import UserError, check_history, check_trace
from tests.checkers.history import object_runs
from tests.checkers.history.anomalies.groups import short_runs
from tests.checkers.history.anomalies.groups.forms import Form, history_files
from tests.checkers.history.object_runs import OBJECTS, SPEC, as_events, as_rows, generate, save, with_fixture

pytestmark = pytest.mark.ignores_notes
NEW_NAMES = ("name", "data", "target", "slot", "Item", "x_field", "thing", "payload")
MODELS = [
    *((kind, None) for kind in OBJECTS),
    *((kind, kind) for kind in OBJECTS),
    *OBJECTS.items(),
    ("register", SPEC),
]
"""The kinds of objects, each with the model that is given: none, its name, a class or a spec."""
CORRECT = {"holds", "unknown"}
FAULTY = {"violated", "unknown"}


def seeds(few, many):
    return pytest.mark.parametrize(
        "seeds", [range(few), pytest.param(range(few, many), marks=pytest.mark.deep)], ids=["few", "many"]
    )


def each_model(test):
    ids = [f"{kind} as {getattr(model, 'name', getattr(model, '__name__', model))}" for kind, model in MODELS]
    return seeds(1, 16)(pytest.mark.parametrize(("kind", "model"), MODELS, ids=ids)(test))


def verdict_of(check, *arguments, **options):
    """A recording that is refused has no verdict."""
    try:
        return check(*arguments, **options).verdict
    except UserError:
        return "unknown"


def renamed(lines, old, new, where=lambda _: True):
    """With None as the new name, the field is dropped."""
    return [
        {new if name == old else name: value for name, value in line.items() if new or name != old}
        if where(line)
        else line
        for line in lines
    ]


def is_read(line):
    return line.get("f") in object_runs.READS


# -------------------------------------------------------------------------------------------------------------- objects


class Case:
    """A seed's form of recording, and a new name for a field."""

    def __init__(self, kind, model, seed, folder):
        self.chance = Random(f"case {kind} {seed}")  # noqa: S311 - a seeded test
        self.form = ("json", "edn", "rows", "json" if kind == "set" else "csv")[
            (seed + MODELS.index((kind, model))) % 4
        ]
        self.name = self.chance.choice(NEW_NAMES)
        self.is_rows = self.form in ("rows", "csv")
        self._model = model
        self._folder = folder

    def lines(self, calls):
        return as_rows(calls) if self.is_rows else as_events(calls)

    def verdict(self, lines):
        return verdict_of(check_history, save(lines, self.form, self._folder), model=self._model)


@each_model
def test_a_field_that_is_renamed_turns_no_verdict_into_its_opposite(kind, model, seeds, tmp_path):
    for seed in seeds:
        case = Case(kind, model, seed, tmp_path)
        for fault, allowed in (None, CORRECT), ("misses", FAULTY), ("confuses", FAULTY):
            lines = case.lines(generate(kind, seed, fault=fault))
            assert case.verdict(lines) == ("violated" if fault else "holds"), (seed, fault)
            for field in {name: None for line in lines for name in line}:
                assert case.verdict(renamed(lines, field, case.name)) in allowed, (seed, fault, field, case.name)
            for field, where in ("value", is_read), ("value", lambda line: not is_read(line)), ("key", is_read):
                assert case.verdict(renamed(lines, field, case.name, where)) in allowed, (seed, fault, field, case.name)


@each_model
def test_a_history_without_its_arguments_or_its_results_has_no_verdict(kind, model, seeds, tmp_path):
    for seed in seeds:
        case = Case(kind, model, seed, tmp_path)
        for fault in (None, "misses", "confuses"):
            lines = case.lines(generate(kind, seed, fault=fault))
            no_arguments = renamed(lines, "value", None, lambda line: not is_read(line))
            result = "result" if case.is_rows else "value"
            degraded = [no_arguments, renamed(no_arguments, result, None)]
            if case.form != "csv":  # there an empty cell of the column value is a read of nothing
                degraded.append(renamed(lines, result, None, is_read))
            degraded += (renamed(lines, field, None) for field in ("process", "f"))
            assert [case.verdict(one) for one in degraded] == ["unknown"] * len(degraded), (seed, fault)


@each_model
def test_a_system_whose_writes_all_fail_has_no_verdict(kind, model, seeds, tmp_path):
    for seed in seeds:
        case = Case(kind, model, seed, tmp_path)
        for refusal in ("fail", "info"):
            calls = generate(kind, seed, fault="misses", refusal=refusal)
            assert case.verdict(case.lines(calls)) == "unknown", (seed, refusal)


@each_model
def test_a_history_that_is_cut_short_holds_only_if_a_read_shows_a_write(kind, model, seeds, tmp_path):
    for seed in seeds:
        case = Case(kind, model, seed, tmp_path)
        calls = generate(kind, seed)
        events = as_events(calls)
        for count in range(1, len(events)):
            last = events[count - 1]["time"]
            reads = [call for call in calls if call.is_read and call.end <= last]
            writes = [call for call in calls if not call.is_read]
            verdict = verdict_of(check_history, events[:count], model=model)
            assert verdict in CORRECT, (seed, count)
            if not any(write.key == read.key and write.start <= read.end for read in reads for write in writes):
                assert verdict == "unknown", (seed, count)
            if any(read.result for read in reads if read.end < last):
                assert verdict == "holds", (seed, count)
        assert case.verdict(case.lines([call for call in calls if not call.is_read])) == "unknown", seed


@each_model
def test_the_fixture_gives_no_pass_without_evidence(kind, model, seeds, tmp_path):
    def verdict(calls, key_name="key"):
        history = with_fixture(calls, tmp_path, key_name)
        try:
            history.assert_linearizable(model)
        except (AssertionError, UserError) as error:
            return "unknown" if isinstance(error, UserError) or str(error).startswith("no verdict") else "violated"
        finally:
            history.close(keep=False)
        return "holds"

    for seed in seeds:
        correct, faulty = generate(kind, seed), generate(kind, seed, fault="confuses")
        assert (verdict(correct), verdict(faulty)) == ("holds", "violated"), seed
        assert verdict(correct, "name") in CORRECT, seed
        assert verdict(faulty, "name") in FAULTY, seed
        assert verdict(generate(kind, seed, refusal=("fail", "info")[seed % 2])) == "unknown", seed
        assert verdict([replace(call, argument=None, result=None) for call in faulty]) == "unknown", seed


# ------------------------------------------------------------------------------------------------------ logs and groups


def group_events(seed, wrong_step=None):
    chance = Random(f"form {seed}")  # noqa: S311 - a seeded test
    commits = chance.choice(("invoked", "callback", "alone", "further process", "observer"))
    form = Form(commits=commits, listener=chance.choice(("alone", "within poll")), processing="none")
    return history_files(short_runs.generate(seed, wrong_step), form)["history"]


def verdict_of_group(events, seed, **options):
    complete = "sends,seeks,pauses,rebalances" if seed % 2 else ()
    return verdict_of(check_history, events, complete=complete, ends_early=True, **options)


@seeds(2, 100)
def test_a_correct_group_is_not_violated_without_a_field_or_without_its_end(seeds):
    for seed in seeds:
        events = group_events(seed)
        assert verdict_of_group(events, seed) == "holds", seed
        for field in {name: None for event in events for name in event}:
            for name in (None, NEW_NAMES[seed % len(NEW_NAMES)]):
                assert verdict_of_group(renamed(events, field, name), seed) in CORRECT, (seed, field, name)
        for count in range(1 + seed % 5, len(events), 5):
            verdict = verdict_of_group(events[:count], seed)
            assert verdict in CORRECT, (seed, count)
            if not any(event["f"] == "poll" and event["type"] == "ok" for event in events[:count]):
                assert verdict == "unknown", (seed, count)


@seeds(1, 60)
def test_a_faulty_group_does_not_hold_with_a_renamed_field(seeds):
    found = 0
    for seed in seeds:
        for wrong_step in short_runs.WRONG_STEPS:
            events = group_events(seed, wrong_step)
            if verdict_of_group(events, seed) != "violated":
                continue
            found += 1
            names = {"group": NEW_NAMES[seed % len(NEW_NAMES)], "member": "memberId", "generation": "gen", "value": "v"}
            for field, name in names.items():
                assert verdict_of_group(renamed(events, field, name), seed) in FAULTY, (seed, wrong_step, field)
    assert found


def with_refused_sends(event, outcome):
    """The event in a run whose log stays empty."""
    if event["f"] == "send" and event["type"] == "ok":
        return event | {"type": outcome, "value": None}
    if event["f"] == "poll" and event["type"] == "ok":
        return event | {"value": [["poll", {}]]}
    return event | {"value": dict.fromkeys(event["value"], 0)} if isinstance(event["value"], dict) else event


@seeds(20, 300)
def test_a_group_whose_sends_all_fail_has_no_verdict(seeds):
    for seed in seeds:
        events = [with_refused_sends(event, ("fail", "info")[seed // 2 % 2]) for event in group_events(seed)]
        assert verdict_of_group(events, seed, partial=seed % 3 == 0) == "unknown", seed


# --------------------------------------------------------------------------------------------------------------- traces


def log_trace(seed, *, is_faulty):
    """The steps of a log and its three replicas. In a faulty one, the last read has the wrong record."""
    records = [f"r{number}" for number in range(2 + seed % 4)]
    steps = [("become_leader", {"replica": "a", "epoch": 1})]
    for offset, record in enumerate(records):
        steps += [("send", {"record": record}), *(("append", {"replica": one, "record": record}) for one in "abc")]
        steps.append(("advance_high_watermark", {"replica": "a", "high_watermark": offset + 1}))
        steps.append(("acknowledge", {"record": record, "offset": offset}))
    steps += (("read", {"record": record, "offset": offset}) for offset, record in enumerate(records))
    steps.append(("read", {"record": records[is_faulty], "offset": 0}))
    return [{"action": action, "parameters": parameters} for action, parameters in steps]


@seeds(2, 12)
@pytest.mark.parametrize("specs", [("log_contract",), ("log_contract", "isr_contract")])
def test_a_trace_holds_only_with_a_response(specs, seeds):
    def verdict(steps):
        return verdict_of(check_trace, steps, *specs)

    for seed in seeds:
        correct, faulty = log_trace(seed, is_faulty=False), log_trace(seed, is_faulty=True)
        assert (verdict(correct), verdict(faulty)) == ("holds", "violated"), seed
        for field, name in ("parameters", None), ("parameters", "data"), ("action", "name"):
            assert verdict(renamed(correct, field, name)) in CORRECT, (seed, field)
            assert verdict(renamed(faulty, field, name)) in FAULTY, (seed, field)
        refused = [step for step in faulty if step["action"] in ("become_leader", "send", "append")]
        assert verdict(refused) == verdict_of(check_trace, refused, specs[-1]) == "unknown", seed
        first_response = [step["action"] for step in correct].index("acknowledge")
        for count in range(1, len(correct)):
            assert verdict(correct[:count]) == ("holds" if count > first_response else "unknown"), (seed, count)
