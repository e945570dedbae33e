"""The state of `group_offsets`: one partition of one group, with its log of offsets and its members' positions.

The coordinator's log has each commit and each tombstone for the partition. A *version* is a point in that log: version
n is the committed offset after the first n writes. Versions only grow, while offsets may go back.

To keep the state small, the spec counts how often a single record is processed, the one at `watched_offset`. The flags
at the end of `Offsets` note events after which Kafka does not promise at-least-once or at-most-once.

Source: OffsetMetadataManager and CoordinatorRuntime of Apache Kafka; SubscriptionState of its consumer.
"""

from __future__ import annotations

from typing import Final

from logproof.specs.language import NONE, Array, Bool, Id, Int, Maybe, Nested, Record, bound
from logproof.specs.language.constants import UNLIMITED

MEMBERS = bound("members", 2, low=1, high=60, doc="member ids")
MAX_OFFSET = bound("max_offset", 1, low=1, high=6, doc="the end of the partition", in_runs=UNLIMITED)
MAX_COMMITS = bound("max_commits", 1, low=1, high=6, doc="commits that are sent")
MAX_WRITES = bound("max_writes", 2, low=1, high=6, doc="offsets and tombstones in the coordinator's log")
MAX_FAULTS = bound(
    "max_faults",
    1,
    low=0,
    high=6,
    doc="fail-overs, resets of positions, outdated answers, and requests from outside",
    in_runs=UNLIMITED,
    formerly="max_interruptions",
)
MAX_TIME = bound("max_time", 0, low=0, high=6, doc="the latest time; with 0, no offset expires", in_runs=UNLIMITED)
MAX_METADATA = bound(
    "max_metadata",
    0,
    low=0,
    high=3,
    doc="leader epochs and metadata that come with an offset",
    in_runs=UNLIMITED,
    formerly="max_note",
)
WATCHED_OFFSET = bound("watched_offset", 0, low=0, high=5, doc="the record whose processing is counted")

MEMBER = Id("member", MEMBERS)
OFFSET = Int(0, MAX_OFFSET)
METADATA = Int(0, MAX_METADATA)
TIME = Int(0, MAX_TIME)
VERSION = Int(0, MAX_WRITES)
"""A number of writes: version n is what the log says after its first n writes."""
COMMIT = Int(0, MAX_COMMITS - 1)

# The stages of a commit.
UNSENT: Final = 0
SENT: Final = 1
WRITTEN: Final = 2
"""A coordinator has appended the commit to its log. A fail-over may still lose it."""
LOST: Final = 3
STORED: Final = 4
"""The high watermark of the coordinator's log has passed the commit."""
ACKNOWLEDGED: Final = 5

# The stages of a position.
NO_OWNER: Final = 0
OWNER: Final = 1
"""The member believes that it owns the partition, and asks for the committed offset."""
FETCHED: Final = 2
"""The coordinator's answer is on its way."""
READING: Final = 3

# Who is in the group.
EMPTY: Final = 0
UNSUBSCRIBED: Final = 1
"""The group has members, and none of them has subscribed to the topic of the partition."""
SUBSCRIBED: Final = 2
MEMBERSHIP = Int(EMPTY, SUBSCRIBED, names=("EMPTY", "UNSUBSCRIBED", "SUBSCRIBED"))


class Write(Record):
    """An offset in the coordinator's log, or a tombstone."""

    offset = Maybe(OFFSET)
    metadata = METADATA.formerly("note")
    time = TIME
    member = Maybe(MEMBER)
    is_expiry = Bool()


class Commit(Record):
    """An OffsetCommit request of a member, or of another client."""

    stage = Int(UNSENT, ACKNOWLEDGED, names=("UNSENT", "SENT", "WRITTEN", "LOST", "STORED", "ACKNOWLEDGED"))
    member = Maybe(MEMBER)
    offset = Maybe(OFFSET)
    metadata = METADATA.formerly("note")
    version = VERSION.state_of("coordinator")
    """The version that the commit has made, once it is stored."""
    fetched_version = VERSION.history()
    """The version that its member had fetched when it took the partition."""
    is_current = Bool().history().changed_after(0, 8)
    """The member has neither lost the partition nor reset its position, between sending and the acknowledgement."""


