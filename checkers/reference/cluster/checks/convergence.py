"""What a system must do once its faults have ended, and how soon.

First only a majority of its nodes is connected. The others hear nobody, and nobody hears them, as if they were down.
The majority must elect an active controller and leaders, remove the missing brokers from each ISR, and acknowledge
everything. Then all are connected, and clients must finish, too.

Each partition must have a leader, and an owner in each group, within times that follow from the settings. The only
exceptions are those that the injected faults explain, whatever the cluster says of itself.

Source: VOPR of TigerBeetle (safety first, then liveness).
Left out: users who write while only a majority is connected.
"""

from collections.abc import Collection, Iterable
from dataclasses import replace
from itertools import pairwise
from typing import Final

from logproof.checkers.reference import reasons
from logproof.checkers.results.excuses import Named, broken_if
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Place, Violation, are_excused
from logproof.checkers.simulator.history.log_tracker import COORDINATOR_AND_OUTPUT_TOPICS
from logproof.checkers.simulator.run import Run, subscribed_topics
from logproof.model.client.applications import Consumer
from logproof.model.client.fetcher import ConsumerSettings, FetchState
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.controller import candidates
from logproof.model.cluster.events import FailDisk, Readd, Restart
from logproof.model.cluster.log import Log
from logproof.model.cluster.partition import Partition
from logproof.model.deployment import Deployment, System
from logproof.model.group.assignors.by_sets import all_of, subscribed
from logproof.model.group.partitions import partitions_of
from logproof.model.group.settings import Settings as GroupSettings
from logproof.model.protocol import OFFSETS_TOPIC
from logproof.specs.catalogue.assumptions import REPLICAS_SURVIVE

PARTITIONS_HAVE_LEADERS = rule_of(
    "REP-8.leader",
    "each partition gets a leader in time",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    reason=reasons.PROGRESS,
)
SENDS_HAVE_AN_OUTCOME = rule_of(
    "REP-8.writes",
    "each send has an outcome",
    "convergence",
    name="clients_finish",
    unless=(REPLICAS_SURVIVE,),
    control="failures_not_reported",
    reason=reasons.PROGRESS,
)
ISR_GROWS_BACK = rule_of(
    "REP-8.isr",
    "every replica returns to the ISR",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    control="deposed_controller_refuses",
    reason=reasons.PROGRESS,
)
REPLICAS_CATCH_UP = rule_of(
    "REP-8",
    "all replicas get the same log and high watermark",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    supports="REP-8.isr",
)
GROUPS_HAVE_COORDINATORS = rule_of(
    "GRP-4", "each group gets a coordinator", "convergence", unless=(REPLICAS_SURVIVE,), reason=reasons.PROGRESS
)
PARTITIONS_HAVE_OWNERS = rule_of(
    "GRP-5.owned",
    "each partition gets an owner in time",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    control="owners_known_by_epoch",
    reason=reasons.PROGRESS,
)
GROUPS_CATCH_UP = rule_of(
    "GRP-5.reads",
    "a group processes every record",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    control="new_commit_with_each_poll",
    reason=reasons.PROGRESS,
)
COMMITS_KEEP_UP = rule_of(
    "GRP-5.commits",
    "a group commits all that it has processed",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    control="commits_stop_after_failure",
    reason=reasons.PROGRESS,
)
A_CONTROLLER_IS_ACTIVE = rule_of("QUO-6", "the quorum elects a controller in time", "convergence")
CONSUMERS_REACH_THE_LOG_END = rule_of(
    "LOG-1.read",
    "a consumer reads up to the end of the log",
    "convergence",
    name="clients_finish",
    unless=(REPLICAS_SURVIVE,),
    control="fetch_returns_nothing",
    reason=reasons.PROGRESS,
)
REASSIGNMENTS_COMPLETE = rule_of(
    "PART-4", "a partition gets to its new replicas", "convergence", unless=(REPLICAS_SURVIVE,), supports="PART-4.apart"
)
name_rules(globals())


ELECTIONS: Final = 10
"""How many elections of the quorum may fail in a row, by chance."""
REBALANCES: Final = 4
"""How many rebalances it may take until all who are gone are expelled, and the others have handed partitions over."""
REMOVALS_OF_OFFSETS: Final = "OFF-3", "OFF-5"


