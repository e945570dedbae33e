"""A run counts as within a proof only if the theorem has its actions, its bounds and its variant."""

from dataclasses import replace

import pytest

from logproof.checkers.prove.every_size.obligations import Theorem
from logproof.checkers.results.spec_runs import SpecRun, merge_instances
from logproof.checkers.verify.results import main_spec_runs
from logproof.checkers.verify.results.main_spec_runs import count_runs
from logproof.reports.evidence.main_specs import describe_share
from logproof.specs.language import action
from logproof.specs.language.instance import FIXED, at
from logproof.specs.log import partition_log

RUN = SpecRun(
    spec="partition_log",
    actions=frozenset({"log_commit"}),
    bounds=frozenset({("keys", 1), ("log_size", 128)}),
    variants=frozenset({FIXED}),
    is_excused=False,
    outside_proof=frozenset(),
)


@action(replica=partition_log.REPLICA)
def replica_lose_log(_s, replica):
    """Only its name is that of the spec's action."""
    return replica >= 0


@pytest.fixture
def narrow_theorem(monkeypatch):
    spec = replace(partition_log.SPEC, actions=(partition_log.log_commit, replica_lose_log))
    theorem = Theorem(at(spec), conjuncts=(), fixed=("keys",))
    monkeypatch.setattr(main_spec_runs, "theorems_of", lambda _spec: (theorem,))


@pytest.mark.usefixtures("narrow_theorem")
@pytest.mark.parametrize(
    ("difference", "reason"),
    [
        ({"actions": frozenset({"log_commit", "consumer_seek"})}, "consumer_seek is not proved"),
        ({"actions": frozenset({"replica_lose_log"})}, "replica_lose_log is not proved"),
        ({"bounds": frozenset({("keys", 2)})}, "the proof has keys=1"),
        ({"variants": frozenset({"some_bug"})}, "the spec has the variant some_bug"),
        ({"outside_proof": frozenset({"the spec is full"})}, "the spec is full"),
    ],
    ids=["a further action", "an unproved action", "a bound", "a variant", "a limit"],
)
def test_one_instance_outside_the_proof_takes_its_run_outside(difference, reason):
    (outside,) = merge_instances([RUN, replace(RUN, **difference)])
    counts = count_runs("partition_log", [RUN, outside, replace(outside, is_excused=True)])
    assert (counts.runs, counts.excused, counts.within_proof) == (3, 1, 1)
    assert describe_share(counts) == f"1 of 2 runs (50%), besides 1 excused run; in 1 run, {reason}"


def test_the_actions_that_no_run_has_taken_are_listed():
    counts = count_runs("partition_log", [RUN])
    assert counts.within_proof == 1
    assert "consumer_seek" in counts.actions_not_taken
    assert "log_commit" not in counts.actions_not_taken


def test_a_spec_without_a_step_has_no_run():
    assert merge_instances([replace(RUN, actions=frozenset())]) == ()
