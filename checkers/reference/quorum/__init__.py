"""How the reference is checked for the controller quorum (QUO)."""
