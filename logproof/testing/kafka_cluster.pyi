from logproof.systems.serve.kafka_cluster import KafkaCluster as KafkaCluster
