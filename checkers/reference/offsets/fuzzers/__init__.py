"""The fuzzers that drive one component alone, for committed offsets."""
