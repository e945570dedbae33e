"""What the recording of consumers alone can show, and values and files that real recordings have."""

import gzip
import json

import pytest

from logproof import AnyResult
from tests.command_line import logproof


def call(process, function, argument, result, **fields):
    common = {"process": process, "f": function, **fields}
    return [{"type": "invoke", "value": argument, **common}, {"type": "ok", "value": result, **common}]


def poll(process, *offsets):
    return call(process, "poll", [["poll"]], [["poll", {"t-0": [[at, f"m{at}"] for at in offsets]}]], group="g")


@pytest.fixture
def check(tmp_path):
    def run(events, *options):
        path = tmp_path / "history.jsonl"
        path.write_text("".join(json.dumps(event) + "\n" for event in events))
        code, lines = logproof("check", str(path), *options)
        return code, " ".join(" ".join(lines).split())

    return run


@pytest.mark.parametrize(("resumed", "code"), [(100, 0), (101, 0), (700, 1)])
def test_a_group_that_resumes_beyond_its_commit_jumps(check, resumed, code):
    events = [*poll("a", 98, 99), *call("a", "commit", {"t-0": 100}, {"t-0": 100}, group="g"), *poll("b", resumed)]
    assert check(events, "--partial", "--fail-on", "order,offset_jump")[0] == code
    assert ("offsets 100 to 699" in check(events, "--partial")[1]) == bool(code)


@pytest.mark.parametrize(("end", "later", "code"), [(50, (), 1), (100, (), 0), (50, (100,), 0)])
def test_an_end_below_what_was_read_is_a_loss_unless_the_records_are_seen_again(check, end, later, code):
    events = [*poll("a", 98, 99), *call("a", "end_offset", ["t-0"], {"t-0": end}), *poll("a", *later)]
    assert check(events, "--partial")[0] == code


def test_a_check_that_could_not_run_is_listed_and_unknown_if_it_is_named(check):
    assigned = [{"process": name, "type": "ok", "f": "assigned", "value": ["t-0"], "generation": 7} for name in "ab"]
    assigned = [event | {"group": "g"} for event in assigned]
    assert check([*assigned, *poll("a", 1)], "--partial")[0] == 2  # the first owner reads on beside the second
    assigned.reverse()
    code, output = check([*assigned, *poll("a", 1)], "--partial")
    assert (code, "Not examined: two_owners" in output) == (0, True)
    assert check([*assigned, *poll("a", 1)], "--partial", "--fail-on", "two_owners")[0] == 2
    assert check(poll("a", 1), "--partial", "--fail-on", "two_owners")[0] == 2


@pytest.mark.parametrize(("last_read", "code"), [("3", 0), ("nil", 1)])
def test_a_compressed_store_with_a_counter_that_begins_as_nil(tmp_path, last_read, code):
    operations = [("read", "nil", "nil"), ("add", "3", "3"), ("read", "nil", "3"), ("read", "nil", last_read)]
    lines = (
        f"{{:type :{kind}, :process 0, :f :{function}, :value {value}}}\n"
        for function, *values in operations
        for kind, value in zip(("invoke", "ok"), values, strict=True)
    )
    (tmp_path / "history.edn.gz").write_bytes(gzip.compress("".join(lines).encode()))
    assert logproof("check", str(tmp_path))[0] == code


class Stack:
    """A model."""

    def __init__(self):
        self.items = []

    def push(self, item):
        self.items.append(item)

    def pop(self):
        return self.items.pop() if self.items else None


def perform(history, *calls):
    for name, arguments, result in calls:
        with history.call(name, *arguments) as recorded:
            recorded.ok(result)


@pytest.mark.parametrize("value", [b"\xff\x00", float("inf")])
def test_a_class_gets_bytes_and_infinite_numbers(history, value):
    perform(history, ("push", [value], None), ("pop", [], value))
    history.assert_linearizable(Stack)


def test_a_core_is_shown_with_the_calls_that_wrote_its_values(history):
    perform(history, ("push", ["old"], None), ("pop", [], "old"), ("pop", [], "old"))
    with pytest.raises(AssertionError, match='push "old"'):
        history.assert_linearizable(Stack)


class Ids:
    """A model of unique ids."""

    def __init__(self):
        self.used = set()

    def generate(self):
        def is_new(number):
            was_used = number in self.used
            self.used.add(number)
            return not was_used

        return AnyResult(is_new)


def test_a_class_may_accept_any_of_several_results(history):
    perform(history, ("generate", [], 7), ("generate", [], 3))
    history.assert_linearizable(Ids)
    perform(history, ("generate", [], 7))
    with pytest.raises(AssertionError, match="Ids does not accept this result"):
        history.assert_linearizable(Ids)
