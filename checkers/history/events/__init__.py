"""A history in memory: its columns, how it is built, and how its rows are grouped."""
