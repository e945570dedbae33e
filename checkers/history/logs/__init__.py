"""What a history says of logs: topics, subscriptions, producers, batches, and the settings of the recording."""
