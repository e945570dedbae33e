"""Whom a controller elects: only a replica that has all acknowledged records, and one as soon as there is any."""

import pytest

from logproof.model.cluster.controller import Controller
from logproof.model.cluster.messages import AlterPartitionRequest
from logproof.model.metadata import Metadata
from logproof.model.protocol import Error, Topic

pytestmark = pytest.mark.guarantees("REP-1")


def with_fenced(*brokers):
    """A partition on three brokers, of which two must be in sync. Some were fenced, in this order."""
    controller = Controller(Metadata([0, 0, 0]))
    controller.metadata.replay(controller.create_topic(Topic(replicas=(0, 1, 2))))
    for broker in brokers:
        after(controller, controller.fence(broker))
    return controller


def after(controller, records):
    controller.metadata.replay(records)
    return controller.metadata.partitions[0]


def request_for(controller, isr, new_member_epoch=0):
    state = controller.metadata.partitions[0]
    return AlterPartitionRequest(
        state.leader, frozenset(isr), state.leader_epoch, state.partition_epoch, new_member_epoch
    )


@pytest.mark.parametrize(("broker", "leader"), [(2, None), (1, 1), (0, 0)])
def test_a_broker_that_returns_is_elected_if_nothing_was_acknowledged_without_it(broker, leader):
    controller = with_fenced(2, 1, 0)
    assert after(controller, controller.unfence(broker)).leader == leader


def test_a_replica_outside_the_isr_is_not_preferred():
    controller = with_fenced(2)
    after(controller, controller.unfence(2))
    assert controller.elect(0, 2) is None


def test_no_election_is_unclean_while_a_complete_replica_is_there():
    controller = with_fenced(2, 1, 0)
    controller.metadata.fenced = frozenset({0})
    assert controller.elect_uncleanly(0, 2) is None


def test_a_replica_is_no_longer_eligible_once_records_can_be_acknowledged_without_it():
    controller = with_fenced(2, 1)
    assert after(controller, controller.unfence(2)).elr == {1}
    assert after(controller, controller.alter_partition(0, request_for(controller, {0, 2}))).elr == set()


def test_a_replica_is_emptied_only_if_enough_others_are_in_sync():
    assert with_fenced(2).readd(0, 1) is None


def test_what_a_broker_has_fetched_before_its_restart_does_not_bring_it_into_the_isr():
    controller = with_fenced(2)
    after(controller, controller.register(2, is_clean=False))
    after(controller, controller.unfence(2))
    assert controller.alter_partition(0, request_for(controller, {0, 1, 2})) is Error.INELIGIBLE_REPLICA
