"""A simulation that a test drives step by step: it sends, causes faults, delays requests, and looks at the nodes."""
