"""Tests of transactions on brokers."""
