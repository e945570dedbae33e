"""The inductive invariant of the main spec of replication. `theorem` puts it together."""
