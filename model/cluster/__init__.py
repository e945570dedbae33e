"""A small Kafka cluster without I/O: brokers and controllers as state machines, and the code that connects them."""
