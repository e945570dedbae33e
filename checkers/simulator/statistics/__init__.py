"""What a run has covered, how large it has become, and what has become of its messages."""
