"""A classic group in Kafka's coordinator, under the driver and the rules of the fuzzer `classic-group`.

`kafka_group` is the adapter. `messages` translates the requests, `spec` finds the steps of the main spec in each event,
and `rules` has what Kafka does otherwise than the reference.
"""
