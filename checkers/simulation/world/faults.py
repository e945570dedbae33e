"""What can go wrong in a simulated world, drawn once for each run: some runs have many kinds of faults, some have none.

Source: swarm testing (Groce and others, 2012).
Left out: faults of disks, which are drawn with the disks. Clocks that are only slow or fast: with an error of up to
half, the cluster did nothing that it does not do with right clocks.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from logproof.checkers.simulation.world.links import SHAPES

if TYPE_CHECKING:  # the list of recipes starts without numpy
    from logproof.checkers.simulation.choices import Choices

EVENTS: Final = 2000
"""So many events a run has under its faults, unless it is told otherwise."""
FATES: Final = 128
"""What may happen to a message is drawn from so many equally likely fates."""
LOST: Final = -1
REPEATED: Final = -2
NEVER: Final = 0


@dataclass(frozen=True, slots=True)
class Faults:
    """The network and the machines of a run. An interval of `NEVER` switches a kind of fault off."""

    latencies_ms: tuple[int, ...]
    """The equally likely fates of a message, `FATES` of them: its latency, or `LOST`, or `REPEATED` if it arrives
    twice."""
    timeout_ms: int
    """After so long, a node gives up waiting for a lost message."""
    repetition_ms_max: int = 400
    """The longest latency of a message that arrives twice."""
    partition_interval_ms: int = NEVER
    """The mean time from one partition of the network to the next."""
    partition_ms_max: int = 500
    shapes: tuple[str, ...] = tuple(SHAPES)
    """What partitions can look like; see `links`."""
    flap_ms: int = NEVER
    """In a partition, links are cut and mended in turn, each for so long. `NEVER`: they stay cut until its end."""
    pause_interval_ms: int = NEVER
    """The mean time from one pause of a node to the next one of any node."""
    pause_ms_max: int = 300
    crash_interval_ms: int = NEVER
    """The mean time from one crash to the next one of any node."""
    downtime_ms_max: int = 300
    power_failures: bool = False
    """Whether some crashes hit all nodes at once."""
    jump_interval_ms: int = NEVER
    """The mean time from one jump of a clock to the next one of any clock."""
    jump_ms_max: int = 500
    loses_disks: bool = False
    """Whether every second node that crashes comes back without its disk."""
    restarts_in_turn: bool = False
    """Whether an operator shuts down and restarts the nodes one after the other, again and again, and does nothing
    else."""

    def kinds(self) -> Iterator[str]:
        """The kinds of faults that the run has, with their rates and sizes, for people."""
        usual = [latency for latency in self.latencies_ms if latency > 0]
        yield f"messages take {min(usual, default=0)} to {max(usual, default=0)} ms"
        for fate, name in ((LOST, "are lost"), (REPEATED, "arrive twice")):
            if fate in self.latencies_ms:
                yield f"{self.latencies_ms.count(fate) / FATES:.1%} of them {name}"
        if self.partition_interval_ms:
            flaps = f", with links that flap every {self.flap_ms} ms" if self.flap_ms else ""
            yield f"partitions about every {self.partition_interval_ms} ms ({', '.join(self.shapes)}){flaps}"
        if self.pause_interval_ms:
            yield f"pauses of up to {self.pause_ms_max} ms about every {self.pause_interval_ms} ms"
        if self.crash_interval_ms:
            together = ", some of all nodes at once" if self.power_failures else ""
            yield f"crashes about every {self.crash_interval_ms} ms{together}"
        if self.jump_interval_ms:
            yield f"clocks that jump by up to {self.jump_ms_max} ms about every {self.jump_interval_ms} ms"
        if self.loses_disks:
            yield "disks that are lost in every second crash"
        if self.restarts_in_turn:
            yield "controlled restarts of one node after the other"


def draw_faults(choices: Choices) -> Faults:
    """The faults of a run."""
    usual = choices.between(2, 10, "usual latency in ms")
    latencies = [choices.between(1, usual, "latency in ms") for _ in range(FATES)]
    if choices.flag("slow messages"):
        for number in range(choices.between(1, 16, "slow messages")):
            latencies[number] = choices.between(usual, 400, "slow latency in ms")
    for fate, name in ((LOST, "lost messages"), (REPEATED, "repeated messages")):
        if choices.flag(name):
            first = 32 if fate == LOST else 64
            for number in range(first, first + choices.between(1, 8, name)):
                latencies[number] = fate

    def interval(kind: str, least: int, most: int) -> int:
        return choices.between(least, most, f"interval of {kind} in ms") if choices.flag(kind) else NEVER

    return Faults(
        tuple(latencies),
        timeout_ms=choices.between(20, 100, "timeout in ms"),
        partition_interval_ms=interval("partitions", 100, 1000),
        shapes=tuple(choices.subset(SHAPES, "partition")) or tuple(SHAPES),
        flap_ms=interval("flapping links", 5, 100),
        pause_interval_ms=interval("pauses", 20, 500),
        crash_interval_ms=interval("crashes", 50, 1000),
        power_failures=choices.happens("power failures", once_in=4),
        jump_interval_ms=interval("jumping clocks", 100, 1000),
    )


def without_faults() -> Faults:
    """A network that delivers every message after 1 ms, and machines that always run."""
    return Faults((1,) * FATES, timeout_ms=20)
