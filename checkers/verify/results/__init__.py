"""Runs the checks, keeps their results, and says what is evidence for which guarantee."""
