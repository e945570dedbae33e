"""Fuzzers of one coordinator without a cluster. They check what a spec leaves open: what must happen, and when."""
