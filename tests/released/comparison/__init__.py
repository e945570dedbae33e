"""Gives the inputs that an earlier release generates to that release and to today's code. See ../README.md."""
