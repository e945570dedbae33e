"""The instances of an application in one trial. Each has ports of its own, which tell whose request it is."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Final

from logproof.systems.applications.application import Application
from logproof.systems.applications.process import Process
from logproof.systems.wire.apis.call import Call
from logproof.systems.wire.codec import Fields
from logproof.systems.wire.control import Control
from logproof.systems.wire.listeners import Listeners, Serve

OUTPUT: Final = "logproof-output.txt"
RESTART_SECONDS: Final = 0.1
"""The pause before the second restart of a process that ends by itself. It doubles up to a second."""


class Instance:
    """A process that is started again whenever it ends, as under a supervisor."""

    def __init__(
        self,
        number: int,
        application: Application,
        control: Control,
        directory: Path,
        intercept: Callable[[Instance, Call, Serve], Awaitable[Fields | None]],
    ) -> None:
        self.number, self.application, self.control, self.directory = number, application, control, directory
        self.listeners = Listeners(control.new_site(), lambda call, serve: intercept(self, call, serve))
        self.listeners.site.fetch_bytes_max = 1
        self.process: Process | None = None
        self.exits, self.start_at = 0, 0.0
        self.positions: dict[int, int] = {}
        """The offset from which its process has last fetched each partition of the input."""

    def tend(self, now: float) -> str | None:
        """Start a process, or notice that it has ended. Returns which of these has happened."""
        if self.process is None and now >= self.start_at:
            places = {"{bootstrap}": self.listeners.bootstrap_servers, "{directory}": str(self.directory)}
            command = [filled(argument, places) for argument in self.application.command]
            environment = {name: filled(value, places) for name, value in self.application.environment.items()}
            own = {"KAFKA_BOOTSTRAP_SERVERS": places["{bootstrap}"], "LOGPROOF_DIRECTORY": places["{directory}"]}
            own["LOGPROOF_INSTANCE"] = str(self.number)
            self.process = Process(command, own | environment, self.directory / OUTPUT)
            return "starts"
        if self.process is not None and (code := self.process.exit_code) is not None:
            self.kill()
            self.start_at = now + (self.exits and min(RESTART_SECONDS * 2 ** min(self.exits - 1, 4), 1.0))
            self.exits += 1
            return f"exits with {code}"
        return None

    def kill(self) -> None:
        """Kill its process. Its sessions and transactions end at once, which would take timeouts otherwise."""
        if self.process is not None:
            self.process.kill()
        self.process = None
        self.listeners.drop_connections()
        self.expel()
        site = self.listeners.site
        for transactional_id in sorted(site.transactional_ids):
            self.control.abort(transactional_id)
        site.members.clear()
        site.transactional_ids.clear()

    def expel(self) -> None:
        """Remove its consumers from their groups."""
        for group_id, member in sorted(self.listeners.site.members):
            self.control.expel(group_id, member)
        self.positions.clear()


def filled(text: str, places: dict[str, str]) -> str:
    """An argument with its placeholders replaced."""
    for place, value in places.items():
        text = text.replace(place, value)
    return text
