"""The guarantees, checked from outside on any broker that speaks Kafka's protocol.

A script (`steps`) is a few requests of named clients, and faults. `producers`, `members` and `readers` perform its
steps, and `oracle` checks the responses. `script_run` plays one script, and `played` is what came of it. `runner` plays
many at once: they have `shared_faults`, after which `recovery` brings the brokers back. `shrinking` shortens those
that fail, and `suite` gives each guarantee its verdict.
"""
