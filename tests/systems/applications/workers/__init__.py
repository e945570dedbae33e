"""Applications for the search, with mistakes and without."""
