"""How `logproof verify` reports its results: to people, to JUnit readers and to GitHub."""
