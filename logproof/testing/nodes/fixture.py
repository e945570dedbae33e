"""The class of the fixture `nodes`, which an outer tool has. The stub beside this file gives its type."""

from logproof.outer_tools import FIXTURE_CLASSES, load

Nodes = load(FIXTURE_CLASSES["nodes"])
