"""Finds lost messages in what Kafka's tools print, and in exports of topics: `logproof check` on such files.

`readers` is the entry. Each reader adds its file to a ledger, which `checkers/history/accounting/` then checks.
"""
