"""The small spec `replication`, which has no messages. Read `protocol` first."""
