"""A fault in `all` or `any` counts only if no earlier element has decided, also in loops of open length."""

import itertools

import pytest

from logproof.specs.language import Array, Int, Record, Spec, action
from logproof.specs.language.instance import at
from tests.checkers.prove.agreement import agreement


class State(Record):
    """Reading the cell at the index `bad` is a fault."""

    length = Int(0, 3)
    bad = Int(0, 2)
    cells = Array(Int(0, 1), 2)


def cell(s, index):
    assert index != s.bad
    return s.cells[index % 2]


@action()
def one_loop(s):
    return all(cell(s, i) == 1 for i in range(s.length))


@action()
def past_the_end(s):
    return any(s.cells[i] == 1 for i in range(s.length))


@action()
def fault_in_the_end_of_an_inner_loop(s):
    return all(s.cells[j % 2] == 1 for i in range(2) for j in range(cell(s, i) + s.length))


@action()
def known_loop_inside(s):
    return any(cell(s, i + j) == 1 for i in range(s.length) for j in range(2))


@action()
def fault_in_a_filter(s):
    return any(i + j == 2 for i in range(s.length) if cell(s, i) == 0 for j in range(1, s.length))


@action()
def nested(s):
    return any(all(cell(s, j) == 1 for j in range(i, s.length)) for i in range(s.length))


@pytest.mark.parametrize(
    "step", [one_loop, past_the_end, fault_in_the_end_of_an_inner_loop, known_loop_inside, fault_in_a_filter, nested]
)
@pytest.mark.one_by_default("fault_in_the_end")
def test_faults_count_up_to_the_element_that_decides(step):
    instance = at(Spec(name="loops", doc="", state=State, initial=lambda _: None, actions=(step,), invariants=()))
    states = []
    for length, bad, *cells in itertools.product(range(4), range(3), range(2), range(2)):
        states.append(state := instance.struct.default())
        state.length, state.bad, (state.cells[0], state.cells[1]) = length, bad, cells
    found = agreement(instance, states)
    assert found.difference is None
    assert 0 < found.faults < found.steps
