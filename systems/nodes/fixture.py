"""What a test gets as the fixture `nodes`."""

from collections.abc import Awaitable, Callable, Sequence
from dataclasses import replace
from functools import partial

from logproof.checkers.environment.choices import Choices
from logproof.checkers.host.places import calling_line
from logproof.checkers.results.verdict import UserError
from logproof.checkers.simulator.actions import Action, At
from logproof.checkers.simulator.run import Role
from logproof.systems.nodes.aiming import start_plans
from logproof.systems.nodes.disks import Disks
from logproof.systems.nodes.exceptions import Exceptions
from logproof.systems.nodes.faults import USUAL_FAULTS, Faults, require_supported, usual_faults
from logproof.systems.nodes.process import Node
from logproof.systems.recorded_files.outside import Names, resolve_names


class Nodes:
    """Your asyncio programs as nodes of a simulated network. They reach each other by TCP, at ports of 127.0.0.1."""

    def __init__(self, faults: Faults, disks: Disks, choices: Choices, exceptions: Exceptions) -> None:
        """Each run of a test with `@pytest.mark.interleave` makes its own."""
        self._faults = faults
        self._disks = disks
        self._choices = choices
        self._exceptions = exceptions

    def start(
        self,
        name: str,
        main: Callable[[Node], Awaitable[object]],
        role: Role = Role.BROKERS,
        *,
        outside: Names = (),
        keeps: str | Sequence[str] = (),
    ) -> Node:
        """Start a node, which runs `await main(node)`, now and after each crash.

        All tasks, servers and connections that `main` creates belong to the node. An exception that nobody handles in
        one of them fails the test. Faults can name all nodes of a `role`.

        If the node changes a file outside its folder, a crash that loses data has no verdict. `outside` names such
        files or folders that have no state, such as those of a logger. Nor has a restart a verdict if a global has
        changed, or an object that is older than the process. `keeps` names those that may, such as a cache.
        """
        __tracebackhide__ = True
        nodes = self._faults.nodes
        if any(node.name == name for node in nodes):
            raise UserError(f"there is already a node {name!r}; give each node a name of its own")
        if not callable(main):
            getattr(main, "close", lambda: None)()  # a coroutine would warn that it was never awaited
            raise UserError(f"node {name!r}: give the async function itself, so that it can be called after a crash")
        kept = tuple(keeps) if isinstance(keeps, list | tuple | set) else (keeps,)
        if not all(isinstance(one, str) for one in kept):
            raise UserError(f'keeps={keeps!r}: must be the name of a variable or a class, such as "CACHE", or a list')
        node = Node(str(name), len(nodes), role, main, partial(self._disks.folder_of, len(nodes)))
        node._outside = resolve_names(outside)
        node._keeps = tuple(map(str, kept))
        nodes.append(node)
        self._faults.launch(node)
        return node

    def inject(self, *faults: Action, every_ms: int = 1000, must_strike: bool = True) -> None:
        """Let faults strike as their `when` says, until `heal`. They are those of `logproof.simulator`.

        Without any, the seed chooses kinds of faults, of which one strikes some node about every `every_ms`, and lasts
        up to three times as long. If the nodes log steps, half of the seeds aim faults at the contracts' situations.

        A test has no verdict if a fault strikes in none of its runs, unless `must_strike` is False.
        """
        __tracebackhide__ = True
        if type(every_ms) is not int or every_ms < 1:
            raise UserError(f"inject(every_ms={every_ms!r}): must be an integer from 1")
        if not faults and self._faults.runner is None and self._choices.in_turn((0, 1), "aims faults"):
            start_plans(self._faults, self._choices, every_ms)
        if not faults:
            name = USUAL_FAULTS if must_strike else None
            self._faults.note_attempt(name, has_struck=False)
            for fault in usual_faults(self._choices, every_ms):
                self._faults.arm(fault, self, name, is_usual=True)
        for number, fault in enumerate(faults, 1):
            require_supported(fault)
            name = f"fault {number} of {calling_line() or 'nodes.inject'}"
            self._faults.arm(fault, self, name if must_strike else None)

    def apply(self, fault: Action, *, must_strike: bool = True) -> bool:
        """Let a fault strike now, whatever its `when` says. Returns False if there is nothing for it to hit.

        A test has no verdict if this line of it never hits anything, unless `must_strike` is False.
        """
        __tracebackhide__ = True
        require_supported(fault)
        name = f"the fault of {calling_line() or 'nodes.apply'}" if must_strike else None
        return self._faults.striker(fault, name)(replace(fault, when=At(0)))

    def heal(self) -> None:
        """End all faults: crashed nodes start, paused ones go on, and the network is whole. No more faults strike."""
        self._faults.heal()

    def assert_no_exceptions(self) -> None:
        """Raise the first exception that nobody has handled in a task, a callback or a thread of a node.

        The end of each run does that too, but it excuses a broken connection that has ended only its own handler, or a
        task in `gather` or `wait`.
        """
        __tracebackhide__ = True
        if (error := self._exceptions.take_first_of_nodes()) is not None:
            raise error
