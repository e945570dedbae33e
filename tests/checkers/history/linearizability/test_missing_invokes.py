"""A completion without an invoke began after the previous event of its process. So it gets that invoke's verdict."""

from random import Random  # noqa: TID251 - always with a seed

import pytest

from logproof import check_history

CALLS = {
    "register": lambda chance: (chance.choice(("read", "write")), chance.randrange(3)),
    "distinct writes": lambda chance: chance.choice((("read", chance.randrange(4)), ("write", None))),
    "queue": lambda chance: chance.choice((("dequeue", chance.randrange(1, 4)), ("enqueue", None))),
}


def draw_histories(chance, draw_call):
    """A history in which some calls lack their invoke, and the same with these invokes as early as they can be."""
    short, whole = [], []
    open_calls, next_invoke, values = {}, dict.fromkeys(range(3), 0), iter(range(1, 99))
    for _ in range(9):
        process = chance.randrange(3)
        function, value = draw_call(chance)
        event = open_calls.get(process) or {"process": process, "f": function, "value": value or next(values)}
        invoke = event | {"type": "invoke", "value": None if event["f"] in ("read", "dequeue") else event["value"]}
        if open_calls.pop(process, None) is None:
            if chance.random() < 0.5:
                open_calls[process] = event
                short.append(invoke)
                whole.append((len(short), invoke))
                continue
            whole.append((next_invoke[process] + 0.5, invoke))
        short.append(event | {"type": "ok"})
        whole.append((len(short), short[-1]))
        next_invoke[process] = len(short)
    return short, [event for _, event in sorted(whole, key=lambda pair: pair[0])]


@pytest.mark.parametrize("kind", CALLS)
def test_the_verdict_is_that_with_the_earliest_invokes(kind):
    verdicts = set()
    for seed in range(40):
        short, whole = draw_histories(Random(seed), CALLS[kind])  # noqa: S311 - a seeded test
        verdict = check_history(whole).verdict
        verdicts.add(verdict)
        assert check_history(short).verdict == verdict, short
    assert {"holds", "violated"} <= verdicts
