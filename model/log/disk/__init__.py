"""The disk that a log is written to, the names of its files, and checkpoints."""
