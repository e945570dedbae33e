"""What judges a run besides the specs: rules, histories, the way of each record, and time."""
