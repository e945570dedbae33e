"""How `logproof check` presents its verdict on a history: as JSON, and as an explanation with a timeline."""
