"""The fuzzers that drive one component alone, for the controller quorum."""
