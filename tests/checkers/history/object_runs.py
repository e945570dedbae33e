"""Runs of clients on plain Python objects, some with one wrong result, in each form of a history."""

import csv
import json
from dataclasses import dataclass, replace
from random import Random  # noqa: TID251 - always with a seed

from logproof import Int, Maybe, Record, RecordedHistory, Spec, action

KEYS = ("x", "y")
READS = ("read", "get", "dequeue")


class Register:
    """One value."""

    def __init__(self):
        self.value = None

    def write(self, value):
        self.value = value

    def read(self):
        return self.value


class Store:
    """One key of a store."""

    def __init__(self):
        self.value = None

    def put(self, value):
        self.value = value

    def get(self):
        return self.value


class Counter:
    """A sum."""

    def __init__(self):
        self.sum = 0

    def add(self, amount):
        self.sum += amount

    def read(self):
        return self.sum


class Set:
    """Distinct elements."""

    def __init__(self):
        self.elements = []

    def add(self, element):
        self.elements.append(element)

    def read(self):
        return sorted(self.elements)


class Queue:
    """First in, first out."""

    def __init__(self):
        self.values = []

    def enqueue(self, value):
        self.values.append(value)

    def dequeue(self):
        return self.values.pop(0) if self.values else None


class State(Record):
    """The content of a register."""

    value = Maybe(Int(0, 99))


def initial(s: State) -> None:
    """The register is empty."""


@action(value=Maybe(Int(0, 99)))
def write(s: State, value: int) -> bool:
    s.value = value
    return True


@action(value=Maybe(Int(0, 99)))
def read(s: State, value: int) -> bool:
    return s.value == value


SPEC = Spec("own_register", "A register.", State, initial, (write, read))
OBJECTS = {"register": Register, "kv": Store, "counter": Counter, "set": Set, "queue": Queue}


@dataclass(frozen=True)
class Call:
    """What a client has asked and was told, between two times."""

    process: int
    function: str
    key: str
    argument: object
    result: object
    start: int
    end: int
    outcome: str = "ok"

    @property
    def is_read(self):
        return self.function in READS


def functions_of(kind):
    """The write and the read."""
    return [name for name in vars(OBJECTS[kind]) if name[0] != "_"]


def generate(kind, seed, *, fault=None, refusal=None):
    """The calls of a run, in the order in which they take effect. Neighbours overlap, except for the last three.

    These write to both keys and read the first. With a `fault`, that read "misses" all writes, or "confuses" the keys.
    With a `refusal`, every write ends with that outcome, and has no effect.
    """
    chance = Random(f"{kind} {seed}")  # noqa: S311 - a seeded test
    objects = {key: OBJECTS[kind]() for key in KEYS}
    writing, reading = functions_of(kind)
    plan = [(chance.choice((writing, reading)), chance.choice(KEYS)) for _ in range(chance.randint(2, 10))]
    calls = []
    for number, (function, key) in enumerate([*plan, (writing, "x"), (writing, "y"), (reading, "x")]):
        slack = 7 if number < len(plan) - 1 else 1
        times = 10 * number + 10 - chance.randint(1, slack), 10 * number + 10 + chance.randint(1, slack)
        call = Call(number % 3, function, key, None, None, *times)
        if function == reading:
            source = objects[key]
            if fault and number == len(plan) + 2:
                source = objects["y"] if fault == "confuses" else OBJECTS[kind]()
            calls.append(replace(call, result=getattr(source, function)()))
        else:
            amount = 2**number if kind == "counter" else number + 1
            calls.append(replace(call, argument=amount, outcome=refusal or "ok"))
            if not refusal:
                getattr(objects[key], function)(amount)
    return calls


def as_events(calls):
    events = []
    for call in calls:
        fields = {"process": call.process, "f": call.function, "key": call.key}
        value = call.result if call.is_read else call.argument
        events.append(fields | {"type": "invoke", "value": call.argument, "time": call.start})
        events.append(fields | {"type": call.outcome, "value": value, "time": call.end})
    return sorted(events, key=lambda event: event["time"])


def as_rows(calls):
    return [
        {"process": call.process, "f": call.function, "key": call.key, "type": call.outcome}
        | {"start": call.start, "end": call.end}
        | ({"result": call.result} if call.is_read else {"value": call.argument})
        for call in calls
    ]


def edn(value):
    return "nil" if value is None else json.dumps(value)


def save(lines, form, folder):
    """Write events as "json" or "edn", or rows as "rows" or "csv"."""
    path = folder / "history"
    if form == "csv":
        with path.open("w", newline="") as file:
            writer = csv.DictWriter(file, [*{name: None for line in lines for name in line}])
            writer.writeheader()
            writer.writerows(lines)
    elif form == "edn":
        maps = (", ".join(f":{name} {edn(value)}" for name, value in line.items()) for line in lines)
        path.write_text("".join(f"{{{text}}}\n" for text in maps))
    else:
        path.write_text("".join(f"{json.dumps(line)}\n" for line in lines))
    return path


def with_fixture(calls, folder, key_name="key"):
    """The calls as a test records them, one after the other."""
    history = RecordedHistory(folder / "kept.jsonl")
    for call in calls:
        arguments = () if call.is_read else (call.argument,)
        with history.call(call.function, *arguments, client=str(call.process), **{key_name: call.key}) as recorded:
            if call.is_read:
                recorded.ok(call.result)
            elif call.outcome != "ok":
                recorded.fail() if call.outcome == "fail" else recorded.unknown()
    return history
