"""The audit of settings."""
