"""What the other parts of logproof may use of a component of the model. All else in its class can change freely.

They may import only what a module names in `__all__`, and anything from the modules of messages, events and theory.

Judges read `state()`: a frozen value whose class is declared beside the component. `tools/model_interface.py` makes
mypy refuse each access that is not declared, and a test watches runs for those that have no types.
"""

from collections.abc import Callable
from typing import Final

DECLARED: Final[dict[type, frozenset[str]]] = {}
OPERATIONS: Final[dict[type, tuple[str, ...]]] = {}
ENVELOPES: Final[set[type]] = set()


class MissingOperation(TypeError):
    """A component declares a method that it does not have."""


def interface[Class: type](
    *, parts: str = "", queries: str = "", operations: str = "", setup: str = "", for_tools: str = ""
) -> Callable[[Class], Class]:
    """Declare what a component offers besides `state()`. Each argument is a list of names with spaces between them.

    `parts` are its identity, its settings, its observer, and the components that it consists of.
    `queries` are methods that change nothing, for what depends on an argument or is too large for `state()`.
    `operations` are the methods with which the simulator and the fuzzers drive it. No judge calls them. Each is a
    goal of the runs, so some fuzzer must call it.
    `setup` has the methods that only prepare it for one special check. No judge calls them, and they are no goals.
    `for_tools` has the further members that only the outer tools in `systems/` use. The served cluster is built on the
    model, and answers requests from its present state.
    """
    del for_tools  # only mypy reads it

    def declare(component: Class) -> Class:
        for name in f"{queries} {operations} {setup}".split():
            if not hasattr(component, name):
                raise MissingOperation(
                    f"{component.__module__}.{component.__name__} has no method {name}, which its @interface declares; "
                    "keep the method, or rename it there and in the checkers too"
                )
        DECLARED[component] = frozenset(f"{parts} {queries} {operations} {setup}".split())
        OPERATIONS[component] = tuple(operations.split())
        return component

    return declare


def envelope[Class: type](message: Class) -> Class:
    """Declare a message that changes on its way, as when it gets its response. The checkers may use all of it."""
    ENVELOPES.add(message)
    return message
