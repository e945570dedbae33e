"""Records what a program does to the files of a folder, so that a simulated disk can repeat it."""
