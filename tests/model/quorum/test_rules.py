"""The rules of one node whose log is given: whom it elects, what it commits, and what it tells followers."""

import pytest

from logproof.model.quorum.elections import handle_vote
from logproof.model.quorum.log import QuorumLog
from logproof.model.quorum.messages import (
    VOTERS,
    DivergingResponse,
    Entry,
    FetchRequest,
    FetchResponse,
    Snapshot,
    VoteRequest,
)
from logproof.model.quorum.node import Node, Settings
from logproof.model.quorum.replication import apply_committed, serve_fetch, start_epoch, take_response
from logproof.model.quorum.snapshots import take_snapshot
from tests.model.quorum.network import A, B, C

pytestmark = pytest.mark.guarantees("QUO-2")

EPOCH = 5


def node_with(*epochs):
    log = QuorumLog(Snapshot(0, 0, frozenset({A, B, C}), 0, 0))
    log.append([Entry(epoch, 0) for epoch in epochs])
    log.flush()
    return Node(A, Settings(), log, EPOCH)


def leader_with(*epochs):
    node = node_with(*epochs)
    start_epoch(node, 0)
    node.log.flush()
    return node


@pytest.mark.parametrize(
    ("epoch", "last_epoch", "end_offset", "is_granted"),
    [(EPOCH, 3, 2, True), (EPOCH, 4, 1, True), (EPOCH, 3, 1, False), (EPOCH, 2, 9, False), (EPOCH - 1, 3, 2, False)],
)
def test_a_vote_needs_the_voters_epoch_and_a_log_that_is_as_new(epoch, last_epoch, end_offset, is_granted):
    assert handle_vote(node_with(1, 3), B, VoteRequest(epoch, last_epoch, end_offset, pre_vote=False), 0) is is_granted


def test_entries_of_earlier_epochs_are_committed_only_with_one_of_the_leaders_own():
    leader = leader_with(1, 3)
    serve_fetch(leader, B, FetchRequest(EPOCH, 2, 3, is_impostor=False), 0)
    assert leader.high_watermark == 0
    serve_fetch(leader, B, FetchRequest(EPOCH, 3, EPOCH, is_impostor=False), 0)
    assert leader.high_watermark == 3


@pytest.mark.parametrize(("offset", "last_epoch"), [(2, 2), (3, 1)])
def test_a_follower_with_entries_that_the_leader_lacks_must_truncate(offset, last_epoch):
    request = FetchRequest(EPOCH, offset, last_epoch, is_impostor=False)
    assert serve_fetch(leader_with(1, 1, 3), B, request, 0) == DivergingResponse(1, 2)


def test_the_high_watermark_of_a_follower_is_within_its_log():
    follower = node_with(1)
    take_response(follower, FetchResponse((Entry(1, 0),), 9))
    assert follower.high_watermark == 2


def test_a_snapshot_has_the_voters_of_its_own_offset():
    node = node_with(1)
    node.log.append([Entry(1, VOTERS, frozenset({A, B}))])
    node.high_watermark = 1
    apply_committed(node)
    take_snapshot(node)
    node.log.truncate(1)
    assert node.log.voters == {A, B, C}
