"""The class of the fixture `nodes`, at the path that the manual names. The rest is in `systems/nodes/`."""
