"""The findings in Apache Kafka's controller."""
