"""The delays that Apache Kafka's coordinator is allowed are safe, and end."""

import pytest

from logproof import explore
from logproof.specs.rebalancing.consumer.delays import SPEC
from logproof.systems.group_coordinator.delayed_members import DelayedMembers

TWO_PARTITIONS = pytest.param({"partitions": 2, "commits": 0, "instances": 0}, marks=pytest.mark.deep)


@pytest.mark.slow
@pytest.mark.parametrize("bounds", [{}, TWO_PARTITIONS], ids=["one partition", "two partitions"])
def test_a_coordinator_may_move_its_members_in_any_steps(bounds):
    assert explore(SPEC, **bounds).verdict.verdict == "holds"


@pytest.mark.slow
def test_no_step_may_free_a_partition_that_its_owner_names():
    found = explore(SPEC, ablations=["owned_partition_released"], commits=0, instances=0).verdict
    assert (found.broken, len(found.trace.steps)) == ("one_owner", 16)


@pytest.mark.parametrize(("moves_every", "is_overdue"), [(10, False), (20, True)])
def test_a_member_that_sends_heartbeats_is_put_off_for_a_session_at_most(moves_every, is_overdue):
    members = DelayedMembers()
    verdicts = [members.is_overdue(0, 3000 * beat, is_put_off=beat % moves_every > 0) for beat in range(60)]
    assert any(verdicts) == is_overdue
