"""The fuzzer `elections`, which drives any controller: the reference's, or Apache Kafka's own classes.

`calls` is the interface of a controller under test. `world` has the brokers around it, `properties` what must hold,
and `driver` the random events. `reference` adapts our controller.
"""
