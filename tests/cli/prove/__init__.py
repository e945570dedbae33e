"""Tests of `logproof/cli/prove`."""
