"""Random requests of each API that Kafka's controller has for brokers and topics, with a clock that moves.

`run` draws the requests, and `rules` has what must hold for the metadata of `state`.
"""
