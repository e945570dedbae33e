"""How a consumer validates its position: how many states the rules have, and what was tried to correct Kafka's."""

from __future__ import annotations

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.results.verdict import Holds, Unknown, Violated
from logproof.specs.language.instance import at
from logproof.specs.offsets.findings.position_validation import SPEC


@pytest.mark.parametrize(
    ("ablation", "bounds", "states", "depth"),
    [
        ("fixed", {}, 391_639, 35),
        ("fixed", {"replicas": 3, "max_leader_epoch": 3, "log_size": 2}, 165_193, 30),
        pytest.param("fixed", {"replicas": 3, "max_leader_epoch": 3}, 3_682_260, 41, marks=pytest.mark.deep),
        ("other_epoch_starts_over", {"max_leader_epoch": 3}, 106_432, 32),
    ],
)
@pytest.mark.one_by_default
def test_what_is_safe_holds_in_so_many_states(ablation: str, bounds: dict[str, int], states: int, depth: int) -> None:
    """Two replicas don't tell whether the consumer must remember the epoch that a leader has returned."""
    found = explore(at(SPEC, ablation, **bounds))
    assert (Holds(), states, depth) == (found.verdict, found.distinct_states, found.max_depth)


@pytest.mark.deep
def test_two_elections_are_needed_for_a_consumer_to_skip_a_record() -> None:
    verdict = explore(at(SPEC, "only_end_offset_compared", max_leader_epoch=2, log_size=1)).verdict
    assert isinstance(verdict, Violated)
    assert [taken.step.action for taken in verdict.trace.steps] == [
        "write",
        "elect_uncleanly",
        "write",
        "read",
        "elect_uncleanly",
        "validate",
    ]
    verdict = explore(at(SPEC, "only_end_offset_compared", max_leader_epoch=1)).verdict
    assert isinstance(verdict, Unknown)
    assert "never met: answer_names_another_epoch;" in verdict.reason
