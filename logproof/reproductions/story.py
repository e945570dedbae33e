"""What the story of a finding outside Apache Kafka gets, and how its rounds are played and checked."""

from __future__ import annotations

import tempfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import nullcontext
from dataclasses import dataclass
from importlib import metadata
from pathlib import Path

from logproof.checkers.history.detect import read_history
from logproof.checkers.results.verdict import UserError
from logproof.systems.brokers.kafka_cluster import BROKERS, KafkaCluster
from logproof.systems.findings.reproduce import Request, Round, history_path
from logproof.systems.findings.stage import Case, NoVerdict
from logproof.systems.kafka_client import requests
from logproof.systems.system import Refused
from logproof.testing.recorded_history import RecordedHistory


@dataclass(frozen=True, slots=True)
class Trial:
    """One round."""

    history: RecordedHistory
    directory: Path
    """New for each round. Its name also serves as the name of topics and groups."""
    case: Case
    report: Callable[[str], None]
    cluster: KafkaCluster | None = None

    @property
    def servers(self) -> list[str]:
        """The bootstrap servers of the cluster."""
        assert self.cluster is not None
        return self.cluster.endpoint.bootstrap.split(",")

    def create_topic(self, name: str, partitions: int, settings: Mapping[str, str] | None = None) -> None:
        """Create a topic on all brokers, and wait until each knows that they are in sync."""
        assert self.cluster is not None
        requests.create_topic(self.cluster.brokers[0].port, name, [BROKERS] * partitions, settings)
        for broker in self.cluster.brokers:
            self.cluster.wait_for_isr((name, partitions - 1), len(BROKERS), broker)


@dataclass(frozen=True, slots=True)
class Story:
    """How to reproduce a finding. It was seen if the history violates `model`."""

    play: Callable[[Trial], None]
    model: str
    installed: Callable[[], str]
    """Names the software under test with its version. Raises UserError if it is missing."""
    kafka_settings: Mapping[str, str] | None = None
    """Additional settings of the brokers, if the story needs a cluster of Apache Kafka."""
    with_proxies: bool = False


def installed_package(name: str, seen_with: str) -> str:
    """A package with its version. Raises UserError if it is not installed."""
    try:
        return f"{name} {metadata.version(name)}"
    except metadata.PackageNotFoundError:
        raise UserError(f"{name} is not installed: pip install {name}=={seen_with}") from None


def reproduce_story(story: Story, request: Request, report: Callable[[str], None]) -> Iterator[Round]:
    """Play the rounds, and yield their results."""
    version = request.version
    settings = story.kafka_settings
    kafka = nullcontext() if settings is None else KafkaCluster(version, settings, with_proxies=story.with_proxies)
    with tempfile.TemporaryDirectory() as parent, kafka as cluster:
        for number in range(1, request.rounds + 1):
            directory = Path(parent, f"t{number}")
            directory.mkdir()
            path = directory / "history.jsonl" if request.out is None else history_path(request, number)
            history = RecordedHistory(path)
            try:
                story.play(Trial(history, directory, request.case, report, cluster))
                result = history.check(story.model)
            except (NoVerdict, Refused, OSError) as error:
                yield Round(problem=f"{type(error).__name__}: {error}")
                continue
            finally:
                history.close(keep=True)
            yield Round(read_history(path), result, result.verdict == "violated", is_clean=result.verdict == "holds")