def broken_by(is_stalled: object) -> frozenset[Named]:
    """The assumption that a stalled partition breaks; see `find_stalled`."""
    return broken_if(is_stalled, REPLICAS_SURVIVE)


def find_pending(run: Run, missing: Collection[int] = (), stalled: Collection[int] = ()) -> Violation | None:
    """What brokers and controllers still have to do. `missing` nodes and `stalled` partitions are left out."""
    cluster = run.cluster
    places = run.log_tracker.places
    if rule := A_CONTROLLER_IS_ACTIVE.fails_if(cluster.controllers.active(cluster.controllers.state().newest) is None):
        return rule.violated("there is no active controller")
    partitions = [
        cluster.partitions[number]
        for number in cluster.metadata.state().partitions
        if not are_excused(
            (PARTITIONS_HAVE_LEADERS, ISR_GROWS_BACK, REASSIGNMENTS_COMPLETE, REPLICAS_CATCH_UP),
            broken_by(number in stalled),
        )
    ]
    for partition in partitions:
        newest = partition.state().newest
        if rule := PARTITIONS_HAVE_LEADERS.fails_if(newest.leader is None or newest.leader in missing):
            return rule.violated("there is no leader", places[partition.id])
    states = (partition.state().newest for partition in partitions)
    is_blocked = bool(stalled) or any(len(state.isr) < state.min_isr for state in states)
    is_retrying = is_blocked and run.system.cluster.transactions is not None
    endless = COORDINATOR_AND_OUTPUT_TOPICS if is_retrying else (OFFSETS_TOPIC,)
    for partition in partitions:
        if violation := pending_in(partition, missing, places[partition.id], endless):
            return violation
    return None


def pending_in(
    partition: Partition, missing: Collection[int], place: Place, endless: Collection[str]
) -> Violation | None:
    """What the replicas of a partition with a leader would still have to do.

    The writes to the `endless` topics never stop, so their followers may always be a little behind. Groups go on
    committing offsets. Processors that can't write to one partition go on aborting transactions in the others.
    """
    state = partition.state().newest
    assert state.leader is not None
    replicas = [partition.replicas[number] for number in sorted(state.replicas) if number not in missing]
    log = partition.replicas[state.leader].log
    if rule := ISR_GROWS_BACK.fails_if(len(state.isr) != len(replicas)):
        return rule.violated(f"the ISR stays {sorted(state.isr)}", place)
    has_moved = any(earlier.adding or earlier.removing for earlier in partition.history())
    if has_moved and not missing and (rule := REASSIGNMENTS_COMPLETE.fails_if(state.adding or state.removing)):
        return rule.violated(f"it stays on the brokers {list(state.replicas)}", place)
    if state.topic.name in endless:
        return None
    for replica in replicas:
        end_offset = log.state().end_offset
        has_same_end = replica.log.state().end_offset == end_offset
        is_same_log = has_same_end and (state.topic.removes_records or has_same_batches(replica.log, log))
        if rule := REPLICAS_CATCH_UP.fails_if(not is_same_log):
            return rule.violated(f"the log of broker {replica.number} differs from the leader's", place)
        high_watermark = replica.state().high_watermark
        if high_watermark != end_offset and len(state.isr) >= state.min_isr:
            return REPLICAS_CATCH_UP.violated(
                f"broker {replica.number} stays at high watermark {high_watermark}", place
            )
    return None


def has_same_batches(one: Log, other: Log) -> bool:
    """If an operator has deleted records, one log may start later than the other."""
    start = max(one.state().start_offset, other.state().start_offset)
    own, others = ([batch for batch in log.all_batches() if batch.header.next_offset > start] for log in (one, other))
    return own == others


