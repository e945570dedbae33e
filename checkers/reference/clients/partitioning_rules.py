"""The hand-written properties of partitioning (PART), in the order of their clauses."""

from __future__ import annotations

from logproof.checkers.results.violation import Property
from logproof.specs.catalogue.assumptions import REPLICAS_SURVIVE

# PART-1: Equal keys go to the same partition

CLIENTS_KEEP_THE_NEWEST_PARTITIONS = Property(
    "PART-1", "clients_keep_the_newest_partitions", "old metadata changes no partitions"
)
EQUAL_KEYS_SHARE_A_PARTITION = Property(
    "PART-1", "equal_keys_share_a_partition", "records with one key go to one partition", "clients"
)

# PART-2: Records are spread evenly

PARTITIONERS_SWITCH_WHEN_DUE = Property(
    "PART-2.sticky", "partitioners_switch_when_due", "a partitioner stays until its batch is complete"
)

# PART-4: Replicas are spread over brokers and racks

REPLICAS_ARE_APART = Property(
    "PART-4.apart", "replicas_are_apart", "replicas are on different brokers, and in as many racks as can be"
)
REPLICAS_ARE_PLACED = Property(
    "PART-4.apart", "replicas_are_placed", "a partition has its replicas on different brokers", "service"
)
LEADERS_AND_FOLLOWERS_TAKE_TURNS = Property(
    "PART-4.even", "leaders_and_followers_take_turns", "brokers and racks get their turns evenly"
)
IMPOSSIBLE_PLACEMENTS_ARE_REFUSED = Property(
    "PART-4",
    "impossible_placements_are_refused",
    "a placement is refused just if there is none",
    supports="PART-4.apart",
)
REASSIGNMENTS_COMPLETE = Property(
    "PART-4",
    "reassignments_complete",
    "a partition gets to its new replicas",
    "convergence",
    unless=(REPLICAS_SURVIVE,),
    supports="PART-4.apart",
)
REPLICAS_MOVE_WHEN_IN_SYNC = Property(
    "PART-4", "replicas_move_when_in_sync", "old replicas go once the new ones are in sync", "service", supports="REP-1"
)

# ASSIGN-3: Sticky assignors move no more than needed

EAGER_MEMBERS_TELL_WHAT_THEY_HAD = Property(
    "ASSIGN-3",
    "eager_members_tell_what_they_had",
    "a JoinGroup has the member's last assignment",
    supports="ASSIGN-3.simple",
)
