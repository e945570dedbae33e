"""Proofs of plain functions."""
