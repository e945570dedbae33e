"""Apache Kafka's own group coordinator, with random consumers that look for its bugs, and to check group logs."""
