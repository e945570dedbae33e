"""Consumer groups: their coordinators, and the assignment of partitions to members."""
