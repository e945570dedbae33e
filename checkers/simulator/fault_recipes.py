"""The kinds of fault that random runs can be limited to. `logproof recipes` lists them, and loads no model for it."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, Literal

FaultRecipe = Literal[
    "none", "bad-network", "one-node-cut-off", "split-network", "one-way-links", "flapping-links", "rolling-restarts",
    "crashes", "power-failures", "lost-disks", "long-pauses", "jumping-clocks",
]  # fmt: skip
"""One kind of fault, in place of those that a seed draws."""
FAULT_RECIPES: Final[Mapping[FaultRecipe, str]] = {
    "none": "messages take 1 to 10 ms, and nothing fails",
    "bad-network": "one of 16 messages is slow, one is lost, and one arrives twice",
    "one-node-cut-off": "some node hears nobody for up to 1 s, and nobody hears it",
    "split-network": "the network falls into halves for up to 1 s, or into halves with a bridge",
    "one-way-links": "some node is unheard or deaf for up to 0.5 s",
    "flapping-links": "links are cut and connected every 40 ms",
    "rolling-restarts": "one broker after the other has a controlled restart",
    "crashes": "some node stops for up to 50 ms",
    "power-failures": "all nodes stop at once",
    "lost-disks": "a broker comes back without its disk, again and again",
    "long-pauses": "some node hangs for up to 2 s",
    "jumping-clocks": "the clock of some node jumps by up to 0.5 s",
}
