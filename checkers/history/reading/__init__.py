"""From the files that a user names to histories. The readers of single formats are in `formats`."""
