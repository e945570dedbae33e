"""Reads what Kafka's tools print, and exports of topics, into a ledger."""
