"""The checks that span several areas, and the fuzzers of the whole reference cluster."""
