"""Static members of `consumer_group`: they stop for a while, and start again with their partitions.

Each process has a member id of its own, and names its instance id. Two processes may have the same instance id by
mistake. The second one is refused until the first one has left, or has been silent for too long.

Source: KIP-848; consumerGroupStaticMemberGroupLeave and replaceMember of Apache Kafka's GroupMetadataManager.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import action, contains, insert, needs, not_local, step_of
from logproof.specs.rebalancing.consumer_group_offsets import coordinator, joining
from logproof.specs.rebalancing.consumer_group_offsets.state import INSTANCES, MEMBER, PARTITIONS, State


@upholds("GRP-3.back")
@step_of("coordinator")
@not_local("a leave is no message, so the coordinator reads that its consumer has stopped")
@needs(INSTANCES)
@action(member=MEMBER)
def coordinator_release_member(s: State, member: int) -> bool:
    """A static member has said that it stops for a while. It keeps its partitions until its session times out."""
    if s.members[member].instance_id == 0 or not contains(s.joined & ~s.away, member) or s.consumers[member].is_running:
        return False
    s.away = insert(s.away, member)
    s.members[member].epoch = 0
    s.members[member].pending_revocation = 0
    for p in range(PARTITIONS):
        s.members[member].assignment_epochs[p] = 0
    return True


@upholds("GRP-3.back")
@step_of("coordinator")
@not_local("a heartbeat has no instance id, so the coordinator reads it from its consumer's state")
@needs(INSTANCES)
@action(member=MEMBER, old=MEMBER)
def coordinator_replace_member(s: State, member: int, old: int) -> bool:
    """A static member is back, and takes the place of the member that it was, without a new epoch."""
    request = s.heartbeats[member]
    if not request.is_sent or request.epoch != 0 or contains(s.joined, member) or not contains(s.away, old):
        return False
    if not joining.is_same_instance(s, member, old) or joining.is_refused(s, member):
        return False
    s.members[member].assigned = s.members[old].assigned
    s.members[member].instance_id = s.members[old].instance_id
    for p in range(PARTITIONS):
        if s.target[p] == old:
            s.target[p] = member
    coordinator.forget_member(s, old)
    s.joined = insert(s.joined, member)
    return True
