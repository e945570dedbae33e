"""What an oracle takes from its spec: the first state, and the actions."""

import numpy as np
import pytest

from logproof.checkers.host.load_spec import load_spec
from logproof.checkers.oracle.oracle import Oracle
from logproof.checkers.reference.rebalancing.mapping.share_states import share_oracle
from logproof.checkers.reference.transactions.mapping.producer_states import producer_oracle
from logproof.specs.language.schema import value_at

SPEC = """
from logproof import *
class Entry(Record):
    epoch = Int(1, 9)
    marks = Array(Int(2, 9), 2)
class State(Record):
    x = Int(0, 9)
    log = Seq(Entry, 2)
    last = Maybe(Int(0, 3))
    entries = Array(Entry, 2)
def initial(s):
    s.x = 3
    s.entries[0].marks[1] = 7
    append(s.log, s.entries[0])
    s.entries[1].epoch = 5
def is_low(s):
    return s.x < {limit}
@action()
def up(s):
    if not is_low(s):
        return False
    s.x += 1
    return True
SPEC = Spec("judged", "Checked.", State, initial, (up,))
"""


def own_oracle(folder, limit):
    (path := folder / f"below_{limit}.py").write_text(SPEC.format(limit=limit))
    return Oracle(load_spec(f"{path}:SPEC"), {})


@pytest.mark.parametrize(
    "make", [lambda folder: own_oracle(folder, 4), lambda _: producer_oracle(), lambda _: share_oracle(2)]
)
def test_the_first_row_has_each_field_of_the_initial_state_in_its_column(tmp_path, make):
    oracle = make(tmp_path)
    state = next(oracle.instance.initial_states())
    fields = {path: value_at(state, path) for path, _ in oracle.instance.struct.leaves()}
    assert {path: oracle.initial[oracle.column_of[path]] for path in fields} == fields


def test_a_changed_spec_is_not_checked_by_the_cached_text_of_the_old_one(tmp_path):
    for limit, is_allowed in (4, 1), (3, 0):
        oracle, allowed = own_oracle(tmp_path, limit), np.zeros(1, np.int64)
        state, capacity = (oracle.initial.copy().view(oracle.dtype) for _ in range(2))
        oracle.try_steps(state, capacity, np.zeros((1, 1), np.int64), allowed)
        assert allowed.tolist() == [is_allowed]
