"""How the reference is checked for the log (LOG)."""
