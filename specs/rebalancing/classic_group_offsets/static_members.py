"""Static members of `classic_group`: a consumer that restarts takes the place of the member that it was.

Source: KIP-345; updateStaticMemberThenRebalanceOrCompleteJoin of Apache Kafka's GroupMetadataManager.
Left out: a leader that restarts with another subscription (KIP-814).
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.language import action, contains, insert, needs, not_local, remove, step_of
from logproof.specs.rebalancing.classic_group_offsets import ablations, coordinator, state
from logproof.specs.rebalancing.classic_group_offsets.consumers import count_disturbance, may_disturb
from logproof.specs.rebalancing.classic_group_offsets.state import MEMBER, GroupMetadata, State


def replace_member(group: GroupMetadata, old: int, new: int) -> None:
    """Give a member another member id, and all that it had."""
    group.members = insert(remove(group.members, old), new)
    group.assignment[new] = group.assignment[old]
    group.instance_ids[new] = group.instance_ids[old]
    if group.leader == old:
        group.leader = new
    coordinator.remove_member(group, old)


@upholds("GRP-3.back", "GRP-3.unique", log="GRP-4")
@step_of("coordinator")
@not_local("a request is no message, so the coordinator reads it from its consumer's state when it handles it")
@needs(state.INSTANCES)
@action(member=MEMBER, old=MEMBER)
def coordinator_replace_member(s: State, member: int, old: int) -> bool:
    """A static member has restarted, and its JoinGroup arrives: it takes the place of the member that it was.

    A stable group goes on without a rebalance. If the leader is assigning partitions, it has to hear of the new member
    id.
    """
    instance_id = s.consumers[member].instance_id
    if s.consumers[member].state != state.JOINING or s.consumers[member].generation != 0 or instance_id == 0:
        return False
    if old == member or not contains(s.group.members, old) or s.group.instance_ids[old] != instance_id:
        return False
    is_needed = s.responses[member].kind == state.NOTHING
    if contains(s.group.members, member) or not may_disturb(s, is_needed):
        return False
    count_disturbance(s, is_needed)
    if contains(s.awaiting_join, old) and s.consumers[old].state == state.JOINING:
        s.responses[old].kind = state.FENCED
    replace_member(s.group, old, member)
    s.awaiting_join = remove(s.awaiting_join, old)
    s.late_joins = remove(s.late_joins, old)
    s.awaiting_sync = remove(s.awaiting_sync, old)
    if s.state == state.COMPLETING_REBALANCE and not ablations.REPLACED_WITHOUT_REBALANCE:
        coordinator.prepare_rebalance(s)
    if s.state != state.PREPARING_REBALANCE:
        coordinator.answer_join(s, member)
    if s.state == state.STABLE and not ablations.REPLACEMENT_NOT_LOGGED:
        s.log = s.group
    return True
