"""Tests of `logproof/cli`."""
