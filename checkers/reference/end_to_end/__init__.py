"""How the theorem END-1 is evaluated in the runs of the reference, for each record of each partition of a group."""
