"""Each planted bug still applies to the source, and planting one changes what its function does."""

from itertools import groupby

import pytest

from logproof.model.quorum.elections import is_majority
from tests.planted_bugs.bugs import Bug, all_bugs, functions_in, plant, restore


def test_each_bug_changes_a_function_of_the_source():
    for module, bugs in groupby(all_bugs(), lambda bug: bug.module):
        codes = [it.__code__ for it in functions_in(module) if it.__code__.co_filename == module.__file__]
        bodies = [
            range(code.co_firstlineno, max(end or 0 for _, end, _, _ in code.co_positions()) + 1) for code in codes
        ]
        lines = {bug.name: bug.line for bug in bugs}
        assert [name for name, line in lines.items() if not any(line in body for body in bodies)] == []


def test_a_planted_bug_reaches_those_who_have_imported_its_function():
    voters = frozenset({1, 2})
    before = plant(next(bug for bug in all_bugs() if bug.name == "half of the voters are a majority"))
    try:
        assert is_majority(voters, {1})
    finally:
        restore(before)
    assert not is_majority(voters, {1})


def test_each_bug_has_its_own_name():
    assert len({bug.name for bug in all_bugs()}) == len(all_bugs())


def test_a_bug_that_no_longer_applies_is_refused():
    with pytest.raises(ValueError, match="has 'no such text' 0 times"):
        Bug("quorum/log.py", "a name", "no such text", "").changed_source()
