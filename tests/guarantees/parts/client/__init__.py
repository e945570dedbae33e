"""Producers, consumers and members of groups."""
