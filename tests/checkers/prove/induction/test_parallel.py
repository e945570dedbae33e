"""Sections of an induction in processes of their own."""

import pytest

from logproof.checkers.prove.induction.induction import Invariant
from logproof.checkers.prove.induction.parallel import Task, run_sections
from logproof.specs.language.instance import at
from logproof.specs.replication.small.isr.inductive_invariant import CONJUNCTS, SPEC


def with_unfenced_fetch():
    return Invariant(at(SPEC, "unfenced_fetch", replicas=2, log_size=1), CONJUNCTS)


@pytest.mark.deep
def test_counterexamples_are_the_same_in_every_process():
    task = Task(with_unfenced_fetch, "follower_fetch", ("records_have_writers",))
    one, other = run_sections([task, task])
    assert one == other
    assert one.verdict == "violated"
