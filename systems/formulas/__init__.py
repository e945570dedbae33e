"""`logproof model`: what mathematical models say about a Kafka."""
