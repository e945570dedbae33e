"""The mutants are what their names say, and planting one leaves nothing behind."""

import tomllib
from pathlib import Path

import pytest

from logproof.model.share import coordinator
from tests.mutation.mutants import all_mutants, mutants_of, plant, restore, source_of

SOURCE = '''
def step(self, low, high):
    """Not a mutant."""
    assert low >= 0
    self.observer.tell(low + 1)
    if self.switches.known_bug:
        low -= 1
    return low < high
'''


def test_only_what_a_cluster_without_known_bugs_does_is_mutated():
    mutants = list(mutants_of("log/a.py", SOURCE))
    assert {it.line for it in mutants} == {8}
    assert "log/a.py step: low < high -> low <= high" in {it.name for it in mutants}


def test_a_mutant_is_planted_and_removed():
    file, method = "share/coordinator.py", coordinator.ShareCoordinator.take_answers
    code = method.__code__
    before = plant(next(it for it in mutants_of(file, source_of(file)) if it.function.endswith(".take_answers")))
    planted = method.__code__
    restore(before)
    assert planted.co_code != code.co_code
    assert method.__code__ is code


@pytest.mark.slow
def test_names_are_unique_and_each_harmless_one_is_that_of_a_mutant():
    names = [it.name for it in all_mutants()]
    assert len(set(names)) == len(names)
    assert set(tomllib.loads(Path(__file__).with_name("harmless.toml").read_text())) - set(names) == set()
