"""Transactions: the coordinator on `__transaction_state`, and its rules. `cluster` has what partition leaders do."""
