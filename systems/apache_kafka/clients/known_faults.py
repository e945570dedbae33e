"""The known faults of the clients. Each explains a violation only in a run that shows its cause.

The first ones are findings. The others do little harm, and have only a row in docs/guides/kafka-clients.md.
"""

import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from itertools import pairwise
from math import inf
from typing import Final

from logproof.systems.apache_kafka.clients.plan import ClientsPlan
from logproof.systems.apache_kafka.clients.record import Event, Log, Record

EARLY_COMMIT: Final = "early-auto-commit"
INTERRUPTED: Final = "interrupted-rebalance"
STALE_LISTENER: Final = "stale-listener"
OVERTAKEN: Final = "overtaken-batches"
RENUMBERED: Final = "renumbered-batch"
FORGOTTEN_EPOCH: Final = "forgotten-leader-epoch"
EARLY_END: Final = "early-end-txn"
UNFENCED: Final = "unfenced-abort"
REJOINED: Final = "rejoined-worker"
MISSED_GENERATION: Final = "missed-generation"
FOLLOWER_RESET: Final = "follower-reset"
STALE_BUFFER: Final = "stale-buffer"
UNCOUNTED_POLL: Final = "uncounted-poll"
ABANDONED: Final = "abandoned-partition"
"""A fault of Kafka's coordinator that the served cluster has too."""
SECOND_CALLBACK: Final = "second-callback"
SLOW_REBALANCE: Final = "slow-rebalance"
OUTDATED_COORDINATOR: Final = "outdated-coordinator"
OF_KIP_848: Final = {
    "leaked-disconnect": r"(endOffsets|beginningOffsets|offsetsForTimes) DisconnectException",
    "leaked-member-error": r"(poll|position|committed|commitAsync) (UnknownMemberId|StaleMemberEpoch)Exception",
    "leaked-timeout": r"poll TimeoutException|close KafkaException: Failed to close kafka consumer <- TimeoutException",
}
OF_PRODUCERS: Final = {
    "invalid-transition": r"send IllegalStateException: .*Invalid transition attempted from state FATAL_ERROR",
    "forgotten-partition": r".*IllegalStateException: Trying to get txnPartitionEntry",
}
"""Patterns for a call and its exception, or for a line of the log."""
CATCH_UP_SECONDS: Final = 2.0
"""How long a broker may take after a cut to learn that it is no coordinator any more."""
FENCING: Final = ("UNKNOWN_MEMBER_ID at ConsumerGroupHeartbeat", "FENCED_MEMBER_EPOCH at ConsumerGroupHeartbeat")
FIRST_WITH_POLL_EVENTS: Final = (4, 2)
NOTICE_SECONDS: Final = 0.7
"""How long a member of a classic group may take to hear of a rebalance: a heartbeat's interval and its latency."""
MINOR_FAULTS: Final = (SECOND_CALLBACK, SLOW_REBALANCE, OUTDATED_COORDINATOR, *OF_KIP_848, *OF_PRODUCERS)
FINDINGS_OF_CLIENTS: Final = (
    EARLY_COMMIT,
    INTERRUPTED,
    STALE_LISTENER,
    OVERTAKEN,
    RENUMBERED,
    FORGOTTEN_EPOCH,
    EARLY_END,
    UNFENCED,
    REJOINED,
    MISSED_GENERATION,
    FOLLOWER_RESET,
    STALE_BUFFER,
    UNCOUNTED_POLL,
    *MINOR_FAULTS,
)


def fault_behind_exception(record: Record, index: int) -> str | None:
    """The known fault that explains the exception in an event."""
    text = " ".join(record.events[index].words)
    if "InvalidTxnStateException" in text and is_refused_by_cut_broker(record, index):
        return OUTDATED_COORDINATOR
    patterns = OF_PRODUCERS | (OF_KIP_848 if record.plan.is_modern else {})
    return next((name for name, pattern in patterns.items() if re.match(pattern, text)), None)


