"""The detailed specs, each with its contract: every step also takes the steps that an implementation would log.

If the contract refuses one, an assertion fails. So if such a spec holds, the detailed spec refines the contract.
"""

from dataclasses import replace

from logproof.specs.language import NONE, Bool, Nested, action, contains
from logproof.specs.log import contract as log_contract
from logproof.specs.log import log_order
from logproof.specs.offsets import contract as offsets_contract
from logproof.specs.offsets.small import protocol as offsets
from logproof.specs.offsets.small import state as offsets_state
from logproof.specs.rebalancing import contract as group_contract
from logproof.specs.rebalancing.small.cooperative import protocol as cooperative
from logproof.specs.replication.contract import isr, logs
from logproof.specs.replication.small.isr import protocol as replication
from logproof.specs.replication.small.isr import state as replication_state
from logproof.specs.replication.small.isr.state import EPOCH, REPLICA


def together(spec, state, actions, invariant, **changes):
    """A spec in which the actions take the place of those with their names."""
    by_name = {one.__name__: one for one in actions}
    without = {"step_properties": (), "reachable": (), "variants": (), "columns": None}
    all_actions = tuple(by_name.get(one.__name__, one) for one in spec.actions)
    return replace(spec, state=state, actions=all_actions, invariants=(invariant,), **without, **changes)


# ------------------------------------------------------------------------------------------------------------- the log


class Log(log_order.State):
    """`log_order` with its contract."""

    contract = Nested(log_contract.State)


@action()
def produce(s):
    if not log_order.produce(s):
        return False
    assert log_contract.send(s.contract, s.produced - 1)
    return True


@action(record=log_order.RECORD)
def commit(s, record):
    if not log_order.commit(s, record):
        return False
    assert log_contract.acknowledge(s.contract, record, s.high_watermark - 1)
    assert log_contract.begin_final_read(s.contract)
    for offset in range(s.high_watermark):
        assert log_contract.read(s.contract, s.committed[offset], offset)
    assert log_contract.reach_end(s.contract, s.high_watermark)
    return True


def logs_agree(s):
    return all(s.contract.log[offset] == s.committed[offset] for offset in range(log_order.LOG_SIZE))


LOG = together(log_order.SPEC, Log, (produce, commit), logs_agree)

# --------------------------------------------------------------------------------------------------------- replication


class Replication(replication_state.State):
    """`replication` with its contract."""

    contract = Nested(isr.State)


def start_replication(s):
    replication_state.initial(s)
    isr.initial(s.contract)


def log_the_isr(s):
    assert isr.change_isr(s.contract, s.quorum.isr)
    return True


def log_last_record(s, replica):
    log = s.replicas[replica]
    assert logs.append(s.contract, replica, log.entries[log.log_end_offset - 1].id)
    return True


def log_high_watermark(s, replica):
    assert isr.advance_high_watermark(s.contract, replica, s.replicas[replica].high_watermark)
    return True


@action(replica=REPLICA)
def controller_shrink_isr(s, replica):
    return replication.controller_shrink_isr(s, replica) and log_the_isr(s)


@action(leader=REPLICA, follower=REPLICA)
def leader_shrink_isr(s, leader, follower):
    return replication.leader_shrink_isr(s, leader, follower) and log_the_isr(s)


@action(leader=REPLICA, follower=REPLICA)
def leader_expand_isr(s, leader, follower):
    return replication.leader_expand_isr(s, leader, follower) and log_the_isr(s)


@action(epoch=EPOCH)
def become_leader(s, epoch):
    if not replication.become_leader(s, epoch):
        return False
    assert logs.become_leader(s.contract, s.requests[epoch].leader, epoch)
    return True


@action(follower=REPLICA, epoch=EPOCH)
def become_follower(s, follower, epoch):
    if not replication.become_follower(s, follower, epoch):
        return False
    assert logs.step_down(s.contract, follower)
    assert isr.truncate(s.contract, follower, s.replicas[follower].log_end_offset)
    return True


@action(leader=REPLICA)
def leader_append(s, leader):
    return replication.leader_append(s, leader) and log_last_record(s, leader)


@action(leader=REPLICA)
def leader_advance_high_watermark(s, leader):
    return replication.leader_advance_high_watermark(s, leader) and log_high_watermark(s, leader)


