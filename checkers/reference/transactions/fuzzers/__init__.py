"""The fuzzers that drive one component alone, for producers and transactions."""
