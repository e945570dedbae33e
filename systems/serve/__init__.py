"""`logproof serve`, `KafkaCluster` and `KafkaContainer`: the reference cluster for real clients."""
