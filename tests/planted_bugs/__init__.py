"""One-statement bugs in `model/`, which measure what the default tests catch."""
