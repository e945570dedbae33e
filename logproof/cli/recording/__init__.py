"""Parts of `logproof record`: the simulated cluster, the figures of a recording, and what a recipe has shown."""

from typing import Final

SIMULATION: Final = "cluster"
"""The name of the simulated reference cluster."""
