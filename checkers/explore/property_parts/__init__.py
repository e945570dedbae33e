"""Which conditions a property consists of, and whether anything needs each of them. Begin with `parts`."""
