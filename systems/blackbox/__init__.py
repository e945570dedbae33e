"""The guarantees, checked from outside on any broker that speaks Kafka's protocol.

A script (`steps`) is a few requests of named clients, and faults. `producers`, `members` and `readers` perform its
steps, and `oracle` checks the responses. `runner` plays many scripts at once and shrinks those that fail, and `suite`
gives each guarantee its verdict.
"""
