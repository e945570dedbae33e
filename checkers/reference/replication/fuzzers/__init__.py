"""The fuzzers that drive one component alone, for replication and waiting times."""
