"""Checks of partition assignments: whether they are valid, how balanced they are, and how much they move."""
