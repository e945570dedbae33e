"""A model depends only on its query, and its search keeps to the resource limit."""

import z3

from logproof.checkers.prove.symbolic.solver import find_model


def factors(names_in_order, rlimit=10_000_000):
    variables = {name: z3.BitVec(name, 16) for name in names_in_order}
    x, y = (variables[name] for name in sorted(variables))
    model = find_model([x * y == 12_345, x > 5, y > 5], rlimit)
    return None if model is None else (model[x].as_long(), model[y].as_long())


def test_the_order_in_which_terms_were_made_does_not_choose_the_model():
    ((x, y),) = {factors(names) for names in ("ab", "dc", "ef", "hg")}
    assert x * y % 2**16 == 12_345


def test_the_resource_limit_applies():
    assert factors("xy", rlimit=100) is None
