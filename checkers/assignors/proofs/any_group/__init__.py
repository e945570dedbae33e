"""Proofs of the assignors for any number of members, topics and partitions, by loop invariants over their code."""
