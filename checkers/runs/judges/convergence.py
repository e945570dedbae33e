"""What a system must do once its faults have ended, and how soon.

First only a majority of its nodes is connected. The others hear nobody, and nobody hears them, as if they were down.
The majority must elect an active controller and leaders, remove the missing brokers from each ISR, and acknowledge
everything. Then all are connected, and clients must finish, too.

Each partition must have a leader, and an owner in each group, within times that follow from the settings.

Source: VOPR of TigerBeetle (safety first, then liveness).
Left out: users who write while only a majority is connected.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final

from logproof.checkers.simulation.choices import Choices
from logproof.checkers.simulation.world.links import draw_order
from logproof.model.client.applications import Consumer
from logproof.model.client.classic_member import ClassicMember, Stage
from logproof.model.client.fetcher import FetchState
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.controller import candidates
from logproof.model.cluster.partition import Partition
from logproof.model.cluster.settings import Settings
from logproof.model.deployment import Deployment, System
from logproof.model.events import CONTROLLER
from logproof.model.group.assignors.by_sets import all_of, subscribed
from logproof.model.group.coordinator.classic_group import ClassicGroup
from logproof.model.group.coordinator.generations import State
from logproof.model.group.partitions import partitions_of
from logproof.model.group.settings import Settings as GroupSettings
from logproof.model.protocol import OFFSETS_TOPIC

IDLE: Final = "no broker has heard of a leader yet"
"""Why a run is too short to say anything."""
NO_CONTROLLER, NO_LEADER, NO_OWNER = "there is no active controller", "there is no leader", "a partition has no owner"
ORPHANED: Final = "a static member has restarted before it could join again, so nobody gets a partition"
"""When a cooperative group moves a partition, its old owner must join again after giving it up. So must a leader that
hears of new partitions. If that is a static member which restarts instead, the new process gets the old assignment
without a rebalance, and knows nothing of the partition. This is how Apache Kafka 4.4 works."""
ELECTIONS: Final = 10
"""So many elections of the quorum may fail in a row, by chance."""
REBALANCES: Final = 4
"""So many rebalances it may take until all who are gone are expelled, and the others have handed partitions over."""


def pending(cluster: Cluster, missing: Collection[int] = ()) -> str | None:
    """What healthy brokers and controllers would still have to do, if some are missing."""
    if cluster.controllers.active(cluster.controllers.newest) is None:
        return NO_CONTROLLER
    partitions = [cluster.partitions[number] for number in cluster.metadata.partitions]
    if any(it.state.leader is None or it.state.leader in missing for it in partitions):
        return NO_LEADER
    return next(filter(None, (pending_in(partition, missing) for partition in partitions)), None)


def pending_in(partition: Partition, missing: Collection[int]) -> str | None:
    """What the replicas of a partition with a leader would still have to do."""
    state = partition.state
    assert state.leader is not None
    replicas, log = (
        [it for n, it in partition.replicas.items() if n not in missing],
        partition.replicas[state.leader].log,
    )
    if len(state.isr) != len(replicas):
        return "the ISR is not full"
    if state.topic.name == OFFSETS_TOPIC:  # groups never stop writing
        return None
    is_whole = not state.topic.removes_records
    if any(it.log.end_offset != log.end_offset or (is_whole and it.log.batches != log.batches) for it in replicas):
        return "the logs differ"
    return None if all(it.high_watermark == log.end_offset for it in replicas) else "not everything is acknowledged"


def excuse_for(cluster: Cluster, missing: Collection[int] = ()) -> str:
    """Why healthy nodes may not converge."""
    for state in cluster.metadata.partitions.values():
        may_lose = state.topic.unclean_leader_election_enable and set(state.replicas) - set(missing)
        if not may_lose and not candidates(state, state.isr, frozenset(missing)):
            lost = "no replica can be elected cleanly: each has restarted uncleanly since it was complete"
            return "every complete replica is missing" if missing else lost
    return ""


def is_idle(cluster: Cluster) -> bool:
    """Whether nothing has happened that a spec could judge."""
    return not any(broker.metadata_offset for broker in cluster.brokers)


def draw_missing(settings: Settings, brokers: int, choices: Choices) -> tuple[int, ...]:
    """As many nodes as may be missing: less than half of the first brokers, and less than half of the controllers."""
    groups = range(brokers), range(CONTROLLER, CONTROLLER + (0 if settings.quorum is None else settings.quorum.voters))
    return tuple(sorted(number for group in groups for number in draw_order(choices, group)[: (len(group) - 1) // 2]))


# -------------------------------------------------------------------------------------------------------------- clients


def clients_pending(system: Deployment) -> str | None:
    """What healthy clients would still have to do, once the brokers have done everything."""
    for group in system.system.cluster.groups:
        if problem := group_pending(system, group):
            return problem
    is_done = not any(sender.pending for sender in system.senders)
    is_done = is_done and all(has_read_all(system.cluster, it) for it in system.consumers if it.member is None)
    return None if is_done else "clients still wait, though all faults have ended"


def is_done(system: Deployment) -> bool:
    """Whether every record has an outcome, and everybody has read everything."""
    partitions = (
        it for it in system.cluster.partitions.values() if not it.is_deleted and it.state.topic.name != OFFSETS_TOPIC
    )
    leaders = (None if it.state.leader is None else it.replicas[it.state.leader] for it in partitions)
    return all(it and it.high_watermark == it.log.end_offset for it in leaders) and clients_pending(system) is None


def end_of(partition: Partition) -> int:
    """The end of the leader's log."""
    return partition.replicas[partition.state.leader or 0].log.end_offset


