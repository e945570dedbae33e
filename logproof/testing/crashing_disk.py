"""The class of the fixture `crashing_disk`, which an outer tool has. The stub beside this file gives its type."""

from logproof.outer_tools import FIXTURE_CLASSES, load

CrashingDisk = load(FIXTURE_CLASSES["crashing_disk"])
