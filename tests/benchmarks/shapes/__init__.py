"""State graphs of different shapes, each written for logproof and for its peers."""
