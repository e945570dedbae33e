"""The Z3 proofs of the assignors: for all small groups, for groups of any size, and for a function of the user."""
