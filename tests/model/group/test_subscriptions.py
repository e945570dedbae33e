"""Subscriptions to topics that do not exist."""

import pytest

from logproof.model.group.assignors.by_sets import assign
from logproof.model.group.assignors.catalogue import ASSIGNORS
from logproof.model.protocol import ClaimingMember

pytestmark = pytest.mark.guarantees("ASSIGN-1")


@pytest.mark.parametrize("assignor", ASSIGNORS)
@pytest.mark.parametrize(("idle", "reader"), [(0, 1), (1, 0)])
def test_a_member_whose_topics_are_deleted_gets_nothing(assignor, idle, reader):
    members = sorted((ClaimingMember(idle, None, 1, 0, topics=("gone",)), ClaimingMember(reader, None, 1, 0)))
    assert assign(assignor, members, {"t": (0, 1, 2)}) == {idle: 0, reader: 0b111}