def is_refused_by_cut_broker(record: Record, index: int) -> bool:
    """Whether the last INVALID_TXN_STATE of a process has come from a broker that can't know its transaction.

    That takes version 2, and a broker that is still cut off, and has been since before the first acknowledgement of the
    transaction. The refusal must be of the current transaction.
    """
    process = record.events[index].process
    own = [event for event in record.events[:index] if event.process == process]
    begin = max((number for number, event in enumerate(own) if event.kind in ("opens", "begins")), default=0)
    refusals = [event for event in own[begin:] if event.kind == "hears" and "INVALID_TXN_STATE" in str(event)]
    refusal = re.search(r"at EndTxn from broker (\d+)$", str(refusals[-1])) if refusals else None
    if refusal is None or record.plan.transaction_version < 2:
        return False
    refused_at = refusals[-1].seconds
    known_at = next((event.seconds for event in own[begin:] if event.kind == "acknowledged"), refused_at)
    for event in record.events[:index]:
        cut = re.search(rf"fault: cut broker, at broker {refusal[1]}, for ([\d.]+) s$", str(event))
        if cut and event.seconds <= known_at and refused_at <= event.seconds + float(cut[1]) + CATCH_UP_SECONDS:
            return True
    return False


def own_events(record: Record, index: int) -> list[Event]:
    """The events of a process before one of them."""
    return [event for event in record.events[:index] if event.process == record.events[index].process]


def is_out_after_uncounted_poll(record: Record, index: int) -> bool:
    """Whether a member's last poll has returned records in time, and only two polls together are too long."""
    if not record.plan.is_modern or record.release < FIRST_WITH_POLL_EVENTS:
        return False
    calls = [event for event in own_events(record, index) if event.kind in ("polls", "gets", "closes", "unsubscribes")]
    polled_at = [poll.seconds for poll, then in pairwise(calls) if (poll.kind, then.kind) == ("polls", "gets")]
    if len(polled_at) < 2:
        return False
    interval_seconds = record.plan.number("max.poll.interval.ms") / 1000
    expired_at = polled_at[-2] + interval_seconds
    later = [call for call in calls if call.seconds > polled_at[-1] and call.kind != "gets"]
    is_undisturbed = all(call.kind == "polls" and call.seconds >= expired_at for call in later)
    return is_undisturbed and expired_at <= record.events[index].seconds < polled_at[-1] + interval_seconds


def timeout_of_slow_rebalances(plan: ClientsPlan) -> float:
    """How many seconds after it has heard of a rebalance a member may be removed that polls in time, if ever.

    A rebalance may take two polls. A cooperative member works between them, and sends no heartbeat meanwhile.
    """
    work_ms = plan.number("workload.work.ms")
    timeout_ms = plan.number("max.poll.interval.ms")
    if not plan.is_gentle or 2 * work_ms <= timeout_ms:
        return inf
    if plan.is_modern:
        return timeout_ms / 1000
    if not plan.is_eager and work_ms + plan.number("workload.pause.ms") > plan.number("session.timeout.ms"):
        timeout_ms = plan.number("session.timeout.ms")
    return timeout_ms / 1000 - NOTICE_SECONDS


def fault_behind_jump(record: Record, index: int, position: int) -> str | None:
    """The known fault that explains why a consumer does not go on at the rank where it has stopped."""
    partition, offset, *_ = record.events[index].words
    own = [one for one in own_events(record, index) if partition in one.words or one.kind == "hears-of-election"]
    if record.rank(partition, int(offset)) == 0 and is_reset_by_follower(record, own, position):
        return FOLLOWER_RESET
    return STALE_BUFFER if has_got_stale_buffer(record, own) else None


def is_reset_by_follower(record: Record, own: Sequence[Event], position: int) -> bool:
    """Whether a consumer has gone back to offset 0 after a follower's error, when its time with that follower was over.

    The events are those of one consumer in one partition. Once that time is over, the consumer may ask the leader for
    the refused offset before it comes to the error.
    """
    lease_seconds = record.plan.number("metadata.max.age.ms") / 1000
    sent_at = inf
    refused_lease_at = inf
    refused_offset = ""
    is_reset = False
    for seconds, _, kind, words in own:
        is_over = seconds - refused_lease_at >= lease_seconds
        if kind == "follower-lacks" and record.rank(words[0], int(words[1])) == position:
            refused_lease_at = sent_at
            refused_offset = words[1]
        elif kind in ("is-sent-to-follower", "asks-leader"):
            is_reset = words[1] == "0" and (is_reset or is_over)
        if kind == "is-sent-to-follower":
            sent_at = seconds
            if not (is_over and words[1] == refused_offset):
                refused_lease_at = inf
    return is_reset


def has_got_stale_buffer(record: Record, own: Sequence[Event]) -> bool:
    """Whether the last records of a consumer are removed ones, and it has got them all after the new metadata."""
    has_heard = False
    has_removed = False
    is_stale = False
    for event in own:
        has_heard |= event.kind == "hears-of-election"
        if event.kind in ("gets", "seeks", "assigned"):
            is_removed = event.kind == "gets" and record.is_removed(event)
            is_stale = is_removed and (is_stale if has_removed else has_heard)
            has_removed = is_removed
    return is_stale


