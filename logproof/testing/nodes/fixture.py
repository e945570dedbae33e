"""What a test gets as the fixture `nodes`."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from functools import partial

from logproof.checkers.environment.choices import Choices
from logproof.checkers.results.verdict import UserError
from logproof.checkers.simulator.actions import Action
from logproof.checkers.simulator.run import Role
from logproof.systems.nodes.aiming import start_plans
from logproof.systems.nodes.disks import Disks
from logproof.systems.nodes.faults import Faults, require_supported, usual_faults
from logproof.systems.nodes.process import Node


class Nodes:
    """Your asyncio programs as nodes of a simulated network. They reach each other by TCP, at ports of 127.0.0.1."""

    def __init__(self, faults: Faults, disks: Disks, choices: Choices) -> None:
        """Each run of a test with `@pytest.mark.interleave` makes its own."""
        self._faults = faults
        self._disks = disks
        self._choices = choices

    def start(self, name: str, main: Callable[[Node], Awaitable[object]], role: Role = Role.BROKERS) -> Node:
        """Start a node, which runs `await main(node)`, now and after each crash.

        All tasks, servers and connections that `main` creates belong to the node. An exception that ends `main` fails
        the test. Faults can name all nodes of a `role`.
        """
        __tracebackhide__ = True
        nodes = self._faults.nodes
        if any(node.name == name for node in nodes):
            raise UserError(f"there is already a node {name!r}; give each node a name of its own")
        if not callable(main):
            getattr(main, "close", lambda: None)()  # a coroutine would warn that it was never awaited
            raise UserError(f"node {name!r}: give the async function itself, so that it can be called after a crash")
        node = Node(str(name), len(nodes), role, main, partial(self._disks.folder_of, len(nodes)))
        nodes.append(node)
        self._faults.launch(node)
        return node

    def inject(self, *faults: Action, every_ms: int = 1000) -> None:
        """Let faults strike as their `when` says, until `heal`. They are those of `logproof.simulator`.

        Without any, the seed chooses kinds of faults, of which one strikes some node about every `every_ms`, and lasts
        up to three times as long. If the nodes log steps, half of the seeds aim faults at the contracts' situations.
        """
        __tracebackhide__ = True
        if type(every_ms) is not int or every_ms < 1:
            raise UserError(f"inject(every_ms={every_ms!r}): must be an integer from 1")
        if not faults and self._faults.runner is None and self._choices.in_turn((0, 1), "aims faults"):
            start_plans(self._faults, self._choices, every_ms)
        for fault in faults or usual_faults(self._choices, every_ms):
            require_supported(fault)
            self._faults.arm(fault, self, is_usual=not faults)

    def apply(self, fault: Action) -> bool:
        """Let a fault strike now, whatever its `when` says. Returns False if there is nothing for it to hit."""
        __tracebackhide__ = True
        require_supported(fault)
        return self._faults.apply(fault)

    def heal(self) -> None:
        """End all faults: crashed nodes start, paused ones go on, and the network is whole. No more faults strike."""
        self._faults.heal()

    def assert_no_exceptions(self) -> None:
        """Raise the first exception that nobody has handled in a task, a callback or a thread of a node.

        Without this call, such exceptions are only printed, as a real process would log them and go on.
        """
        __tracebackhide__ = True
        for raised in self._faults.exceptions.unhandled():
            raise raised.error
