"""Tests of share groups on brokers."""
