"""Runs the trials of an application of asyncio or Java in virtual time.

Each instance is a real process, so a kill runs no `finally`, loses what is buffered, and leaves no global behind. The
`launcher` makes them as copies of one Python that has imported the libraries. In each, the `guest` runs the program on
a virtual loop. Only one process runs at a time: the `runtime` wakes it through its `channel`, and waits until it is
idle. `schedules` draws the faults of a run, `trials` plays them, and `search` is the fuzzer.

For Java, `java_launcher` gets the processes from the agent in `systems/jvm`, which has the same protocol.
"""
