"""How the reference is checked for producers and transactions (TXN)."""
