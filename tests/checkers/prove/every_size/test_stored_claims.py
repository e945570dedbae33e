"""A property of a main spec may be rewritten or made stronger, but gets no further excuse unnoticed."""

from dataclasses import replace

import pytest

from logproof.checkers.prove.every_size.stored_claims import Claims
from logproof.checkers.prove.weakening import lost_claims
from logproof.specs.catalogue import find_spec
from logproof.specs.language import action
from logproof.specs.log import partition_log
from logproof.specs.rebalancing.classic_group_offsets import liveness
from tools.write_witnesses import replace_claims


def with_an_excuse(s):
    return s.high_watermark == 2 or partition_log.consumers_see_the_log(s)


def rewritten(s):
    return with_an_excuse(s) and (s.high_watermark != 2 or partition_log.consumers_see_the_log(s))


def stronger(s):
    return s.high_watermark < 2 and partition_log.consumers_see_the_log(s)


def problems_of(spec, kind="properties"):
    return [problem.partition(";")[0] for problem in lost_claims(spec, kind)]


@pytest.mark.parametrize(
    ("edited", "problems"),
    [(with_an_excuse, ["consumers_see_the_log claims less than it did"]), (rewritten, []), (stronger, [])],
)
def test_only_a_weaker_invariant_is_a_problem(edited, problems, monkeypatch):
    monkeypatch.setattr(edited, "__name__", "consumers_see_the_log")
    spec = partition_log.SPEC
    invariants = (edited if one is partition_log.consumers_see_the_log else one for one in spec.invariants)
    assert problems_of(replace(spec, invariants=tuple(invariants))) == problems


def test_a_new_property_must_be_stored_and_an_old_one_must_stay():
    spec = replace(partition_log.SPEC, invariants=(stronger,))
    assert {"stronger is not stored", "consumers_see_the_log is gone"} <= set(problems_of(spec))


RECEIVE = partition_log.consumer_receive


@action(**RECEIVE.domains)
def with_a_stricter_guard(s, consumer, offset, record):
    return offset == 0 and RECEIVE(s, consumer, offset, record)


@action(**RECEIVE.domains)
def with_another_effect(s, consumer, offset, record):
    is_taken = RECEIVE(s, consumer, offset, record)
    s.consumers[consumer].previous_position = offset
    return is_taken


@action(**RECEIVE.domains)
def with_further_steps(s, consumer, offset, record):
    return RECEIVE(s, consumer, offset, record) or offset == 0


@pytest.mark.parametrize("edited", [with_a_stricter_guard, with_another_effect, with_further_steps])
def test_an_action_may_only_get_further_steps(edited, monkeypatch):
    monkeypatch.setattr(edited, "__name__", "consumer_receive")
    actions = (edited if one is RECEIVE else one for one in partition_log.SPEC.actions)
    lost = [] if edited is with_further_steps else ["the theorem about consumer_receive claims less than it did"]
    assert problems_of(replace(partition_log.SPEC, actions=tuple(actions)), "steps") == lost


def test_a_composed_spec_has_its_stored_steps():
    assert problems_of(find_spec("end_to_end"), "steps") == []


def is_undisturbed(s):
    return s.disturbances == 0


def is_settled_or_disturbed(s):
    return liveness.is_settled(s) or s.disturbances > 0


def test_liveness_gets_neither_an_easier_goal_nor_a_rarer_trigger():
    spec = find_spec("classic_group_offsets")
    first, *others = spec.liveness
    weaker = replace(first, goal=is_settled_or_disturbed, trigger=is_undisturbed, stays=False)
    problems = problems_of(replace(spec, liveness=(weaker, *others)))
    assert problems == [f"the {part} of {first.name} claims less than it did" for part in ("goal", "trigger")]


def test_the_tool_warns_when_it_stores_a_weaker_property(tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(with_an_excuse, "__name__", "consumers_see_the_log")
    for invariant in partition_log.consumers_see_the_log, with_an_excuse:
        claims = Claims(replace(partition_log.SPEC, invariants=(invariant,)), {"log_size": 2})
        claims.add_properties([invariant])
        replace_claims(claims, tmp_path / "log")
    assert (
        capsys.readouterr().out == "warning: log is replaced, although consumers_see_the_log claims less than it did\n"
    )
