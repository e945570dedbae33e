"""The log on its disk."""
