"""Tests of `logproof/reproductions`."""
