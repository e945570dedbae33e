"""A classic group in Kafka's coordinator, with requests of any version, any timeouts and any protocols.

`run` has the consumers. `spec` lets the main spec judge each change of the group, `responses` checks what members are
told, and `deadlines` when they are removed.
"""
