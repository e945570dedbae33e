"""The runs behind `logproof audit`: what a failure does to the messages of a cluster with given settings."""