def with_rewound_values(record: Record, stale: Iterable[tuple[int, str]], inputs: Iterable[Log]) -> set[str]:
    """Stale copies, and the later values of their partitions that are sent both before and after their commit.

    That commit sets the offset back. Each stale value comes with the index of an event just before it.
    """
    sends = [(index, event.words[0]) for index, event in enumerate(record.events) if event.kind == "sends"]
    orders = [list(log.values()) for log in inputs]
    hit = set[str]()
    for committed_at, value in stale:
        later = {one for order in orders if value in order for one in order[order.index(value) :]}
        before = {one for index, one in sends if index < committed_at}
        after = {one for index, one in sends if index > committed_at}
        hit |= {value} | (later & before & after)
    return hit


def copies_of_rejoined_workers(record: Record) -> Iterator[tuple[int, str]]:
    """The values of each transaction whose fenced worker has joined again between `poll` and `groupMetadata`."""
    plan = record.plan
    if not plan.is_modern or plan.option("listener") != "none":
        return
    has_asked = "begins" if plan.option("metadata") == "after the poll" else "commits"
    values = defaultdict[str, list[str]](list)
    states: dict[str, str] = {}
    for index, (_, process, kind, words) in enumerate(record.events):
        state = states.get(process)
        if kind == "hears" and " ".join(words).startswith(FENCING) and state != "stale":
            states[process] = "fenced"
        elif kind in ("joins-anew", "has-joined-anew") and state == "fenced":
            states[process] = "rejoined"
        elif kind == has_asked and state == "rejoined":
            states[process] = "stale"
        elif kind == "opens" or (kind == "polls" and state != "fenced"):
            states.pop(process, None)
        if kind == "begins":
            values[process].clear()
        elif kind == "sends":
            values[process].append(words[0])
        elif kind == "commits" and states.get(process) == "stale":
            yield from ((index, value) for value in values[process])


def copies_after_missed_generations(record: Record, inputs: Mapping[str, Log]) -> Iterator[tuple[int, str]]:
    """The values that a static member copies of a partition that it has kept while a generation gave it to another."""
    plan = record.plan
    if plan.is_modern or plan.is_eager or not plan.is_static:
        return
    sources = {value: name for name, log in inputs.items() for value in log.values()}
    heard_in: dict[str, int] = {}
    owned = defaultdict[str, set[str]](set)
    assigned_in = defaultdict[str, set[int]](set)
    outdated = defaultdict[str, set[str]](set)
    for index, (_, process, kind, words) in enumerate(record.events):
        if kind == "sends" and sources.get(words[0]) in outdated[process]:
            yield index, words[0]
        if kind != "listener":
            continue
        callback, generation, *partitions = words
        if callback != "lost":
            missed = range(heard_in.get(process, 0) + 1, int(generation))
            outdated[process].update(name for name in owned[process] if not assigned_in[name].isdisjoint(missed))
            heard_in[process] = int(generation)
        if callback == "assigned":
            outdated[process] &= owned[process]  # the commit for a revoked partition is over
            owned[process].update(partitions)
            for partition in partitions:
                assigned_in[partition].add(int(generation))
        else:
            owned[process].difference_update(partitions)


def are_abandoned(record: Record, unread: Collection[str]) -> bool:
    """Whether a static member has come back into the last generation, in which nobody has some partitions."""
    plan = record.plan
    if plan.is_modern or plan.is_eager or not plan.is_static:
        return False
    generation = -1
    joined_after: dict[str, int] = {}
    has_come_back = False
    owners: dict[str, str] = {}
    for _, process, kind, words in record.events:
        callback, *arguments = words if kind == "listener" else (kind, *words)
        if callback in ("joins-anew", "has-joined-anew", "killed"):
            joined_after[process] = generation
            owners = {partition: owner for partition, owner in owners.items() if owner != process}
        elif callback == "assigned" and int(arguments[0]) >= generation:
            has_come_back &= int(arguments[0]) == generation
            generation = int(arguments[0])
            has_come_back |= joined_after.get(process) == generation
            owners |= dict.fromkeys(arguments[1:], process)
        elif callback in ("revoked", "lost"):
            owners = {name: owner for name, owner in owners.items() if owner != process or name not in arguments}
    return has_come_back and owners.keys().isdisjoint(unread)
