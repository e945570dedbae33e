"""The fuzzers that drive one component alone, for the algorithms of clients and partitioning."""
