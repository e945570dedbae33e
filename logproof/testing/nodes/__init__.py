"""The public name of the class of the fixture `nodes`. The tool is in `systems/nodes/`."""
