"""Clients: the producer, the consumer, which may be a member of a group, and the applications that use them."""
