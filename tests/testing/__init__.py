"""Tests of logproof/testing."""
