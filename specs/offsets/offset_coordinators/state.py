"""The state of `offset_coordinators`: the brokers with their logs and coordinators, and the requests of members."""

from typing import Final

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import Array, Bool, Id, Int, Maybe, Record, action, bound
from logproof.specs.offsets.group_offsets import state as offsets
from logproof.specs.offsets.group_offsets.state import COMMIT, MAX_COMMITS, MEMBER, METADATA, OFFSET

BROKERS = bound("brokers", 2, low=2, high=4, doc="brokers that may lead the log of offsets")
MAX_LEADER_EPOCH = bound("max_leader_epoch", 2, low=1, high=5, doc="the last leader epoch; the first is 1")
MAX_ENTRIES = bound("max_entries", 3, low=1, high=6, doc="records in the log of offsets, marks included")
MARKS = bound("marks", 1, low=0, high=1, doc="1: OffsetFetch waits for a mark in the log; Apache Kafka has 0")
OTHER_WRITES = bound("other_writes", 0, low=0, high=1, doc="1: the log also gets tombstones and transactions")

BROKER = Id("broker", BROKERS)
EPOCH = Int(0, MAX_LEADER_EPOCH)
END = Int(0, MAX_ENTRIES)
"""A number of records. Record n of a log has the index n, and index 0 says that there is no offset."""

# The stages of a coordinator.
CLOSED: Final = 0
LOADING: Final = 1
LOADED: Final = 2
ACTIVE: Final = 3

# The stages of an OffsetFetch.
UNSENT: Final = 0
SENT: Final = 1
HELD: Final = 2
"""A coordinator has read the offset, and holds the response back until its log is committed up to `awaited`."""
ANSWERED: Final = 3


class Entry(Record):
    """A record in the log of offsets. `offset`, `metadata` and `staged` are what the log says up to this record."""

    epoch = EPOCH
    commit = Maybe(COMMIT)
    is_other_write = Bool()
    """The record is a tombstone, or the marker of a transaction that commits its staged offset."""
    reader = Maybe(MEMBER)
    """The member for whose OffsetFetch the record is a mark."""
    offset = Maybe(OFFSET)
    metadata = METADATA
    staged = Maybe(OFFSET)
    """The offset of an open transaction. A later commit or tombstone overrides it."""


class Broker(Record):
    """The replica of a broker since it was last elected, and its coordinator."""

    epoch = EPOCH
    log = Array(Entry, MAX_ENTRIES + 1)
    end = END
    high_watermark = END
    stage = Int(CLOSED, ACTIVE, names=("CLOSED", "LOADING", "LOADED", "ACTIVE"))
    position = END
    """The coordinator has in memory what the log says up to here."""
    loaded = END
    """The end of the log when the load ended."""
    known = END
    """The high watermark that the coordinator knows."""
    has_old_load = Bool()
    """The load of a closed coordinator has yet to end. Only a bug sets this, since it has no effect otherwise."""


class Fetch(Record):
    """The last OffsetFetch of a member, and its response."""

    stage = Int(UNSENT, ANSWERED, names=("UNSENT", "SENT", "HELD", "ANSWERED"))
    epoch = EPOCH
    awaited = END
    offset = Maybe(OFFSET)
    metadata = METADATA
    expected = END.history()
    """The last write that was acknowledged before the request was sent."""
    seen = END.history()
    """The response says what the log says up to here."""
    is_of_leader = Bool().history()
    """No later leader was elected before the coordinator got the request."""


class State(offsets.State):
    """`offsets` has the members and their commits. Its log is only history here, which no coordinator reads."""

    brokers = Array(Broker, BROKER).state_of("broker[self]")
    fetches = Array(Fetch, MEMBER).message_of("member", "broker")
    appended_at = Array(END, MAX_COMMITS).message_of("broker")
    """Where a coordinator has appended each commit. It is 0 while the request is on its way."""
    leader = BROKER.history()
    committed = END
    """How many records of the leader's log each later leader will have. No node knows this."""
    acknowledged = END.history()
    """The last record whose write was acknowledged."""
    is_refused = Bool().history()
    """`group_offsets` has refused a step."""


@upholds("OFF-1")
@action(leader=BROKER)
def initial(s: State, leader: int) -> None:
    """The log is empty, and its leader has an active coordinator."""
    s.leader = leader
    s.brokers[leader].epoch = 1
    s.brokers[leader].stage = ACTIVE


def note_abstract_step(s: State, is_allowed: bool) -> None:
    """Note whether `group_offsets` has allowed the step that a node has just caused. That never stops the node."""
    s.is_refused = s.is_refused or not is_allowed
