"""The small spec `offsets`, which has one partition of a classic group. Read `protocol` first."""
