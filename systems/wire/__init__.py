"""The reference cluster behind Kafka's wire protocol, for real clients.

`live_cluster` runs the brokers of `model` in real time. `listeners` takes frames from sockets, `codec` decodes them
with `coders`, and `apis` translates each request into those of the brokers. `control` is for tests, and `recording`
writes the history. `settings` has Kafka's settings, and `security` logins and TLS.
"""
