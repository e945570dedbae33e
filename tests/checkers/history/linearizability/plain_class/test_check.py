"""A plain class as the model: against brute force, with the fixture, and with files that others have written."""

import json
from collections import OrderedDict, deque
from copy import deepcopy
from dataclasses import dataclass, field
from itertools import count
from math import inf

import pytest

from logproof import UserError, check_history
from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.history.linearizability.plain_class.states import Copier, fingerprint
from logproof.cli.main import main


class Offsets:
    """The end of a log."""

    def __init__(self):
        self.end = 0

    def append(self, _record):
        self.end += 1
        return self.end - 1


class Store:
    """It never looks at the order of its dict."""

    def __init__(self):
        self.counts = {}

    def add(self, name):
        self.counts[name] = self.counts.get(name, 0) + 1

    def take(self, name):
        return self.counts.pop(name, 0)


class Oldest(Store):
    """It does."""

    def take(self, _name):
        return next(iter(self.counts), -1)


@dataclass
class Log:
    """Its state grows with each call."""

    records: list = field(default_factory=list)
    seen: set = field(default_factory=set)

    def append(self, record):
        self.records.append(record)
        self.seen.add(record)
        return len(self.records) - 1

    def read(self, back):
        return self.records[-1 - back] if back < len(self.records) else -1


class Queue:
    """The order of two puts shows only when they are taken."""

    def __init__(self):
        self.items = deque()

    def put(self, item):
        self.items.append(item)

    def take(self, _client):
        return self.items.popleft() if self.items else -1


def generate(kind, seed, calls, clients=3, wrong_once_in=10**9, unknown_once_in=10**9):  # noqa: PLR0913, PLR0917
    """The events of clients that share one object."""
    choices = choices_from_seed(seed)
    functions = [name for name in dir(kind) if not name.startswith("_")]
    shared = kind()
    events = []
    processes = count()

    def client():
        while (process := next(processes)) < calls:
            event = {"process": process, "f": choices.pick(functions, "f")}
            event["value"] = process if kind is Queue else choices.choose(3, "value")
            events.append(event | {"type": "invoke"})
            yield
            is_unknown = choices.happens("unknown", once_in=unknown_once_in)
            result = None if is_unknown and choices.flag("lost") else getattr(shared, event["f"])(event["value"])
            yield
            if result is not None and choices.happens("wrong", once_in=wrong_once_in):
                result += choices.pick((-1, 1), "error")
            events.append(event | {"type": "info" if is_unknown else "ok", "value": result})

    running = [client() for _ in range(clients)]
    while running:
        chosen = choices.pick(running, "client")
        if next(chosen, "done"):
            running.remove(chosen)
    return events


def has_order(kind, events, core=None):
    """Brute force. Calls outside of a core may return anything, or have no effect."""
    ends = {event["process"]: index for index, event in enumerate(events) if event["type"] == "ok"}
    calls = {index: ends.get(event["process"], inf) for index, event in enumerate(events) if event["type"] == "invoke"}

    def goes_on(state, left):
        first_end = min((calls[index] for index in left), default=inf)
        if first_end == inf:
            return True
        for index in (index for index in left if index < first_end):
            after = deepcopy(state)
            result = getattr(after, events[index]["f"])(events[index]["value"])
            is_dropped = core is not None and index not in core
            fits = is_dropped or calls[index] == inf or result == events[calls[index]]["value"]
            if (fits and goes_on(after, left - {index})) or (is_dropped and goes_on(state, left - {index})):
                return True
        return False

    return goes_on(kind(), set(calls))


@pytest.mark.parametrize("seeds", [25, pytest.param(1000, marks=pytest.mark.deep)])
@pytest.mark.parametrize("kind", [Offsets, Store, Oldest, Log, Queue])
def test_verdicts_prefixes_and_cores_agree_with_brute_force(kind, seeds):
    verdicts = set()
    for seed in range(seeds):
        events = generate(kind, seed, 6, wrong_once_in=4, unknown_once_in=6)
        found = check_history(events, model=kind).linearizability
        verdicts.add(found.verdict)
        assert (found.verdict != "violated") == has_order(kind, events), seed
        if found.violation is not None:
            prefix = events[: found.violation.prefix_events + 1]
            core = set(found.violation.core)
            assert has_order(kind, prefix[:-1]), seed
            assert not has_order(kind, prefix, core), seed
            assert all(has_order(kind, prefix, core - {index}) for index in core), seed
    assert verdicts >= {"holds", "violated"}


@pytest.mark.parametrize("kind", [Offsets, Store, Log, Queue])
def test_a_thousand_calls_of_five_clients_take_few_steps(kind):
    found = check_history(generate(kind, 1, 1000, clients=5), model=kind)
    assert found.verdict == "holds"
    assert found.linearizability.steps < 20_000


def test_a_file_gets_a_timeline_a_page_and_a_limit(tmp_path, capsys):
    path = tmp_path / "h.jsonl"
    events = [("invoke", 0, "<a>"), ("invoke", 1, "b"), ("ok", 0, 0), ("ok", 1, 0)]
    lines = (json.dumps({"type": kind, "process": who, "f": "append", "value": value}) for kind, who, value in events)
    path.write_text("\n".join(lines))
    command = ["check", str(path), "--model", f"{__file__}:Offsets"]
    assert main([*command, "--html", str(tmp_path / "page.html")]) == 1
    printed = capsys.readouterr().out
    assert 'append "b" -> 0' in printed
    assert "Offsets returns 1" in " ".join(printed.split())
    assert "&lt;a&gt;" in (tmp_path / "page.html").read_text()
    assert main([*command, "--max-steps", "1"]) == 2


