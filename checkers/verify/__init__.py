"""The evidence for each guarantee: the checks, and the code that runs them."""
