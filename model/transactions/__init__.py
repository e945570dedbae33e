"""Transactions: the coordinator on `__transaction_state`, and what partition leaders do for it."""
