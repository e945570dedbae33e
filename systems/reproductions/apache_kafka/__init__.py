"""The findings in Apache Kafka, on a real cluster. Most modules have the steps of one finding."""
