"""How the reference is checked for committed offsets (OFF)."""
