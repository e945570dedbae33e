"""What each group of calls needs of the cluster on which a scenario runs."""

from abc import ABC, abstractmethod
from collections.abc import Callable, Mapping
from numbers import Integral
from typing import Final

from logproof.checkers.simulator.actions import Action
from logproof.checkers.simulator.run import Run
from logproof.checkers.simulator.scripted.settings.configured import Configuration

RETRY_MS: Final = 10


class Target(ABC):
    """The reference, or Apache Kafka."""

    wait_ms: int
    _configuration = Configuration()

    @property
    @abstractmethod
    def now(self) -> int: ...

    @property
    @abstractmethod
    def _names(self) -> Run:
        """A run that has the system's settings, and resolves the names of its topics and nodes."""

    @abstractmethod
    def apply(self, action: Action) -> bool: ...

    @abstractmethod
    def note(self, text: str) -> None: ...

    @abstractmethod
    def run_until(self, condition: Callable[[], object], within_ms: int | None = None) -> None: ...

    @abstractmethod
    def run_for(self, duration_ms: int) -> None: ...

    @abstractmethod
    def positions(self, consumer: int) -> dict[str, int]: ...

    @abstractmethod
    def _count_partitions(self, topic: str) -> int: ...

    @abstractmethod
    def _require_partition(self, name: str) -> None:
        """Raises ValueError unless consumers can read a partition, such as "orders-0"."""

    def _describe_defaults(self) -> list[str]:
        return self._configuration.describe_differences(self._names.system)

    def _ask_until_answered[T](self, ask: Callable[[], T | None], whom: str, pause_ms: int = RETRY_MS) -> T:
        """`ask` returns None if there is no answer yet. Raises TimeoutError."""
        end_ms = self.now + self.wait_ms
        while (answer := ask()) is None:
            self.run_for(pause_ms)
            if self.now >= end_ms:
                raise TimeoutError(f"no {whom} has answered within {self.wait_ms:,} ms of simulated time")
        return answer

    def _require_index(self, topic: str, index: int) -> None:
        if index not in range(count := self._count_partitions(topic)):
            raise ValueError(f"partition={index}: must be below {count}, the size of the topic {topic}")

    def _require_offsets(self, offsets: Mapping[str, object]) -> None:
        """Raises ValueError unless each is an offset in a partition that consumers can read."""
        for name, offset in offsets.items():
            if not isinstance(offset, Integral) or int(offset) < 0:
                raise ValueError(f"offset {offset!r} of {name}: must be a whole number, and not negative")
            self._require_partition(name)

    @abstractmethod
    def _note_disturbance(self) -> None:
        """From now on, a send may fail because of the test."""
