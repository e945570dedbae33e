"""Rules for the services of brokers: each response is compared with a plain reading of the log behind it."""