def has_read_all(cluster: Cluster, consumer: Consumer) -> bool:
    """Whether a consumer is at the end of the logs of the present leaders.

    After an unclean election, its position can be the end of another log that is as long, until it has checked it.
    """
    for number in partitions_of(all_of(subscribed(cluster.metadata.topics, consumer.settings.topics))):
        position, partition = consumer.fetcher.positions.get(number), cluster.partitions[number]
        if position is None or position.offset != end_of(partition):
            return False
        is_checked = position.state is FetchState.FETCHING and position.leader.epoch == partition.state.leader_epoch
        if partition.state.topic.unclean_leader_election_enable and not is_checked:
            return False
    return True


def members_of(system: Deployment, group: GroupSettings) -> Iterable[GroupMember]:
    """The present processes of the consumers of a group."""
    return [it.member for it in system.consumers if it.member is not None and it.member.settings is group]


def group_pending(system: Deployment, group: GroupSettings) -> str | None:
    """None once the group has a coordinator, and each partition has an owner that has processed all."""
    cluster, owners = system.cluster, {p: it for it in members_of(system, group) for p in partitions_of(it.owned)}
    wanted = list(partitions_of(all_of(subscribed(cluster.metadata.topics, group.topics))))
    if any(partition not in owners for partition in wanted):
        return NO_OWNER
    if cluster.active_coordinator(group.group_id) is None:
        return "a group has no coordinator"
    reached = ((owners[p].processed.get(p), end_of(cluster.partitions[p])) for p in wanted)
    return None if all(it is not None and it.offset == end for it, end in reached) else "not all records are processed"


def is_orphaned(system: Deployment, settings: GroupSettings) -> bool:
    """Whether a partition has no owner, although nothing is wrong. See `ORPHANED`."""
    coordinator = system.cluster.active_coordinator(settings.group_id)
    group = coordinator and coordinator.groups[settings.group_id].group
    if not isinstance(group, ClassicGroup) or group.state is not State.STABLE:
        return False
    topics = subscribed(system.cluster.metadata.topics, settings.topics)
    members = [it for it in members_of(system, settings) if isinstance(it, ClassicMember) and not it.is_closed]
    if any(it.instance is None or it.stage is not Stage.STABLE or it.must_rejoin or it.revoking for it in members):
        return False  # they may still join again
    if any(it.topics() != topics or it.has_other_topics() for it in members):
        return False
    assigned = 0
    for member in group.members.values():
        assigned |= member.assignment
    return bool(all_of(topics) & ~assigned)


# ----------------------------------------------------------------------------------------------------------------- time


def time_limit_ms(system: System, problem: str | None) -> int | None:
    """Within how long after the last effect of a fault something must be done; None if there is no limit."""
    cluster, quorum = system.cluster, system.cluster.quorum
    leader_ms = 4 * cluster.broker_session_timeout_ms + 3 * cluster.repair_ms
    if quorum is not None:
        leader_ms += ELECTIONS * (quorum.fetch_timeout_ms + quorum.election_timeout_ms + quorum.election_backoff_max_ms)
    if problem != NO_OWNER:
        return leader_ms if problem in (NO_CONTROLLER, NO_LEADER) else None
    rebalance_ms = max(it.max_poll_interval_ms + it.session_timeout_ms + it.request_timeout_ms for it in cluster.groups)
    age_ms = max(consumer.metadata_max_age_ms for consumer in system.consumers)
    return leader_ms + 2 * cluster.replica_lag_time_max_ms + 2 * age_ms + REBALANCES * rebalance_ms
