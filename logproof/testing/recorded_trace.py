"""The class of the fixture `trace`, which an outer tool has. The stub beside this file gives its type."""

from logproof.outer_tools import FIXTURE_CLASSES, load

RecordedTrace = load(FIXTURE_CLASSES["trace"])
