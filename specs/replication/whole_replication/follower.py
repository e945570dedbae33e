"""What a follower does: it fetches, and appends or truncates as the response says.

An action returns False if it can't happen in the state. `@upholds` names the guarantees that rest on it, such as REP-1.
A flag that `ablation` declares injects a known bug, and is normally False.

Source: KIP-595, KIP-320, KIP-279, KIP-903; kafka.server.AbstractFetcherThread of Apache Kafka.
Left out: fetches of offsets from which retention or compaction has removed records (see the module `gaps`).
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import action, step_of
from logproof.specs.replication.replica_log import epoch_before, first_offset_above_epoch, last_epoch
from logproof.specs.replication.whole_replication import ablations, state
from logproof.specs.replication.whole_replication.roles import ESSENTIAL, OTHER_CHOICE
from logproof.specs.replication.whole_replication.state import LOG_SIZE, OFFSET, REPLICA, State


@upholds("REP-4")
@step_of("broker")
@ESSENTIAL
@action(follower=REPLICA)
def follower_fetch(s: State, follower: int) -> bool:
    """A follower asks for the record at its log end offset, and sends the epoch of its last record.

    The request has the leader epoch, so that a zombie does not respond, and the broker epoch, so that the leader does
    not count a fetch from before a restart. Fenced followers fetch too.
    """
    fetch = s.fetches[follower]
    if fetch.stage != state.NOTHING or not state.acts_as_follower(s, follower):
        return False
    log = s.replicas[follower]
    fetch.stage = state.REQUEST
    fetch.leader_epoch = state.view(s, follower).leader_epoch
    fetch.broker_epoch = log.broker_epoch
    fetch.offset = log.log_end_offset
    fetch.epoch = last_epoch(log)
    return True


@upholds("REP-1")
@step_of("environment")
@ESSENTIAL
@action(follower=REPLICA)
def fetch_is_lost(s: State, follower: int) -> bool:
    """The connection breaks, the leader refuses the fetch, or the follower ignores the response."""
    if s.fetches[follower].stage == state.NOTHING:
        return False
    state.drop_fetch(s.fetches[follower])
    return True


def is_answer_now(s: State, follower: int) -> bool:
    """Whether the pending response belongs to the fetch that the follower would send now."""
    fetch = s.fetches[follower]
    return (
        fetch.leader_epoch == state.view(s, follower).leader_epoch
        and fetch.offset == s.replicas[follower].log_end_offset
    )


def adopted_high_watermark(fetch: state.Fetch, log: state.Replica) -> int:
    """The leader's high watermark, clamped to the start and the end of the follower's log.

    The high watermark of a follower may therefore go back when the leader changes:
      1. Leader A raises its high watermark to 6, tells follower C, and dies before it has told follower B.
      2. B is elected. It has all records, but its high watermark is still 5.
      3. C fetches from B and adopts 5. Both reach 6 again once B's followers have fetched.
    """
    return max(min(fetch.end_offset, log.log_end_offset), log.log_start_offset)


def truncation_offset(fetch: state.Fetch, log: state.Replica) -> int:
    """Where a follower cuts its log after a response which says that the logs diverge."""
    end = first_offset_above_epoch(log, fetch.epoch)
    return min(end, fetch.end_offset) if epoch_before(log, end) == fetch.epoch else end


@upholds("REP-4", "LOG-3.epoch", "LOG-3.agree", high_watermark="REP-2")
@step_of("broker")
@ESSENTIAL
@action(follower=REPLICA)
def follower_take_response(s: State, follower: int) -> bool:
    """A follower appends the records and adopts the leader's high watermark, or it truncates its diverging log.

    The response names an epoch and its end offset in the leader's log. The follower truncates to the lower of this
    offset and the end of the epoch in its own log. If it has no record of this epoch, it truncates to where later
    epochs begin. Then it fetches again, and may have to truncate again: this is KIP-279's lookup, with one round per
    fetch.
    """
    fetch = s.fetches[follower]
    if not state.RESPONSE <= fetch.stage <= state.DIVERGING or not state.acts_as_follower(s, follower):
        return False
    if not ablations.STALE_FETCH_RESPONSE and not is_answer_now(s, follower):
        return False
    log = s.replicas[follower]
    if fetch.stage == state.DIVERGING:
        state.truncate(log, truncation_offset(fetch, log))
    else:
        first = log.log_end_offset
        log.log_end_offset = min(first + fetch.entry_count, LOG_SIZE)
        for offset in range(first, log.log_end_offset):
            log.entries[offset].id = fetch.entries[offset - first].id
            log.entries[offset].epoch = fetch.entries[offset - first].epoch
        log.high_watermark = adopted_high_watermark(fetch, log)
    state.drop_fetch(fetch)
    return True


def is_other_high_watermark(fetch: state.Fetch, log: state.Replica, log_end_offset: int, high_watermark: int) -> bool:
    """Whether a follower whose log will end at an offset may take a high watermark other than the leader's.

    All records below it must be committed. So it is at most the leader's high watermark, or the follower's own.
    """
    adopted = max(min(fetch.end_offset, log_end_offset), log.log_start_offset)
    highest = max(adopted, min(log.high_watermark, log_end_offset))
    return high_watermark != adopted and log.log_start_offset <= high_watermark <= highest


@upholds("REP-2", "REP-4", entries="REP-4", log_end_offset="REP-4")
@step_of("broker")
@OTHER_CHOICE
@action(follower=REPLICA, high_watermark=OFFSET)
def follower_append_with_other_high_watermark(s: State, follower: int, high_watermark: int) -> bool:
    """A follower appends the records, but takes less than the leader's high watermark, or keeps its own higher one.

    Apache Kafka does neither. Both are safe, and the spec allows them so that it accepts other implementations.
    """
    fetch = s.fetches[follower]
    log = s.replicas[follower]
    if fetch.stage != state.RESPONSE:
        return False
    if not is_other_high_watermark(fetch, log, log.log_end_offset + fetch.entry_count, high_watermark):
        return False  # REP-2: the follower would expose a record that may not be committed
    if not follower_take_response(s, follower):
        return False
    log.high_watermark = high_watermark
    return True
