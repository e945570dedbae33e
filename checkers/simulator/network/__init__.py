"""The simulated network and clock: when each message arrives, and which links lose messages."""
