"""For each clause of the four areas: which spec states it, which proof proves it, and which bug breaks it."""
