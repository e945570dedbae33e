"""Known bugs that can be added to group coordinators and members. Each is checked at the guard that it disables.

A bug has the same name as the ablation of the spec that describes it, if there is one.
"""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class Switches:
    """The bugs that are present. By default, there are none."""

    # the log of the group, and who reads it
    answered_before_commit: bool = False
    """The coordinator responds before the followers have what it has written."""
    offsets_of_lagging_high_watermark: bool = False
    """A new coordinator reports the offsets that it knows as committed, which may lack acknowledged ones."""
    load_activates_any_coordinator: bool = False
    """A load that ends makes the current coordinator active, which may have read nothing (Apache Kafka 4.4)."""
    former_coordinator_stays: bool = False
    """A broker that no longer leads the log keeps its coordinator, and uses it when it leads again (KAFKA-5600)."""
    owners_known_by_epoch: bool = False
    """A partition's owner is known by its epoch, and the next owner's must be larger (Apache Kafka 4.4)."""
    simple_group_stays: bool = False
    """A coordinator that reads a committed offset first refuses the records of a KIP-848 group (KAFKA-20254)."""
    # offsets
    unfenced_commit: bool = False
    """The coordinator accepts commits of consumers that it does not know as members (KAFKA-2596)."""
    commit_needs_current_epoch: bool = False
    """A member may not commit before it has heard of its new epoch (KAFKA-20066)."""
    assignment_epoch_ignored: bool = False
    """At an older epoch, a member may commit whatever it has now."""
    inherited_partitions_lack_epoch: bool = False
    """A static member that takes over partitions may commit them at any older epoch (Apache Kafka 4.4)."""
    expiry_while_rebalancing: bool = False
    """Offsets expire although the group has members (KAFKA-13636)."""
    expiry_by_commit_time: bool = False
    """Old offsets expire as soon as a KIP-848 group is empty for a moment (Apache Kafka 4.4)."""
    empty_since_lost_on_load: bool = False
    """A new coordinator does not know since when the group is empty, so offsets expire too early (KAFKA-8069)."""
    commit_of_prefetched_records: bool = False
    """A consumer commits records that its application has not seen yet (KAFKA-2942)."""
    processed_before_acknowledgement: bool = False
    """A consumer that commits first hands over its records as soon as it has sent their commit."""
    processing_while_revoking: bool = False
    """A consumer goes on reading partitions whose last offsets it is committing (KAFKA-14196)."""
    position_at_end_of_batch: bool = False
    """A poll returns at most max.poll.records of a partition, but the member goes on behind further fetched records."""
    commits_stop_after_failure: bool = False
    """A member whose commit has got no response in time no longer commits at its interval."""
    refusal_means_no_offset: bool = False
    """A member that asks for offsets at an old epoch takes the refusal for "no offset" (platformatic/kafka 267)."""
    # the classic protocol
    unknown_member_joins: bool = False
    """A consumer that was expelled joins again with its old member id, and with its old partitions."""
    instance_joins_twice: bool = False
    """During a rebalance, a static member that has restarted is taken for another member (KAFKA-8500)."""
    replaced_without_rebalance: bool = False
    """The leader does not hear of a static member's new id, and assigns partitions to the old one (KAFKA-9801)."""
    replacement_not_logged: bool = False
    """The new member id of a static member is not written to the log (KAFKA-10284)."""
    rebalance_forgotten: bool = False
    """A static member that restarts begins no rebalance, although its last process had to (Apache Kafka 4.4)."""
    abandoned_join_replaces_member: bool = False
    """A JoinGroup that a static member has given up arrives late, and fences the member (KAFKA-20985)."""
    missed_generation_ignored: bool = False
    """A member that has missed a generation goes on with its partitions until it has its assignment (KIP-792)."""
    generation_reused: bool = False
    """The number of a generation is not logged when it begins, and may come again (Apache Kafka 4.4)."""
    heartbeat_resets_joining_consumer: bool = False
    """A consumer that is joining hears that its old generation is over, and starts over (KAFKA-9823)."""
    partitions_kept_while_joining: bool = False
    """An eager consumer goes on with its partitions while it joins, though others may get them (KAFKA-5154)."""
    member_ids_not_checked: bool = False
    """Whoever joins with a member id is let in, although the group has become full meanwhile (KAFKA-9885)."""
    generation_of_user_data_ignored: bool = False
    """A sticky leader believes members that name partitions of a generation before the last one (KAFKA-7026)."""
    new_commit_with_each_poll: bool = False
    """Each poll sends the last commit again, and no response to an earlier one counts (KAFKA-14024)."""
    assigned_at_once: bool = False
    """A partition goes to its new owner in the same generation that takes it from the old one."""
    # KIP-848
    untaken_partitions_not_named: bool = False
    """A heartbeat does not name the partitions that the consumer is about to take (Apache Kafka 4.4)."""
    revocation_forgotten: bool = False
    """A partition that a member has yet to give up counts as free (KAFKA-16147)."""
    old_assignment_applied: bool = False
    """A fenced consumer goes on to take the partitions that it was told to take before (KAFKA-16375)."""
    named_partitions_taken_for_all: bool = False
    """A consumer that learns a topic's name gives up the partitions of all other topics (KAFKA-16198)."""
    own_revocation_awaited: bool = False
    """A member waits for a partition that it has just given up itself (KAFKA-19449).

    It gets the partition with its next heartbeat. That delay is legal, so no run fails.
    """
    returning_member_needs_room: bool = False
    """A full group refuses a static member that returns, as if it were a new one (KAFKA-20601)."""
    any_answer_ends_leaving: bool = False
    """A consumer that joins again takes the response to its leaving for its new epoch (KAFKA-19335)."""
    previous_epoch_refused: bool = False
    """A member that has missed the response with its new epoch is fenced (KAFKA-16367)."""
    second_join_refused: bool = False
    """A static member that has missed the response to its joining is refused when it tries again (Apache Kafka 4.4)."""
    deleted_topic_keeps_offsets: bool = False
    """A coordinator keeps the committed offsets of a topic that was deleted."""


NO_BUGS = Switches()
