"""The fuzzers that drive one component alone, for groups."""
