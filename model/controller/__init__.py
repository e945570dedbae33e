"""The controllers: the metadata log, what they decide on topics and brokers, and when that takes effect."""
