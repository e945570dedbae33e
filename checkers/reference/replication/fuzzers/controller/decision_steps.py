"""Lets the main spec of replication judge what one decision of a controller has done to one partition.

The spec takes the step that the call stands for. Then it may elect a leader and remove replicas, as the controller has.
It must come to the same leader, ISR and ELR. A controller may refuse any request, and may begin further epochs.

Source: `specs.replication.whole_replication.spec`.
Left out: the order of the replicas; when a reassignment ends; what a change of the settings does to the ELR.
"""

from __future__ import annotations

from functools import lru_cache
from typing import Final, Literal, NamedTuple

from logproof.checkers.oracle.single_step import Refused
from logproof.checkers.reference.replication.mapping.replication_steps import ReplicationSteps
from logproof.checkers.reference.replication.rules import (
    A_NEW_LEADER_HAS_A_NEW_EPOCH,
    DECISIONS_FOLLOW_THE_SPEC,
    FENCED_BROKERS_JOIN_NO_ISR,
    STALE_EPOCHS_CHANGE_NO_ISR,
)
from logproof.checkers.results.violation import Property
from logproof.specs.language import NONE, contains, insert, members_of, remove
from logproof.specs.replication.whole_replication import properties, state

OLD_EPOCH: Final = 1
"""The leader epoch, the partition epoch and each broker epoch before the decision. An outdated one is 0."""

Cause = Literal["creation", "fencing", "unfencing", "unclean restart", "request", "settings", "other"]


class Roles(NamedTuple):
    """A partition as the spec has it. Sets are bits."""

    leader: int
    isr: int
    elr: int
    leader_epoch: int = OLD_EPOCH
    partition_epoch: int = OLD_EPOCH


class IsrRequest(NamedTuple):
    """An AlterPartition, with the epochs of the spec."""

    isr: int
    leader_epoch: int
    partition_epoch: int
    broker_epoch: int


class Change(NamedTuple):
    """A decision, as far as it concerns one partition."""

    cause: Cause
    broker: int
    """The broker that the call is about, or NONE."""
    brokers: int
    old: Roles
    new: Roles
    fenced: int
    """The brokers that were fenced before the decision."""
    unusable: int
    """The brokers that can't be elected, since they have no replica, or a failed disk."""
    removed: int
    allows_unclean: bool
    request: IsrRequest | None = None


class Case(NamedTuple):
    """A property that a change could have violated, and what is wrong, if it has."""

    rule: Property
    problem: str = ""


@lru_cache(maxsize=1 << 16)
def judge(change: Change, min_isr: int) -> tuple[Case, ...]:
    """The cases of a change. Only the last one can have a problem."""
    explanation = Explanation(change, min_isr)
    try:
        explanation.explain()
    except Refused as refusal:
        *right, wrong = explanation.rules
        return (*map(Case, right), Case(wrong, str(refusal)))
    return tuple(map(Case, explanation.rules))


