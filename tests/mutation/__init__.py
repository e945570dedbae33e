"""Mutation testing: which mechanical changes of `model/` make `tests/guarantees` fail."""
