"""Committed offsets of a topic that is deleted, and created again, while the group's coordinator moves.

What is modelled: a group, its committed offset for one topic name, and its coordinator, which may be active or not.
Each topic of that name has an id of its own (KIP-516), and a committed offset belongs to the topic that it was
committed for. An active coordinator deletes the offsets of a topic when the topic is deleted. A coordinator that has
just loaded its log compares the offsets in it with the topics that exist.

The shortest way to go wrong: the topic is deleted and created again while nobody coordinates the group. The next
coordinator serves the old committed offset for the new topic, and consumers skip the records before it.

Source: GroupCoordinatorService.handleTopicsDeletion and GroupCoordinatorShard.onLoaded of Apache Kafka.
Left out: requests that name the topic by its id (OffsetFetch from version 10 on), which do not get such an offset; the
values of offsets.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import NONE, Bool, Expect, Int, Maybe, Record, Spec, ablation, action, bound

TOPICS = bound("topics", 2, low=2, high=6, doc="how often a topic of this name is created")

TOPIC = Int(1, TOPICS)

DELETION_MISSED_WHILE_LOADING = ablation(
    "deletion_missed_while_loading",
    "A coordinator that is not active never hears that a topic is deleted, not even later (Apache Kafka 4.4).",
    Expect("committed_offset_is_of_this_topic", 5, {"topics": 2}),
)


class State(Record):
    """The last topic of the name, and the one that the group's committed offset is for."""

    topic = TOPIC
    exists = Bool()
    committed_for = Maybe(TOPIC)
    is_coordinator_active = Bool()


def initial(s: State) -> None:
    """The first topic exists, and the coordinator is active."""
    s.exists = True
    s.is_coordinator_active = True


@action()
def commit_offset(s: State) -> bool:
    """A consumer of the topic commits an offset."""
    if not s.is_coordinator_active or not s.exists or s.committed_for == s.topic:
        return False
    s.committed_for = s.topic
    return True


@action()
def lose_coordinator(s: State) -> bool:
    """The coordinator's broker crashes, or another one is elected."""
    if not s.is_coordinator_active:
        return False
    s.is_coordinator_active = False
    return True


@action()
def finish_load(s: State) -> bool:
    """The next coordinator has read the log. It deletes the committed offset if it is not of the topic that exists."""
    if s.is_coordinator_active:
        return False
    s.is_coordinator_active = True
    if not DELETION_MISSED_WHILE_LOADING and not (s.exists and s.committed_for == s.topic):
        s.committed_for = NONE
    return True


@action()
def delete_topic(s: State) -> bool:
    """The topic is deleted, and with it the committed offset, if the coordinator is active."""
    if not s.exists:
        return False
    s.exists = False
    if s.is_coordinator_active:
        s.committed_for = NONE
    return True


@action()
def create_topic(s: State) -> bool:
    """A new topic gets the name of the deleted one."""
    if s.exists or s.topic >= TOPICS:
        return False
    s.topic = s.topic + 1
    s.exists = True
    return True


def committed_offset_is_of_this_topic(s: State) -> bool:
    """OFF-5: the coordinator serves no committed offset of another topic that had the same name.

    Harm: A new topic gets the committed offset of a deleted one, so records are skipped.
    """
    return not s.is_coordinator_active or not s.exists or s.committed_for in (NONE, s.topic)


def offset_outlives_its_topic(s: State) -> bool:
    """There is a new topic, and the log still has an offset of the old one."""
    return s.exists and NONE < s.committed_for < s.topic


SPEC = Spec(
    name="deleted_topic_offsets",
    doc="Committed offsets of a topic that is deleted and created again while the group's coordinator moves.",
    state=State,
    initial=initial,
    actions=(commit_offset, lose_coordinator, finish_load, delete_topic, create_topic),
    invariants=(committed_offset_is_of_this_topic,),
    reachable=(offset_outlives_its_topic,),
)
LISTING = Listing()