class Register:
    """As in Jepsen's tests."""

    value = None

    def read(self):
        return self.value

    def write(self, value):
        self.value = value

    def cas(self, old, new):
        fits = self.value == old
        if fits:
            self.value = new
        return fits


@pytest.mark.parametrize(("last", "verdict"), [(2, "holds"), (1, "violated"), (7, "violated")])
def test_the_tuples_of_jepsen_are_split_by_key(tmp_path, last, verdict):
    calls = [
        ("write", "[0 1]", ""),
        ("cas", "[0 [1 2]]", ""),
        ("write", "[5 7]", ""),
        ("read", "[0 nil]", f"[0 {last}]"),
    ]
    line = "{{:type :{}, :f :{}, :value {}, :process 0}}\n".format
    path = tmp_path / "history.edn"
    path.write_text("".join(line("invoke", f, value) + line("ok", f, result or value) for f, value, result in calls))
    assert check_history(path, model=Register).verdict == verdict


def record(history, result, function, *arguments, **keywords):
    with history.call(function, *arguments, **keywords) as call:
        call.ok(result)


def test_each_key_is_an_object_unless_the_method_takes_it(history):
    record(history, 0, "append", "x", "a")
    record(history, 0, "append", "b", key="y")
    history.assert_linearizable(Offsets)
    record(history, 0, "append", "y", "c")
    with pytest.raises(AssertionError, match=r'(?s)Offsets at key "y".*--model \S*test_check.py:Offsets'):
        history.assert_linearizable(Offsets)


@dataclass(frozen=True)
class Position:
    """An argument and a result."""

    offset: int


def test_arguments_and_results_keep_their_types_and_no_name_is_reserved(history):
    class Commits:
        def __init__(self):
            self.positions = {}

        def commit(self, partition, value):
            self.positions[partition] = Position(value.offset)
            return set(self.positions)

        def fetch(self, offsets):
            return self.positions.get(("t", *offsets))

    record(history, {("t", 0)}, "commit", ("t", 0), value=Position(3))
    record(history, Position(3), "fetch", {0: None})
    history.assert_linearizable(Commits)
    record(history, None, "fetch", {0: None})
    assert history.check(Commits).verdict == "violated"


def test_calls_without_results_give_no_verdict(history):
    with history.call("append", "a"):
        pass
    with pytest.raises(AssertionError, match="no verdict: no call has a recorded result"):
        history.assert_linearizable(Offsets)


class Raises:
    """A wrong model."""

    def append(self, record):
        return {}[record]


class Counts:
    """Its state is hidden in a closure, which no copy has for itself."""

    def __init__(self):
        numbers = count()
        self._next = lambda: next(numbers)

    def append(self, _record):
        return self._next()


class Shares:
    """All of its objects have the same list."""

    records = []  # noqa: RUF012

    def append(self, record):
        self.records.append(record)
        return len(self.records) - 1


@pytest.mark.parametrize(
    ("model", "message"),
    [
        (Raises, r"raises KeyError: 'a', at \S*test_check.py:\d+: return \{\}\[record\], in the call `append"),
        (Store, r"Store \(\S*test_check.py:\d+\) has no method for the call `append .* index 0 .* it has add, take"),
        (Shares, "changes Shares.records, which all its objects share"),
        (Counts, "returns different results for the same calls"),
        (Offsets(), "give the class itself"),
    ],
)
def test_a_wrong_model_is_an_error(history, model, message):
    record(history, 0, "append", "a")
    history.assert_linearizable(Offsets)
    with pytest.raises(UserError, match=message):
        history.assert_linearizable(model)


def test_states_that_may_behave_differently_have_different_fingerprints():
    part = []
    states = [
        [1],
        [True],
        [1.0],
        (1,),
        {1},
        deque([1]),
        deque([1], 1),
        [part, part],
        [[], []],
        Position(1),
        Position(2),
    ]
    states += [kind.fromkeys(keys) for kind in (dict, OrderedDict) for keys in ("ab", "ba")]
    assert len(set(map(fingerprint, states))) == len(states)
    assert [fingerprint(Copier().copy(state)) for state in states] == list(map(fingerprint, states))


SEEN = set()
TABLES = frozendict(seen=set())


def remember(item):
    TABLES["seen"].add(item)
    return len(TABLES["seen"])


@pytest.mark.parametrize(
    ("function", "name"),
    [("in_class", "Shared.seen"), ("in_global", "SEEN"), ("in_default", "in_default.seen"), ("in_helper", "TABLES")],
)
def test_shared_state_is_refused_also_if_a_second_call_changes_nothing(function, name):
    class Shared:
        seen = set()  # noqa: RUF012

        def in_class(self, item):
            self.seen.add(item)
            return len(self.seen)

        def in_global(self, item):
            SEEN.add(item)
            return len(SEEN)

        def in_helper(self, item):
            return remember(item)

        def in_default(self, item, seen=set()):  # noqa: B006
            seen.add(item)
            return len(seen)

    SEEN.clear()
    events = [{"process": 0, "f": function, "type": kind, "value": 1} for kind in ("invoke", "ok")]
    for _ in range(2):
        with pytest.raises(UserError, match=rf"changes \S*{name}"):
            check_history(events, model=Shared)
