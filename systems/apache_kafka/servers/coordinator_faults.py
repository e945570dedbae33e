"""The causes of three faults of Kafka's coordinators. Their findings and docs/guides/kafka-servers.md say more."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from logproof.systems.apache_kafka.servers.former_coordinators import OFFSETS
from logproof.systems.apache_kafka.servers.record import ServersRecord

TRANSACTION_STATES: Final = "__transaction_state-0"
START_OFFSET: Final = re.compile(r"starts at leader epoch (?P<epoch>\d+) from offset (?P<offset>\d+)")


class Leadership(NamedTuple):
    """A broker's log line that it begins to lead a partition."""

    host: str
    seconds: float
    epoch: int
    end_offset: int


def restarted_leaders(record: ServersRecord, partition: str) -> Iterator[tuple[Leadership, Leadership]]:
    """Each leadership that a broker resumes in its old epoch after a restart, with the leadership of the next epoch."""
    leaderships = [
        Leadership(event.process, event.seconds, int(found["epoch"]), int(found["offset"]))
        for event in record.log_lines(f"Leader {partition} ")
        if (found := START_OFFSET.search(event.words[0]))
    ]
    for index, leadership in enumerate(leaderships):
        is_resumed = any(earlier.epoch == leadership.epoch for earlier in leaderships[:index])
        successors = [later for later in leaderships[index:] if later.epoch > leadership.epoch]
        if is_resumed and successors:
            yield leadership, successors[0]


def uncommitted_decisions(record: ServersRecord) -> Iterator[str]:
    """A restarted coordinator has sent markers, and its successor lacks the end of the log that it has loaded."""
    for restarted, successor in restarted_leaders(record, TRANSACTION_STATES):
        senders = record.hosts_that_log("Sending txn markers for", restarted.seconds, successor.seconds)
        if restarted.end_offset > successor.end_offset and restarted.host in senders:
            yield TRANSACTION_STATES


def unregistered_writers(record: ServersRecord) -> Iterator[str]:
    """A restarted coordinator lacks records that its successor has, and has changed a group in its old epoch."""
    for restarted, successor in restarted_leaders(record, OFFSETS):
        writers = record.hosts_that_log("Bumped group epoch", restarted.seconds, successor.seconds)
        if restarted.end_offset < successor.end_offset and restarted.host in writers:
            yield OFFSETS


def outdated_completions(record: ServersRecord) -> Iterator[str]:
    """A coordinator has replaced its entry for the markers of a transaction with one of an earlier epoch."""
    for event in record.log_lines("Replaced an existing pending complete txn"):
        epochs = [int(epoch) for epoch in re.findall(r"coordinatorEpoch=(\d+)", event.words[0])]
        if epochs != sorted(epochs):
            yield TRANSACTION_STATES
