"""The time and the choices of one simulated process, which all of its event loops share."""

from collections.abc import Callable, Sequence
from math import inf
from random import Random  # noqa: TID251 - it is always given a seed
from typing import Final, NoReturn, Protocol

EPOCH_SECONDS: Final = 1_800_000_000
"""The date at which each run begins: 15 January 2027."""
SHARES: Final = (0.0, 0.01, 0.06, 0.26, 0.51, 1.0)
"""The shares of the longest delay that a delay can take. They lie just beyond the round numbers that programs use."""
PAUSES: Final = (0.0,) * 7 + SHARES[1:]
"""Most of the time, a process is not held up."""
TURNS_MAX: Final = 500_000

Choose = Callable[[int, str], int]
"""Takes one of a number of alternatives, like `Choices.choose`."""


class NoVerdict(BaseException):
    """The run has left the simulation, or reached a limit. `except Exception` in a program does not catch it."""


class Deadlock(BaseException):
    """All tasks wait, and nothing can wake one."""


def choose_by_seed(seed: int) -> Choose:
    """Many small choices that follow from one recorded choice. Seed 0 always takes the first alternative."""
    if seed == 0:
        return lambda _count, _what: 0
    fraction = Random(seed).random  # noqa: S311 - no secret
    return lambda count, _what: int(fraction() * count)


class Background(Protocol):
    """The background threads of a world, which run while its main thread waits."""

    def run_due(self) -> None: ...
    def wait(self, deadline: float, condition: Callable[[], bool]) -> None: ...


class World:
    """Time stands still while code runs, and jumps when all of it waits."""

    def __init__(self, choose: Choose, seed: int = 0, delay_max: float = 0.0) -> None:
        """`seed` gives the random numbers of the program. `delay_max` is the longest delay, in seconds."""
        self.choose = choose
        self.seed = seed
        self.delay_max = delay_max
        self.now = 0.0
        self.turns = 0
        self.turns_max = TURNS_MAX
        self.tasks = 0
        self.doubt = ""
        """Why the run has no verdict."""
        self.on_doubt: Callable[[str], None] = lambda _reason: None
        self.wait: Callable[[float], None] = self.skip_to
        """Lets time pass up to a deadline. Where there are other processes, it returns as soon as one sends data."""
        self.threads: Background | None = None
        self.on_threads: Callable[[], None] = lambda: None
        """Is called before the first background thread starts."""
        self.before_local_write: Callable[[], None] = lambda: None
        """Is called before a commit in SQLite."""
        self.on_timer: Callable[[float], None] = lambda _seconds: None
        """Gets the length of each timer and each sleep."""
        self.entropy = Random(f"entropy {seed}")  # noqa: S311 - no secret
        self.generator_seeds = Random(f"generators {seed}")  # noqa: S311 - no secret
        self.addresses = Random(f"addresses {seed}")  # noqa: S311 - no secret

    def skip_to(self, deadline: float) -> None:
        """Let time pass in a world in which nothing else happens. Raises Deadlock."""
        if deadline == inf:
            raise Deadlock
        self.now = max(self.now, deadline)

    def block(self, seconds: float) -> None:
        """Let time pass in which no task runs."""
        self.count_turn()
        deadline = self.now + seconds
        if self.threads is not None:
            self.threads.wait(deadline, lambda: False)
        while self.now < deadline:
            self.wait(deadline)

    def delay(self, what: str, shares: Sequence[float] = SHARES) -> float:
        """Choose how many seconds something takes."""
        if not self.delay_max:
            return 0.0
        return self.delay_max * shares[self.choose(len(shares), what)]

    def count_turn(self) -> None:
        """Count a turn of the event loop. Raise NoVerdict if the run must end, even if the program has caught one."""
        self.turns += 1
        if self.doubt or self.turns > self.turns_max:
            self.give_up(f"it has not ended after {self.turns_max:,} turns of the event loop")

    def give_up(self, reason: str) -> NoReturn:
        """End the run without a verdict. The first reason stays."""
        self.doubt = self.doubt or reason
        self.on_doubt(self.doubt)
        raise NoVerdict(self.doubt)
