"""What the members of a group give up: everything if they are eager, and otherwise only what moves.

Source: KIP-429, KIP-848.
"""

from collections import defaultdict

from logproof.checkers.reference import reasons
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Place, Property
from logproof.checkers.simulator.run import Run
from logproof.model.client.group_member import GroupMember
from logproof.model.cluster.observer import GroupObserver
from logproof.model.declarations.hooks import listener
from logproof.model.group.partitions import PartitionSet, partitions_of, set_of
from logproof.model.group.settings import Protocol
from logproof.model.protocol import (
    ConsumerGroupHeartbeatResponse,
    JoinGroupRequest,
    Request,
    Response,
    SyncGroupResponse,
)
from logproof.specs.catalogue.assumptions import TOPICS_STAY

EAGER_MEMBERS_REVOKE_ALL = rule_of(
    "GRP-2.eager",
    "an eager member joins without partitions",
    control="partitions_kept_while_joining",
    reason=reasons.HARM,
)
MEMBERS_REVOKE_WHAT_MOVES = rule_of(
    "GRP-2.moved",
    "other members give up only what is no longer theirs",
    unless=(TOPICS_STAY,),
    control="named_partitions_taken_for_all",
    reason=reasons.HARM,
)
name_rules(globals())


class Revocations(GroupObserver):
    """Watches the members of one group."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.still_assigned: dict[GroupMember, PartitionSet] = {}
        """What each member owns, and has had in every assignment since it has taken it."""
        self.revoked = defaultdict[GroupMember, PartitionSet](int)
        """What each member has given up since it was last checked."""

    @listener
    def send(self, consumer: GroupMember, _number: int, request: Request) -> None:
        is_eager_join = consumer.settings.protocol is Protocol.EAGER and isinstance(request, JoinGroupRequest)
        if is_eager_join and (rule := EAGER_MEMBERS_REVOKE_ALL.fails_if(owned := consumer.state().owned)):
            self.report(rule, consumer, "it joins, and keeps", owned)

    @listener
    def take(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        self.still_assigned[consumer] = self.still_assigned.get(consumer, 0) | partitions

    @listener
    def receive(self, consumer: GroupMember, _number: int, _request: Request, response: Response | None) -> None:
        """Note an assignment. A revocation may have followed from it already."""
        if isinstance(response, SyncGroupResponse | ConsumerGroupHeartbeatResponse) and not response.error:
            self.still_assigned[consumer] = self.still_assigned.get(consumer, 0) & response.assignment
        self.check_revoked(consumer)

    @listener
    def revoke(self, consumer: GroupMember, partitions: PartitionSet) -> None:
        if consumer.settings.protocol is not Protocol.EAGER and not consumer.state().is_closing:
            self.revoked[consumer] |= partitions

    @listener
    def poll(self, consumer: GroupMember, _records: object) -> None:
        self.check_revoked(consumer)

    def check_revoked(self, consumer: GroupMember) -> None:
        """A member also gives up the partitions of deleted topics by itself."""
        still_assigned = self.still_assigned.get(consumer, 0)
        staying = [
            partition
            for partition in partitions_of(self.revoked.pop(consumer, 0))
            if MEMBERS_REVOKE_WHAT_MOVES.fails_if(
                (still_assigned >> partition) & 1, self.run.log_tracker.broken_in(partition)
            )
        ]
        if staying:
            self.report(
                MEMBERS_REVOKE_WHAT_MOVES, consumer, "it gives up what is still assigned to it:", set_of(staying)
            )

    def report(self, rule: Property, consumer: GroupMember, text: str, partitions: PartitionSet) -> None:
        names = ", ".join(str(self.run.log_tracker.places[number]) for number in partitions_of(partitions))
        place = Place(group=consumer.settings.group_id, member=f"consumer {consumer.client}")
        self.run.report(rule.violated(f"{text} {names}", place))
