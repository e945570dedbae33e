"""Brokers, their services, and the controllers."""
