"""Notices a model that changes what all of its objects share. One order of calls would then affect the next one."""

from typing import Final
from weakref import WeakKeyDictionary

from logproof.checkers.history.linearizability.plain_class.model import ClassModel
from logproof.checkers.host.memory.changes import Memory
from logproof.checkers.results.verdict import UserError

CHANGED: Final = WeakKeyDictionary[type, str]()
"""What a class has changed. In a later check, the same calls may change nothing more."""


class SharedState:
    """The data of a class, and the globals and default arguments that its code can reach, as they are now."""

    def __init__(self, model: ClassModel) -> None:
        self._model = model
        self._memory = Memory(model.kind, keeps=())

    def require_unchanged(self) -> None:
        """Raise UserError if the class has changed any of it, in this check or an earlier one."""
        if names := self._memory.compare():
            CHANGED.setdefault(self._model.kind, min(names))
        if changed := CHANGED.get(self._model.kind):
            advice = "keep all of its state in attributes that __init__ sets"
            raise UserError(f"the model {self._model.place} changes {changed}, which all its objects share; {advice}")
