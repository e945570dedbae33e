"""A broker gains, loses and regains a partition of the group log while its loads of that partition wait.

What is modelled: one broker and one partition of `__consumer_offsets`. Whenever the broker is elected, it makes a new
coordinator, which has to read the whole log before it may respond. All loads share one thread, so they queue. Closing a
coordinator does not take its load out of the queue. A load that runs when the broker does not lead fails and has no
effect.

The shortest way to go wrong: the broker is elected, replaced and elected again before its first load has run. The first
load then ends, and the broker activates its second coordinator, which has read nothing. To every group of the partition
that coordinator responds that there are no committed offsets.

Source: CoordinatorRuntime and CoordinatorLoaderImpl of Apache Kafka. Group and share coordinators both run in them.
Left out: the records of the log, loads that fail although the broker leads, and what a coordinator writes that is
active too early.
"""

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import Bool, Expect, Int, Record, Seq, Spec, ablation, action, append, bound, take

ELECTIONS = bound("elections", 3, low=2, high=8, doc="how often the broker is elected to lead the partition")

CLOSED = 0
LOADING = 1
ACTIVE = 2

LOAD_ACTIVATES_ANY_COORDINATOR = ablation(
    "load_activates_any_coordinator",
    "A load that ends activates the coordinator that is there now, whichever it has loaded (Apache Kafka 4.4).",
    Expect("active_coordinator_has_loaded", 4, {"elections": 3}),
)


class State(Record):
    """The partition at the broker. A coordinator is known by the number of the election for which it was made."""

    election = Int(0, ELECTIONS)
    coordinator = Int(CLOSED, ACTIVE, names=("CLOSED", "LOADING", "ACTIVE"))
    has_loaded = Bool()
    """Whether the coordinator that is there has read the whole log."""
    loads = Seq(Int(1, ELECTIONS), ELECTIONS)
    """The coordinators whose loads wait for the thread, or have it, in order."""


def initial(s: State) -> None:
    """Another broker leads."""
    s.coordinator = CLOSED


@action()
def become_leader(s: State) -> bool:
    """The broker is elected: it makes a new coordinator and schedules its load."""
    if s.coordinator != CLOSED or s.election >= ELECTIONS:
        return False
    s.election = s.election + 1
    s.coordinator = LOADING
    append(s.loads, s.election)
    return True


@action()
def become_follower(s: State) -> bool:
    """Another broker is elected: the coordinator is closed, and what it has loaded is dropped."""
    if s.coordinator == CLOSED:
        return False
    s.coordinator = CLOSED
    s.has_loaded = False
    return True


@action()
def finish_load(s: State) -> bool:
    """The thread is done with the oldest load, which activates its coordinator, if that is still there."""
    if len(s.loads) == 0:
        return False
    loaded = take(s.loads, 0)
    if s.coordinator != CLOSED and loaded == s.election:
        s.has_loaded = True
    if s.coordinator == LOADING and (loaded == s.election or LOAD_ACTIVATES_ANY_COORDINATOR):
        s.coordinator = ACTIVE
    return True


def active_coordinator_has_loaded(s: State) -> bool:
    """GRP-4, OFF-1.kept: a coordinator that is active, and so responds to requests, has read the whole log.

    Harm: A coordinator responds to requests before it has read its whole log.
    """
    return s.coordinator != ACTIVE or s.has_loaded


def load_outlives_its_coordinator(s: State) -> bool:
    """A coordinator waits for its load behind that of an earlier one, which was closed."""
    return s.coordinator == LOADING and len(s.loads) > 1


def broker_coordinates_again(s: State) -> bool:
    """A coordinator of a later election is active."""
    return s.coordinator == ACTIVE and s.election > 1


SPEC = Spec(
    name="coordinator_loading",
    doc="A broker gains, loses and regains a partition of the group log while its loads wait.",
    state=State,
    initial=initial,
    actions=(become_leader, become_follower, finish_load),
    invariants=(active_coordinator_has_loaded,),
    reachable=(load_outlives_its_coordinator, broker_coordinates_again),
)
LISTING = Listing()