def find_stalled(run: Run, missing: Collection[int] = ()) -> dict[int, str]:
    """The partitions that can't get a leader and need not, each with the faults that explain this.

    With eligible leader replicas, min.insync.replicas brokers have all that is committed (KIP-966). So at least as many
    replicas must have lost data, or be missing. But a partition that is created while brokers are fenced begins with a
    smaller ISR. Until it grows, these few are the only ones that can be elected. A reassignment may leave as few.
    """
    stalled = dict[int, str]()
    for number, state in run.cluster.metadata.state().partitions.items():
        may_lose = state.topic.unclean_leader_election_enable and set(state.replicas) - set(missing)
        fallback = () if state.isr or state.elr else state.last_known_leader  # only Kafka's rule has one
        may_lose = may_lose or set(state.replicas).intersection(fallback) - set(missing)
        if may_lose or candidates(state, state.isr, frozenset(missing)):
            continue
        damaged = set(missing)
        for event, _ in run.events:
            is_unclean = isinstance(event, FailDisk) or (isinstance(event, Restart) and event.loss is not None)
            if is_unclean or (isinstance(event, Readd) and event.partition == number):
                damaged.add(event.broker)  # type: ignore[attr-defined]
        partition = run.cluster.partitions[number]
        if len(damaged.intersection(partition.replicas)) >= state.min_isr:
            stalled[number] = "min.insync.replicas of its replicas were killed, lost data or were moved"
        elif damaged.issuperset(broker for earlier in partition.history() for broker in earlier.isr):
            stalled[number] = "it began with a small ISR, all of whose members were killed, lost data or were moved"
        elif any(
            damaged.issuperset(new.isr | new.elr)
            for old, new in pairwise(partition.history())
            if len(new.replicas) < len(old.replicas)
        ):
            stalled[number] = "a reassignment left a small ISR, all of whose members were killed or lost data"
    return stalled


# -------------------------------------------------------------------------------------------------------------- clients


def clients_pending(run: Run, stalled: Collection[int] = ()) -> Violation | None:
    """What healthy clients would still have to do, once the brokers have done everything."""
    system = run.deployment
    for group in system.system.cluster.groups:
        if violation := group_pending(run, group, stalled):
            return violation
    for sender in system.senders:
        pending = sender.state().pending
        if rule := SENDS_HAVE_AN_OUTCOME.fails_if(pending, broken_by(stalled)):
            return rule.violated(f"it waits for {pending} records", Place(member=run.name_of(sender.number)))
    readers = [consumer for consumer in system.consumers if consumer.member is None]
    for consumer in readers:
        for number in partitions_of(all_of(subscribed(run.cluster.metadata.state().topics, consumer.settings.topics))):
            if CONSUMERS_REACH_THE_LOG_END.is_excused(broken_by(number in stalled)):
                continue
            if rule := CONSUMERS_REACH_THE_LOG_END.fails_if(not has_read_all(run.cluster.partitions[number], consumer)):
                place = replace(run.log_tracker.places[number], member=run.name_of(consumer.number))
                return rule.violated("it does not reach the end", place)
    return None


def end_of(partition: Partition) -> int:
    """The end of the leader's log."""
    return partition.replicas[partition.state().newest.leader or 0].log.state().end_offset


def has_read_all(partition: Partition, consumer: Consumer) -> bool:
    """Whether a consumer is at the end of the log of the current leader.

    After an unclean election, its position can be the end of another log that is as long, until it has checked it.
    """
    position = consumer.fetcher.positions.get(partition.id)
    if position is None or (state := position.state()).offset != end_of(partition):
        return False
    newest = partition.state().newest
    is_checked = state.phase is FetchState.FETCHING and state.leader.epoch == newest.leader_epoch
    return is_checked or not newest.topic.unclean_leader_election_enable


def members_of(system: Deployment, group: GroupSettings) -> Iterable[GroupMember]:
    """The current processes of the consumers of a group."""
    return [
        consumer.member
        for consumer in system.consumers
        if consumer.member is not None and consumer.member.settings is group
    ]


def topics_read_by(consumers: Iterable[ConsumerSettings], group: GroupSettings) -> tuple[str, ...]:
    """The topics of a group to which some member subscribes, even if that member is down."""
    subscriptions = [subscribed_topics(one, group) for one in consumers if one.group_id == group.group_id]
    return tuple(topic for topic in group.topics if not subscriptions or any(topic in one for one in subscriptions))


