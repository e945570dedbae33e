"""Share groups on brokers: who gets which record, and what outlives leaders and coordinators."""

import pytest

from logproof.model.events import CONTROLLER
from logproof.model.protocol import SHARE_STATE_TOPIC, Error, ShareAcknowledgeRequest, ShareFetchRequest, Topic
from logproof.model.share.settings import ShareSettings, ShareSwitches
from tests.model.brokers import Brokers

pytestmark = pytest.mark.guarantees("GRP-6")

RECORDS, STATE = 0, 1
"""The partitions. Broker 0 leads the first one, and broker 2 the other."""
LOCK_MS = 1000


class Group(Brokers):
    """A group that has begun behind one record. Three more have come since."""

    def __init__(self, **bugs):
        topic = Topic(SHARE_STATE_TOPIC, replicas=(2, 1))
        share = ShareSettings(topic, LOCK_MS, request_timeout_ms=100, switches=ShareSwitches(**bugs))
        super().__init__(topics=(Topic(replicas=(0, 1, 2)), topic), share=share)
        self.produce()
        assert self.fetch(0) == ()
        self.produce(3)

    def fetch(self, member, records=9, broker=0):
        """The offsets that a member acquires, once the broker has the group's state."""
        request = ShareFetchRequest("g", member, RECORDS, records)
        response = self.send_request(request, broker)
        return (self.send_request(request, broker) if response.error else response).acquired

    def acknowledge(self, member, accepted, released=(), broker=0):
        response = self.send_request(ShareAcknowledgeRequest("g", member, RECORDS, accepted, released), broker)
        return response and response.error


def test_a_record_is_its_members_alone_until_it_is_released_or_its_lock_ends():
    group = Group()
    assert [group.fetch(0, 2), group.fetch(1), group.fetch(2)] == [(1, 2), (3,), ()]
    assert [group.acknowledge(1, (2,)), group.acknowledge(0, (2,), (1,))] == [Error.INVALID_RECORD_STATE, Error.NONE]
    assert group.fetch(2) == (1,)
    group.wait(LOCK_MS)
    assert group.fetch(0) == (1, 3)


def test_an_acknowledgement_waits_until_it_is_replicated_and_nobody_gets_its_record_meanwhile():
    group = Group()
    group.fetch(0, 1)
    group.wait(LOCK_MS - 60)
    group.cut((2, 1))
    assert (group.acknowledge(0, (1,)), group.fetch(1)) == (None, (2, 3))
    assert group.cluster.brokers[2].shares.coordinators[0].take_responses() == []


@pytest.mark.parametrize(("has_bug", "acquired"), [(False, (1, 2, 3)), (True, ())])
def test_the_next_leader_begins_where_the_group_has(has_bug, acquired):
    group = Group(start_offset_in_memory=has_bug)
    group.elect(RECORDS, 1)
    assert group.fetch(0, broker=1) == acquired


@pytest.mark.parametrize(("has_bug", "acquired"), [(False, (2, 3)), (True, (1, 2, 3))])
def test_a_leader_that_is_elected_again_knows_what_another_one_has_confirmed(has_bug, acquired):
    group = Group(memory_kept_on_reelection=has_bug)
    group.cut((CONTROLLER, 0))
    group.elect(RECORDS, 1)
    assert group.acknowledge(0, group.fetch(0, 1, broker=1), broker=1) is Error.NONE
    group.elect(RECORDS, 0)
    group.cut()
    group.wait(60)
    assert group.fetch(0) == acquired


@pytest.mark.parametrize(("has_bug", "error"), [(False, Error.FENCED_LEADER_EPOCH), (True, Error.NONE)])
def test_a_replaced_leader_confirms_nothing_even_after_a_change_of_the_coordinator(has_bug, error):
    group = Group(leader_epoch_not_persisted=has_bug)
    group.cut((CONTROLLER, 0))
    group.elect(RECORDS, 1)
    assert group.fetch(1, 0, broker=1) == ()
    group.elect(STATE, 1)
    group.elect(STATE, 2)
    assert group.acknowledge(0, group.fetch(0, 1)) is error
    assert group.fetch(1, 1, broker=1) == (1,)


def test_a_record_comes_again_if_its_acknowledgement_is_lost():
    group = Group()
    group.cut((0, 2))
    assert group.acknowledge(0, group.fetch(0, 1)) is Error.COORDINATOR_NOT_AVAILABLE
    assert group.fetch(1, 1) == (1,)


def test_no_member_gets_a_record_above_the_high_watermark():
    group = Group()
    group.cut((0, 1))
    assert (group.produce(), group.fetch(0)) == (None, (1, 2, 3))


def test_a_leader_confirms_nothing_that_it_was_asked_before_it_forgot_the_group():
    """It may have read the group's state again before the acknowledgement was in there."""
    group = Group()
    request = ShareAcknowledgeRequest("g", 0, RECORDS, group.fetch(0, 1), ())
    response = group.send(request)
    group.cluster.brokers[0].shares.shares.clear()
    group.wait(30)
    assert response().error is Error.NOT_LEADER_OR_FOLLOWER
