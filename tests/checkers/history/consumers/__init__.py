"""Recordings of real consumers."""