class Position(Record):
    """How far a member has come since it took the partition. All offsets are exclusive ends.

    The fields that the coordinator uses too stand for an OffsetFetch, and for the responses to it and to a commit.
    """

    stage = (
        Int(NO_OWNER, READING, names=("NO_OWNER", "OWNER", "FETCHED", "READING"))
        .message_of("member", "coordinator")
        .formerly(TOLD="FETCHED")
    )
    version = VERSION.message_of("member", "coordinator")
    """The version of the log that the coordinator has answered with."""
    fetched = Maybe(OFFSET).message_of("member", "coordinator").formerly("told")
    metadata = METADATA.message_of("member", "coordinator").formerly("note")
    """`fetched` and `metadata` are the coordinator's answer, until the member begins to read."""
    received = OFFSET
    processed = OFFSET
    """How far the application has processed. Both `processed` and `sent` are at most `received`."""
    sent = Maybe(OFFSET)
    """The offset of the member's last commit."""
    acknowledged = OFFSET.message_of("member", "coordinator")
    """The highest of its commits that are acknowledged. Before any, the offset at which it has begun."""
    is_reset = Bool()
    """The position was reset, in a group with `commits_first`. The member may still hold records from before that."""
    has_commit_failed = Bool()
    """The member's last commit was refused, or it no longer waits for the response."""


class Offsets(Record):
    """The committed offset of a partition, and those who read and write it."""

    commits_first = Bool().read_by("member")
    """Members commit records before they process them (at most once), and not afterwards (at least once)."""
    log = Array(Write, MAX_WRITES + 1).state_of("coordinator")
    """What each version says. Version 0 has no offset."""
    end = VERSION.state_of("coordinator")
    """The newest version, at the high watermark of the coordinator's log. It never decreases."""
    known = VERSION.state_of("coordinator")
    """The newest version that the current coordinator has acknowledged, or has returned for an OffsetFetch."""
    inherited = VERSION.state_of("coordinator")
    """The version that the earlier coordinators have left.

    The coordinator answers with a version from `max(known, inherited)` to `end`. For example, version 1 is acknowledged
    and version 2 is only stored, so a fetch may get either. After a fail-over it must get version 2, since the new
    coordinator can't tell which commits were acknowledged.
    """
    answered = Maybe(VERSION).state_of("coordinator")
    """The version of the coordinator's last answer, if no commit was acknowledged since. Only properties read this."""
    commits = Array(Commit, MAX_COMMITS).message_of("member", "coordinator")
    sent = Int(0, MAX_COMMITS).counter()
    positions = Array(Position, MEMBER).state_of("member[self]")
    clock = TIME.state_of("coordinator")
    retention = TIME.state_of("coordinator")
    membership = MEMBERSHIP.state_of("coordinator")
    emptied = TIME.state_of("coordinator")
    """When the last member has left."""
    is_topic_deleted = Bool().state_of("coordinator")
    is_cleaned = Bool().state_of("coordinator")
    """The coordinator has looked for the offsets of deleted topics, and nobody has committed since."""
    is_topic_recreated = Bool().state_of("coordinator")
    """A new topic has the name of the deleted one, and another topic id."""
    offset_of_new_topic = Maybe(OFFSET).state_of("coordinator")
    """What the coordinator has answered for the new topic, before anybody has committed for it."""
    stop = Maybe(OFFSET).history()
    """Where the last owner has stopped, if it has handed the partition over and nobody has committed since."""
    times_processed = Int(0, 2).history()
    """How often the watched record was processed; 2 stands for any larger number."""
    is_passed_over = Bool().history()
    """A reset of a position, or a commit from outside the group, has passed the watched record."""
    is_overwritten = Bool().history()
    """The offset was removed, or a client that is no member has committed."""
    is_reset = Bool().history()
    """The position of a member was reset."""
    is_answer_outdated = Bool().history()
    """A member has begun at the answer of a replaced coordinator, or at one from before it took the partition."""
    is_reordered = Bool().history()
    """A commit has moved the offset back, because it was stored after a later commit of the same member."""
    is_contested = Bool().history().changed_after(0, 8)
    """A member's commit is stored although another member has committed since the version that it had fetched."""
    faults = Int(0, MAX_FAULTS).counter().formerly("interruptions")


class State(Record):
    """The state has a single field, so that the specs of both group protocols can inherit it, and add their own."""

    offsets = Nested(Offsets).spec_only()


def count_fault(o: Offsets) -> bool:
    """Count a fail-over or another rare event. Returns False if a search has used up its bound `max_faults`."""
    if o.faults >= MAX_FAULTS:
        return False
    o.faults = o.faults + 1
    return True


def committed_offset(o: Offsets) -> int:
    """The offset that the log has now, or NONE."""
    return o.log[o.end].offset


def says(o: Offsets, version: int, offset: int, metadata: int) -> bool:
    """Whether a version of the log is committed, and has just this offset and metadata."""
    return version <= o.end and o.log[version].offset == offset and o.log[version].metadata == metadata


def store(o: Offsets, offset: int, metadata: int, member: int) -> None:
    """Let the high watermark pass another write."""
    o.end = o.end + 1
    write = o.log[o.end]
    write.offset = offset
    write.metadata = metadata
    write.time = o.clock
    write.member = member
    write.is_expiry = False
    o.stop = NONE
    o.is_cleaned = False