@action(follower=REPLICA, leader=REPLICA)
def follower_fetch(s, follower, leader):
    if not replication.follower_fetch(s, follower, leader):
        return False
    return log_last_record(s, follower) and log_high_watermark(s, follower)


def replicas_agree(s):
    return s.contract.isr == s.quorum.isr and all(
        s.contract.replicas[r].records[offset] == s.replicas[r].entries[offset].id
        for r in range(replication_state.REPLICAS)
        for offset in range(replication_state.LOG_SIZE)
    )


REPLICATION = together(
    replication.SPEC,
    Replication,
    (
        *(controller_shrink_isr, leader_shrink_isr, leader_expand_isr, become_leader, become_follower),
        *(leader_append, leader_advance_high_watermark, follower_fetch),
    ),
    replicas_agree,
    initial=start_replication,
)

# ------------------------------------------------------------------------------------------------------------- offsets


class Offsets(offsets_state.State):
    """`offsets` with its contract."""

    contract = Nested(offsets_contract.State)


@action(coordinator=offsets_state.BROKER, at_most_once=Bool())
def start_offsets(s, coordinator, at_most_once):
    offsets_state.initial(s, coordinator, at_most_once)
    offsets_contract.reset_offset(s.contract, 0, 0)


@action(owner=offsets_state.MEMBER)
def complete_rebalance(s, owner):
    if not offsets.complete_rebalance(s, owner):
        return False
    assert offsets_contract.assign(s.contract, owner, s.log.generation, 1)
    return True


@action(member=offsets_state.MEMBER, response_lost=Bool())
def take_commit(s, member, response_lost):
    before = s.log.committed
    if not offsets.take_commit(s, member, response_lost):
        return False
    if s.log.committed != before:
        assert offsets_contract.commit(s.contract, member, s.members[member].generation, 0, s.log.committed)
    return True


@action()
def expire_offset(s):
    return offsets.expire_offset(s) and offsets_contract.reset_offset(s.contract, 0, NONE)


@action(member=offsets_state.MEMBER, broker=offsets_state.BROKER)
def start(s, member, broker):
    if not offsets.start(s, member, broker):
        return False
    if broker == offsets_state.acting_coordinator(s):
        assert offsets_contract.fetch_offset(s.contract, 0, s.brokers[broker].group.committed)
    return True


@action(member=offsets_state.MEMBER)
def process(s, member):
    if not offsets.process(s, member):
        return False
    if not s.at_most_once:
        assert offsets_contract.process(s.contract, 0, s.members[member].position - 1)
    return True


def offsets_agree(s):
    return s.contract.partitions[0].committed == s.log.committed


OFFSETS = together(
    offsets.SPEC,
    Offsets,
    (complete_rebalance, take_commit, expire_offset, start, process),
    offsets_agree,
    initial=start_offsets,
)

# -------------------------------------------------------------------------------------------------------------- groups


class Group(cooperative.State):
    """`cooperative_rebalance` with its contract."""

    contract = Nested(group_contract.State)


@action(member=cooperative.MEMBER)
def join(s, member):
    before = s.owned[member]
    return cooperative.join(s, member) and group_contract.revoke(s.contract, member, before & ~s.owned[member])


@action(member=cooperative.MEMBER)
def take_assignment(s, member):
    if not cooperative.take_assignment(s, member):
        return False
    assert group_contract.take_assignment(s.contract, member, s.generation, s.owned[member])
    return True


@action(member=cooperative.MEMBER)
def leave(s, member):
    return cooperative.leave(s, member) and group_contract.stop(s.contract, member)


@action(member=cooperative.MEMBER)
def expel(s, member):
    return cooperative.expel(s, member) and group_contract.expel(s.contract, member)


@action(partition=cooperative.PARTITION, member=cooperative.MEMBER)
def leader_assign(s, partition, member):
    if not cooperative.leader_assign(s, partition, member):
        return False
    for m in range(cooperative.MEMBERS):
        if s.undecided == 0 and contains(s.members, m):
            assert group_contract.assign(s.contract, m, s.generation, s.assignment[m])
    return True


def owners_agree(s):
    return all(s.contract.members[m].owned == s.owned[m] for m in range(cooperative.MEMBERS))


GROUP = together(cooperative.SPEC, Group, (join, take_assignment, leave, expel, leader_assign), owners_agree)
