"""The coordinator of `consumer_threads`, and the faults. It is `consumer_group`'s, cut down to what a consumer can see.

A request arrives when it is sent. The response to a heartbeat may be late or lost.

Source: GroupMetadataManager.consumerGroupHeartbeat and ConsumerGroup.validateOffsetCommit of Apache Kafka 4.4.
"""

from logproof.specs.language import NONE, action, contains, insert, needs
from logproof.specs.rebalancing.consumer_threads.state import (
    MAX_EPOCH,
    MAX_FAULTS,
    MEMBER,
    MEMBERS,
    PARTITIONS,
    Partition,
    Reply,
    State,
    drop_reply,
)


def free(partition: Partition) -> None:
    partition.owner = NONE
    partition.assignment_epoch = 0
    partition.is_revoked = False


def remove_member(s: State, member: int) -> None:
    s.member_epochs[member] = 0
    for p in range(PARTITIONS):
        if s.partitions[p].owner == member:
            free(s.partitions[p])
        if s.partitions[p].target == member:
            s.partitions[p].target = NONE


def handle_heartbeat(s: State, member: int, named: int, moved: int) -> bool:
    """Move a member towards its target, and respond. `named` is what it has, and the assignor gives it `moved`."""
    c = s.consumers[member]
    if c.epoch != 0 and s.member_epochs[member] == 0:
        c.reply = Reply.FENCED
        return moved == NONE
    if s.member_epochs[member] == 0 or moved != NONE:
        if s.epoch == MAX_EPOCH or (moved != NONE and s.partitions[moved].target == member):
            return False
        s.epoch += 1
    if moved != NONE:
        s.partitions[moved].target = member
    for p in range(PARTITIONS):
        partition = s.partitions[p]
        if partition.owner == member and (partition.target != member or partition.is_revoked):
            partition.is_revoked = True
            if not contains(named, p):
                free(partition)
    if not any(s.partitions[p].owner == member and s.partitions[p].is_revoked for p in range(PARTITIONS)):
        advance(s, member)
    respond(s, member)
    return True


def advance(s: State, member: int) -> None:
    """A member that has nothing to give up gets the group's epoch, and its free partitions."""
    s.member_epochs[member] = s.epoch
    for p in range(PARTITIONS):
        if s.partitions[p].owner == NONE and s.partitions[p].target == member:
            s.partitions[p].owner = member
            s.partitions[p].assignment_epoch = s.epoch


def respond(s: State, member: int) -> None:
    """A response without news is left out, which saves states."""
    c = s.consumers[member]
    for p in range(PARTITIONS):
        if s.partitions[p].owner == member and not s.partitions[p].is_revoked:
            c.reply_assignment = insert(c.reply_assignment, p)
    c.reply = Reply.ASSIGNED
    c.reply_epoch = s.member_epochs[member]
    if c.reply_epoch == c.epoch and c.reply_assignment == c.target:
        drop_reply(c)


def accepts(s: State, member: int, epoch: int, p: int) -> bool:
    """Whether a commit is accepted for a partition. One without an epoch counts as an operator's."""
    if epoch == 0:
        return all(s.member_epochs[m] == 0 for m in range(MEMBERS))
    is_owned_since = s.partitions[p].owner == member and s.partitions[p].assignment_epoch <= epoch
    return epoch == s.member_epochs[member] or (epoch < s.member_epochs[member] and is_owned_since)


def count_fault(s: State) -> bool:
    if s.faults == MAX_FAULTS:
        return False
    s.faults += 1
    return True


@needs(MAX_FAULTS)
@action(member=MEMBER)
def session_end(s: State, member: int) -> bool:
    """The coordinator removes a member, which hears of it by its next heartbeat."""
    if s.member_epochs[member] == 0:
        return False
    remove_member(s, member)
    return count_fault(s)


@action(member=MEMBER)
def network_lose_response(s: State, member: int) -> bool:
    """The response to a heartbeat is lost."""
    if s.consumers[member].reply == Reply.NOTHING:
        return False
    drop_reply(s.consumers[member])
    return True
