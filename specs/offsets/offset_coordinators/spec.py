"""The spec `offset_coordinators`: the members of `group_offsets`, with brokers in the place of its one coordinator."""

from functools import partial

from logproof.specs.catalogue.kafka_rules import kafka_rules_of, with_kafka_rules
from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import Include, Node, Nodes, compose, together
from logproof.specs.language.placement import declared_node
from logproof.specs.offsets.group_offsets import coordinator
from logproof.specs.offsets.group_offsets import members as abstract_members
from logproof.specs.offsets.group_offsets.protocol import SPEC as GROUP_OFFSETS
from logproof.specs.offsets.offset_coordinators import (
    coordinators,
    inductive_invariant,
    members,
    properties,
    replication,
    state,
)
from logproof.specs.offsets.offset_coordinators.view import with_brokers

ACTIONS = (
    together(abstract_members.member_take, members.expect_acknowledged),
    members.member_ask,
    members.member_take_response,
    abstract_members.member_receive,
    abstract_members.member_process,
    abstract_members.member_reset_position,
    abstract_members.member_send_commit,
    abstract_members.member_give_up_commit,
    together(abstract_members.member_hand_over, members.forget_fetch),
    together(abstract_members.member_drop, members.forget_fetch),
    coordinators.coordinator_load,
    coordinators.coordinator_activate,
    coordinators.coordinator_append_commit,
    coordinators.coordinator_append_tombstone,
    coordinators.coordinator_stage_offset,
    coordinators.coordinator_append_marker,
    coordinators.coordinator_acknowledge_write,
    coordinators.coordinator_read_offset,
    coordinators.coordinator_send_offset,
    replication.log_elect,
    replication.log_depose,
    replication.log_commit,
    replication.log_move_high_watermark,
    coordinator.client_send_commit,
)
ABSTRACT_COORDINATOR = declared_node("coordinator", GROUP_OFFSETS.state)
COMMITS = tuple(path for path in ABSTRACT_COORDINATOR.messages if path.startswith("offsets.commits."))
NODES = Nodes(
    nodes=(Node("member", messages=COMMITS), Node("broker", messages=COMMITS)), history=ABSTRACT_COORDINATOR.state
)
"""The brokers get the commits in the place of the one coordinator, whose state is only history here."""
ABSTRACT = Include(
    GROUP_OFFSETS,
    without=(
        *(action for action in GROUP_OFFSETS.actions if action not in ACTIONS),
        *GROUP_OFFSETS.invariants,  # they follow from `refines_group_offsets`
        *GROUP_OFFSETS.step_properties,
        *GROUP_OFFSETS.auxiliary_invariants,
        *GROUP_OFFSETS.reachable,
        *GROUP_OFFSETS.liveness,
    ),
)
assert GROUP_OFFSETS.view is not None
SPEC = with_kafka_rules(
    compose(
        ABSTRACT,
        name="offset_coordinators",
        doc="Coordinators with their own logs and high watermarks, which refine the one coordinator of group_offsets.",
        state=state.State,
        initial=state.initial,
        actions=ACTIONS,
        invariants=(
            properties.answers_have_earlier_commits,
            properties.leaders_answer_with_earlier_commits,
            properties.active_coordinators_know_the_high_watermark,
            properties.refines_group_offsets,
        ),
        auxiliary_invariants=inductive_invariant.CONJUNCTS,
        reachable=(properties.replaced_coordinator_holds_an_old_offset,),
        defaults={"members": 1, "max_writes": 1, "max_faults": 0},
        nodes=NODES,
        view=partial(with_brokers, GROUP_OFFSETS.view),
    ),
    without=kafka_rules_of(GROUP_OFFSETS),  # this spec leaves their properties to that one
)
LISTING = Listing(
    is_slow=True,
    further=({"max_entries": 2, "max_faults": 1, "other_writes": 1, "marks": 0, "max_leader_epoch": 1},),
    larger=(
        Search("default", {"max_entries": 2, "max_faults": 1, "other_writes": 1, "marks": 0}),
        Search("deep", {"max_faults": 1, "other_writes": 1}),
    ),
    with_kafka_rules=(
        Search("default", {"max_faults": 1, "max_entries": 2}),
        Search("default", {"max_faults": 1, "max_entries": 1, "marks": 0, "max_leader_epoch": 4}),
    ),
)