def group_pending(run: Run, group: GroupSettings, stalled: Collection[int]) -> Violation | None:
    """None once the group has a coordinator, and each partition has an owner that has processed and committed all."""
    cluster = run.cluster
    name = group.group_id
    offsets_partition = cluster.offsets_partition(name)
    is_log_stalled = offsets_partition is not None and offsets_partition.id in stalled
    rules = PARTITIONS_HAVE_OWNERS, GROUPS_HAVE_COORDINATORS, GROUPS_CATCH_UP, COMMITS_KEEP_UP
    if are_excused(rules, broken_by(is_log_stalled)):
        return None
    owners = {
        partition: member
        for member in members_of(run.deployment, group)
        for partition in partitions_of(member.state().owned)
    }
    topics = topics_read_by((consumer.settings for consumer in run.deployment.consumers), group)
    subscription = all_of(subscribed(cluster.metadata.state().topics, topics))
    wanted = list(partitions_of(subscription))
    for partition in wanted:
        if rule := PARTITIONS_HAVE_OWNERS.fails_if(partition not in owners):
            return rule.violated("it has no owner", replace(run.log_tracker.places[partition], group=name))
    if rule := GROUPS_HAVE_COORDINATORS.fails_if(cluster.active_coordinator(name) is None):
        return rule.violated("it has no coordinator", Place(group=name))
    available = [partition for partition in wanted if not GROUPS_CATCH_UP.is_excused(broken_by(partition in stalled))]
    for partition in available:
        reached = owners[partition].state().processed.get(partition)
        if reached is None or GROUPS_CATCH_UP.fails_if(reached.offset != end_of(cluster.partitions[partition])):
            return GROUPS_CATCH_UP.violated(
                "not all are processed", replace(run.log_tracker.places[partition], group=name)
            )
    to_commit = available if group.enable_auto_commit else []
    for partition in to_commit:
        owner = owners[partition]
        state = owner.state()
        if rule := COMMITS_KEEP_UP.fails_if(state.committed.get(partition, -1) < state.processed[partition].offset):
            return rule.violated("not all are committed", replace(run.log_tracker.places[partition], group=name))
    return None


# ----------------------------------------------------------------------------------------------------------------- time


def time_limit_ms(system: System, pending: Violation) -> int | None:
    """Within how long after the last effect of a fault something must be done; None if there is no limit."""
    if pending.property == PARTITIONS_HAVE_OWNERS.name:
        return owner_limit_ms(system)
    has_limit = pending.property in (A_CONTROLLER_IS_ACTIVE.name, PARTITIONS_HAVE_LEADERS.name)
    return leader_limit_ms(system) if has_limit else None


def leader_limit_ms(system: System) -> int:
    cluster = system.cluster
    quorum = cluster.quorum
    leader_ms = 4 * cluster.broker_session_timeout_ms + 3 * cluster.repair_ms
    if quorum is not None:
        leader_ms += ELECTIONS * (quorum.fetch_timeout_ms + quorum.election_timeout_ms + quorum.election_backoff_max_ms)
    return leader_ms


def owner_limit_ms(system: System) -> int:
    cluster = system.cluster
    rebalance_ms = max(
        group.max_poll_interval_ms + group.session_timeout_ms + group.request_timeout_ms for group in cluster.groups
    )
    age_ms = max((consumer.metadata_max_age_ms for consumer in system.consumers), default=0)
    return leader_limit_ms(system) + 2 * cluster.replica_lag_time_max_ms + 2 * age_ms + REBALANCES * rebalance_ms


def patience_ms(system: System, pending: Violation) -> int:
    """How long a correct system may leave something undone, by its settings. Before that, no run shows it stuck."""
    if (limit_ms := time_limit_ms(system, pending)) is not None:
        return limit_ms
    group = next((one for one in system.cluster.groups if one.group_id == pending.place.group), None)
    if group is not None:
        is_about_removal = pending.guarantee in REMOVALS_OF_OFFSETS
        interval_ms = group.offsets_retention_check_interval_ms if is_about_removal else group.auto_commit_interval_ms
        return owner_limit_ms(system) + interval_ms
    brokers_ms = leader_limit_ms(system) + 2 * system.cluster.replica_lag_time_max_ms
    if pending.property == SENDS_HAVE_AN_OUTCOME.name:
        return brokers_ms + max(
            one.linger_ms + 2 * (one.request_timeout_ms + one.retry_backoff_max_ms) for one in system.producers
        )
    if pending.property == CONSUMERS_REACH_THE_LOG_END.name:
        return brokers_ms + max(2 * (one.request_timeout_ms + one.fetch_max_wait_ms) for one in system.consumers)
    return brokers_ms
