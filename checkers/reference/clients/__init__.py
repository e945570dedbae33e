"""How the reference is checked for the algorithms of clients (CLI) and partitioning (PART)."""
