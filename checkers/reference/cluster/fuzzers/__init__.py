"""The fuzzers of the whole reference cluster."""
