"""The five actions of `whole_replication` that crossed a gap up to release 0.8.

These actions allow more than is safe, and nothing explores, proves or follows them. They are for the traces, classes
and counterexamples of that release.
"""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import NONE, Bool, Maybe, action
from logproof.specs.replication.whole_replication import state
from logproof.specs.replication.whole_replication.gaps import may_take
from logproof.specs.replication.whole_replication.leader import leads_in
from logproof.specs.replication.whole_replication.state import EPOCH, GAPS, OFFSET, REPLICA, State


def is_asked(s: State, leader: int, follower: int) -> bool:
    """Whether a leader has a fetch of its own epoch to serve, and logs may have gaps."""
    fetch = s.fetches[follower]
    return GAPS == 1 and fetch.stage in (state.REQUEST, state.PARKED) and leads_in(s, leader, fetch.leader_epoch)


def send_prefix(s: State, leader: int, follower: int, end: int) -> None:
    """Respond to a fetch so that the follower will have the leader's log up to an offset."""
    s.fetches[follower].stage = state.RESPONSE
    s.fetches[follower].epoch = NONE
    s.prefixes[follower].log_end_offset = end
    for offset in range(end):
        s.prefixes[follower].entries[offset].id = s.replicas[leader].entries[offset].id
        s.prefixes[follower].entries[offset].epoch = s.replicas[leader].entries[offset].epoch


@upholds("REP-4")
@action(leader=REPLICA, follower=REPLICA, offset=OFFSET, end=OFFSET, is_parked=Bool())
def leader_answer_across_gap(s: State, leader: int, follower: int, offset: int, end: int, is_parked: bool) -> bool:  # noqa: PLR0913, PLR0917 - the parameters of an action
    """A leader counts a fetch at an offset of its own log, and holds it back or sends what it has left up to `end`."""
    fetch = s.fetches[follower]
    log = s.replicas[leader]
    if not is_asked(s, leader, follower) or not offset <= end <= log.log_end_offset:
        return False
    if fetch.stage == state.REQUEST:
        log.followers[follower].log_end_offset = offset
        log.followers[follower].broker_epoch = fetch.broker_epoch
    if is_parked:
        fetch.stage = state.PARKED
        fetch.epoch = NONE
    else:
        send_prefix(s, leader, follower, end)
        fetch.end_offset = log.high_watermark
    return True


@upholds("REP-4")
@action(leader=REPLICA, follower=REPLICA, start=OFFSET)
def leader_answer_out_of_range(s: State, leader: int, follower: int, start: int) -> bool:
    """A leader lacks the offset or the epoch of a fetch, and does not count it. The follower goes on at its start."""
    if not is_asked(s, leader, follower) or start > s.replicas[leader].log_end_offset:
        return False
    send_prefix(s, leader, follower, start)
    s.fetches[follower].end_offset = start
    return True


@upholds("REP-4")
@action(leader=REPLICA, follower=REPLICA, epoch=Maybe(EPOCH), end=OFFSET)
def leader_answer_diverging_in_gap(s: State, leader: int, follower: int, epoch: int, end: int) -> bool:
    """A leader says that the logs diverge where it has a gap."""
    fetch = s.fetches[follower]
    if not is_asked(s, leader, follower) or end > s.replicas[leader].log_end_offset:
        return False
    fetch.stage = state.DIVERGING
    fetch.epoch = epoch
    fetch.end_offset = end
    return True


@upholds("REP-4", high_watermark="REP-2")
@action(follower=REPLICA)
def follower_cross_gap(s: State, follower: int) -> bool:
    """A follower takes a response that crosses a gap, and adopts the leader's high watermark."""
    if not may_take(s, follower, state.RESPONSE):
        return False
    log = s.replicas[follower]
    state.truncate(log, 0)
    log.log_end_offset = s.prefixes[follower].log_end_offset
    for offset in range(log.log_end_offset):
        log.entries[offset].id = s.prefixes[follower].entries[offset].id
        log.entries[offset].epoch = s.prefixes[follower].entries[offset].epoch
    log.high_watermark = min(s.fetches[follower].end_offset, log.log_end_offset)
    state.drop_fetch(s.fetches[follower])
    return True


@upholds("REP-4", high_watermark="REP-2")
@action(follower=REPLICA, end=OFFSET)
def follower_truncate_into_gap(s: State, follower: int, end: int) -> bool:
    """A follower truncates its diverging log to where it or its leader has a gap."""
    if not may_take(s, follower, state.DIVERGING) or end > s.replicas[follower].log_end_offset:
        return False
    state.truncate(s.replicas[follower], end)
    state.drop_fetch(s.fetches[follower])
    return True


ACROSS_GAPS = (
    leader_answer_across_gap,
    leader_answer_out_of_range,
    leader_answer_diverging_in_gap,
    follower_cross_gap,
    follower_truncate_into_gap,
)
