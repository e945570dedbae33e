"""Proofs of an assignor that a user has written as a plain function."""
