"""Several observers of a group as one."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from logproof.model.cluster.observer import GroupObserver


class ObserverList(GroupObserver):
    """Several observers, each of which is told only what it wants to know."""

    def __init__(self, *observers: GroupObserver) -> None:
        """They are told in this order."""
        self._lists = list[list[Callable[..., None]]]()
        for name in dir(GroupObserver):
            if not name.startswith("_"):
                usual = getattr(GroupObserver, name)
                self._lists.append([getattr(o, name) for o in observers if getattr(type(o), name) is not usual])
                if self._lists[-1]:
                    setattr(self, name, partial(tell, self._lists[-1]))

    def dismiss(self, observer: GroupObserver) -> None:
        """Tell an observer nothing more, not even what the ones before it are being told."""
        for listeners in self._lists:
            listeners[:] = [ignore if getattr(it, "__self__", None) is observer else it for it in listeners]


def ignore(*_news: Any) -> None:
    """Do nothing."""


def tell(listeners: list[Callable[..., None]], *news: Any) -> None:
    """Tell all listeners the same."""
    for listener in listeners:
        listener(*news)
