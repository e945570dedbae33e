"""`verify --kafka NEW --against OLD`: two builds get the same events, and must give the same responses and records.

The runs of the gate are played on the old build, and a `Recorder` keeps their events. `search` gives these to the new
build, and shrinks a run that differs. `observations` says what a difference is.
"""
