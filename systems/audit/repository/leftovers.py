"""Decides, after all readers have run, whether what they have left makes the verdict unknown.

That is so if an input is incomplete, or if it mentions a resource or a setting of Kafka that no reader has consumed.
"""

from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from pathlib import Path

from logproof.checkers.host.files.properties import Properties
from logproof.checkers.results.scope import NotExamined
from logproof.systems.audit.repository import mentions
from logproof.systems.audit.repository.declarations import UnreadDeployment, unread_place
from logproof.systems.audit.repository.kubernetes import place_of
from logproof.systems.audit.repository.rendering import chart_of, helm_advice


@dataclass(slots=True)
class Leftovers:
    """What the readers of YAML and of Terraform's JSON have not consumed."""

    documents: list[tuple[Path, Properties]] = field(default_factory=list)
    gaps: dict[str, str] = field(default_factory=dict)
    """Each place at which an input is incomplete, with the reason."""

    def omissions(self, understood: Collection[str]) -> Iterator[NotExamined]:
        """`understood` has the places of the documents that a reader of several files has consumed after all."""
        for place, reason in self.gaps.items():
            yield UnreadDeployment(place, f"the input is incomplete: {reason}")
        for path, document in self.documents:
            if place_of(document) not in understood:
                yield from unread_in(document, path)


def unread_in(document: Properties, path: Path) -> Iterator[NotExamined]:
    """What may decide the verdict among settings that no reader has understood."""
    if deployment := next(mentions.unread_deployment(document), None):
        is_chart = any(mentions.CHART_KEY.fullmatch(key) for key in document)
        if is_chart:
            yield UnreadDeployment(deployment.place, f"it deploys a chart that is not read; {helm_advice(path)}")
        else:
            yield UnreadDeployment(deployment.place, unread_place(deployment.place, path).reason)
    elif setting := mentions.unread_setting(document):
        if chart_of(path) is not None:
            yield NotExamined(setting.place, f"it may configure a producer or a topic; {helm_advice(path)}")
        else:
            yield unread_place(setting.place, path)