class Explanation:
    """The steps of the spec for one change. Its methods raise Refused, which violates the last of `rules`."""

    def __init__(self, change: Change, min_isr: int) -> None:
        self.change = change
        self.spec = ReplicationSteps(change.brokers, min_isr)
        self.state = self.spec.state
        self.rules: list[Property] = []

    @property
    def roles(self) -> Roles:
        record = state.current(self.state)
        controller = self.state.controller
        return Roles(record.leader, record.isr, controller.elr, record.leader_epoch, controller.partition_epoch)

    def write(self, roles: Roles, fenced: int) -> None:
        self.state.controller.partition_epoch = roles.partition_epoch
        self.state.controller.elr = roles.elr
        self.state.controller.fenced = fenced
        record = state.current(self.state)
        record.leader = roles.leader
        record.leader_epoch = roles.leader_epoch
        record.isr = roles.isr
        for replica in self.state.replicas:
            replica.broker_epoch = OLD_EPOCH

    def explain(self) -> None:
        change = self.change
        self.check_fenced_brokers()
        if change.cause == "creation":
            self.create()
            return
        self.write(change.old, change.fenced if change.request else change.fenced | change.unusable)
        if change.request:
            self.alter_partition(change.request)
        self.rules.append(DECISIONS_FOLLOW_THE_SPEC)
        self.follow_broker()
        self.follow_leader()
        self.compare()

    def check_fenced_brokers(self) -> None:
        change = self.change
        fenced = change.fenced
        if change.cause in {"fencing", "unfencing"}:
            fenced = (insert if change.cause == "fencing" else remove)(fenced, change.broker)
        wanted = change.request.isr if change.request else change.old.isr
        self.write(change.new, fenced)
        is_right = self.spec.instance.rebind(properties.isr_is_unfenced)(self.state)
        if wanted & fenced or not is_right:
            self.rules.append(FENCED_BROKERS_JOIN_NO_ISR)
        if not is_right:
            raise Refused(f"the fenced brokers {show_set(fenced & change.new.isr)} are in the ISR")

    def create(self) -> None:
        change = self.change
        self.rules.append(DECISIONS_FOLLOW_THE_SPEC)
        self.write(change.old._replace(leader_epoch=NONE, partition_epoch=0), fenced=0)
        self.spec.take("controller_create_partition", change.fenced)
        if change.new.leader != NONE:
            self.spec.take("controller_elect_leader", change.new.leader)
        self.compare_roles()

    def alter_partition(self, request: IsrRequest) -> None:
        change = self.change
        pending = self.state.requests[change.broker]
        pending.stage = state.REQUEST
        for name, value in request._asdict().items():
            setattr(pending, name, value)
        is_accepted = self.spec.attempt("controller_alter_partition", change.broker) and pending.stage == state.ACCEPTED
        if not is_accepted:
            self.rules.append(STALE_EPOCHS_CHANGE_NO_ISR)
            if change.new != change.old:
                raise Refused("the request is outdated, and the spec does not accept it")
        elif change.new == change.old or change.removed:
            self.write(change.old, change.fenced)
            pending.stage = state.REQUEST
        if is_accepted and change.removed:
            self.rules.append(DECISIONS_FOLLOW_THE_SPEC)
            completion = change.removed, change.new.leader, change.removed
            self.spec.take("controller_alter_partition_and_complete", change.broker, *completion)

    def follow_broker(self) -> None:
        change = self.change
        broker = change.broker
        controller = self.state.controller
        if change.cause == "fencing":
            controller.fenced = remove(controller.fenced, broker)
            successors = change.new.leader, NONE, *range(change.brokers)
            any(self.spec.attempt("controller_fence", broker, successor) for successor in successors)
        elif change.cause == "unfencing" and not contains(change.unusable, broker):
            self.spec.take("controller_unfence", broker)
        elif change.cause == "unclean restart":
            self.spec.take("broker_restart_uncleanly", broker, 0)

    def follow_leader(self) -> None:
        change = self.change
        leader = change.new.leader
        if self.roles.leader == NONE and leader != NONE and change.allows_unclean:
            self.spec.take("controller_elect_uncleanly", leader)
        if leader not in {NONE, self.roles.leader} and contains(self.roles.isr, leader):
            self.spec.take("controller_elect_leader", leader)
        if change.removed and not change.request:
            self.spec.take("controller_reassign", change.removed, leader, change.removed)
        elif self.roles.elr != change.new.elr and change.cause != "settings":
            self.spec.take("controller_reassign", 0, self.roles.leader, 0)  # each record updates the ELR

    def compare_roles(self) -> None:
        right = self.roles
        new = self.change.new
        if new.leader != right.leader:
            raise Refused(f"the leader is {show_broker(new.leader)}, where the spec has {show_broker(right.leader)}")
        if new.isr != right.isr:
            raise Refused(f"the ISR is {show_set(new.isr)}, where the spec has {show_set(right.isr)}")
        if new.elr != right.elr and self.change.cause != "settings":
            raise Refused(f"the ELR is {show_set(new.elr)}, where the spec has {show_set(right.elr)}")

    def compare(self) -> None:
        self.compare_roles()
        right = self.roles
        new = self.change.new
        if new.partition_epoch < min(right.partition_epoch, OLD_EPOCH + 1):
            raise Refused("the spec begins a partition epoch, and the controller does not")
        if new.leader != self.change.old.leader:
            self.rules.append(A_NEW_LEADER_HAS_A_NEW_EPOCH)
        if new.leader_epoch < min(right.leader_epoch, OLD_EPOCH + 1):
            raise Refused("the spec begins a leader epoch, and the controller does not")


def show_broker(broker: int) -> str:
    return "none" if broker == NONE else f"broker {broker}"


def show_set(brokers: int) -> str:
    return str(list(members_of(brokers)))
