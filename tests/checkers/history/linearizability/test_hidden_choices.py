"""A parameter that no event has is chosen by the spec. The oracle tries every order and every choice."""

import json
from itertools import permutations
from random import Random  # noqa: TID251 - it is seeded

import pytest

import logproof
from logproof import Int, Record, Spec, action
from logproof.checkers.results.verdict import UserError

TOP = 7


class State(Record):
    """A count."""

    count = Int(0, TOP)


@action(amount=Int(1, 2))
def bump(s, amount):
    s.count = min(s.count + amount, TOP)
    return True


@action(start=Int(0, TOP))
def scramble(s, start):
    s.count = start
    return True


@action(value=Int(0, TOP), lag=Int(0, 1))
def look(s, value, lag):
    return value == s.count - lag


SPEC = Spec("sloppy", "A sloppy counter.", State, lambda s: None, (bump, scramble, look))  # noqa: ARG005


def after(counts, function, value):
    if function == "bump":
        return {min(count + amount, TOP) for count in counts for amount in (1, 2)}
    return counts & {value, value + 1} if function == "look" else set(range(TOP + 1)) if counts else set()


def is_linearizable(calls):
    for order in permutations(calls):
        if all(later[1] > earlier[0] for place, earlier in enumerate(order) for later in order[place + 1 :]):
            counts = {0}
            for _, _, function, value in order:
                counts = after(counts, function, value)
            if counts:
                return True
    return False


def check(folder, calls, **fields):
    events = []
    for process, (begin, end, function, value) in enumerate(calls):
        event = {"process": process, "f": function, **fields}
        events += [(begin, event | {"type": "invoke", "value": None}), (end, event | {"type": "ok", "value": value})]
    lines = (json.dumps(event) for _, event in sorted(events, key=lambda pair: pair[0]))
    (folder / "history.jsonl").write_text("\n".join(lines))
    return logproof.check_history(folder / "history.jsonl", model=SPEC)


def test_the_verdict_is_that_of_the_oracle(tmp_path):
    random = Random(1)  # noqa: S311 - no secret
    verdicts = []
    for _ in range(300):
        calls = []
        for position in range(5):
            function = random.choice(["bump", "bump", "bump", "look", "look", "look", "scramble"])
            begin = position + random.random()
            calls.append(
                (begin, begin + 2 * random.random(), function, random.randrange(4) if function == "look" else None)
            )
        verdicts.append(check(tmp_path, calls).verdict)
        has_evidence = any(seen for *_, seen in calls)  # a look at 0 may show only the initial state
        passing = ("holds",) if has_evidence else ("holds", "unknown")
        assert verdicts[-1] in (passing if is_linearizable(calls) else ("violated",)), calls
    assert min(map(verdicts.count, ("holds", "violated"))) > 50


def test_the_verdict_names_the_choice(tmp_path):
    result = check(tmp_path, [(0, 1, "bump", None), (2, 3, "look", 2)])
    assert (result.verdict, result.not_examined[0].what) == ("holds", "the parameter amount of bump")


@pytest.mark.parametrize(("value", "fields"), [(2, {}), (None, {"amuont": 2}), (None, {"amount": "2"})])
def test_what_was_recorded_is_not_taken_for_a_choice(tmp_path, value, fields):
    with pytest.raises(UserError, match=r"amount = null: .* To be a hidden choice"):
        check(tmp_path, [(0, 1, "bump", value)], **fields)
