"""Assignors whose loops look independent, but read something that changes. Each drops partitions from the 101st on."""

from collections import defaultdict
from itertools import count as counter


class Roll:
    """It is true 100 times, in whichever way it is asked."""

    def __init__(self):
        self.left = 100

    def draw(self, *_):
        self.left -= 1
        return self.left >= 0

    has_more = property(draw)
    __getitem__ = __bool__ = __add__ = draw


def by_property(topics, members):
    result = {member: [] for member in members}
    for topic, count in topics.items():
        owner, roll = min(members), Roll()
        for p in range(count):
            if roll.has_more:
                result[owner].append((topic, p))
    return result


def by_subscript_in_a_list(topics, members):
    result = {member: [] for member in members}
    for topic, count in topics.items():
        owner, rolls = min(members), {"all": [Roll()]}
        result[owner] += [(topic, p) for p in range(count) if rolls["all"][0][0]]
    return result


def by_operator(topics, members):
    result = {member: [] for member in members}
    for topic, count in topics.items():
        owner, roll = min(members), Roll()
        result[owner].extend((topic, p) for p in range(count) if roll + 1)
    return result


def by_iterator(topics, members):
    result = {member: [] for member in members}
    for topic, count in topics.items():
        owner, tickets = min(members), iter([1] * 100)
        result[owner] += [(topic, p) for p in range(count) if 1 in tickets]
    return result


def by_defaultdict(topics, members):
    result = {member: [] for member in members}
    for topic, count in topics.items():
        owner, seats = min(members), defaultdict(counter().__next__)
        result[owner] += [(topic, p) for p in range(count) if seats[len(seats)] < 100]
    return result


def by_attribute_of_a_member(topics, members):
    result = {member: [] for member in members}
    for topic, count in topics.items():
        owner = min(members)
        members[owner].roll = Roll()
        result[owner] += [(topic, p) for p in range(count) if members[owner].roll]
    return result


def by_own_len(topics, members):
    result = {member: [] for member in members}
    for topic, count in topics.items():
        owner, len = min(members), Roll().draw  # noqa: A001 - that is the trap
        result[owner] += [(topic, p) for p in range(count) if len(topic)]
    return result


FUNCTIONS = (
    by_property,
    by_subscript_in_a_list,
    by_operator,
    by_iterator,
    by_defaultdict,
    by_attribute_of_a_member,
    by_own_len,
)
