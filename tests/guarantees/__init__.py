"""The guarantees, area by area: every check of `logproof verify` is a test here."""
