"""How the reference is checked for groups (GRP)."""
