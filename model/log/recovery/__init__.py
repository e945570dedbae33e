"""What happens when a log is opened: checks and repairs."""
