"""How a consumer validates its position: which rules are safe, and what was tried to correct Kafka's."""

from __future__ import annotations

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.results.verdict import Holds, Unknown, Violated
from logproof.specs.language.instance import at
from logproof.specs.offsets.findings.position_validation import SPEC


@pytest.mark.parametrize(
    ("ablation", "bounds"),
    [
        ("fixed", {"replicas": 3, "max_leader_epoch": 3, "log_size": 2}),
        pytest.param("fixed", {"replicas": 3, "max_leader_epoch": 3}, marks=pytest.mark.deep),
        ("other_epoch_starts_over", {"max_leader_epoch": 3}),
    ],
)
@pytest.mark.one_by_default
def test_what_is_safe_holds(ablation: str, bounds: dict[str, int]) -> None:
    """Two replicas don't tell whether the consumer must remember the epoch that a leader has returned."""
    assert explore(at(SPEC, ablation, **bounds)).verdict == Holds()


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
