"""Several observers of a group as one."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Any

from logproof.model.cluster.observer import GroupObserver


class ObserverList(GroupObserver):
    """Several observers, each of which is told only what it wants to know."""

    def __init__(self, *observers: GroupObserver) -> None:
        """The observers are notified in the given order."""
        self.listeners = {name: list[Callable[..., None]]() for name in dir(GroupObserver) if not name.startswith("_")}
        for name, listeners in self.listeners.items():
            setattr(self, name, partial(notify, listeners))
        self.notify(*observers)

    def notify(self, *observers: GroupObserver) -> None:
        """Tell these from now on, and no others. The first one may call this while it is being told."""
        for name, listeners in self.listeners.items():
            usual = getattr(GroupObserver, name)
            listeners[:] = [
                getattr(observer, name) for observer in observers if getattr(type(observer), name) is not usual
            ]


def notify(listeners: list[Callable[..., None]], *news: Any) -> None:
    """Tell all listeners the same."""
    for listener in listeners:
        listener(*news)
