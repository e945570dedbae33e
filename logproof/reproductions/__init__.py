"""The findings outside Apache Kafka's own code, shown as a user would test them: with the calls of `history`."""
