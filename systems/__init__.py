"""The outer tools, one folder each, and what they share. To read the core, skip this package.

The core imports nothing from here: `logproof.outer_tools` has the tables by which it finds a tool. In a tool's folder,
`command` is its command, `report` its output, `plugin` its pytest fixtures, `assertion` its function for tests, and
`example/` what `logproof init` writes.

The tools:

    apache_kafka    `verify --kafka` and `start_cluster(kafka=...)`; its `group_coordinator` also has `groups`
    applications    `app`
    assignors       `assignor`
    audit           `audit`
    blackbox        `verify --start` and `verify --bootstrap`
    crashing_disk   the fixture `crashing_disk`
    formulas        `model`
    in_step         `assert_in_step`, `state_machine` and `program_adapter`
    interleave      the marker `interleave`
    lost_messages   `check` on what Kafka's tools print, and on exports of topics
    nodes           the fixture `nodes`
    processes       the fixture `processes`
    record          `record`, `recipes` and `systems`
    reproductions   `findings --reproduce`
    serve           `serve`, the fixture `kafka_cluster`, and `KafkaContainer`
    traces          `check --spec`, and the fixture `trace`

What they share:

    brokers, kafka_install   real brokers, and the jars of Apache Kafka
    event_loop, jvm          Python and Java programs in virtual time
    faults                   faults of real processes and connections
    kafka_client             clients for any broker
    recorded_files           what a Python program does to its files
    schema_registry          a schema registry, and Avro
    system, workload         the interface of a system that can be recorded, and what its clients do
    wire                     the reference cluster behind Kafka's protocol
"""
