"""Tests of `checkers/assignors/proofs`."""
