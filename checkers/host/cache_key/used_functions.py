"""The functions of logproof that a process has used. An edit of any other body can't change it.

The process of which workers are copies imports all code through `USED.watch`. What runs there counts for
each worker. After that, each worker adds what it calls. Nothing is ever taken from the record, so it also has the
functions whose results come from a cache in memory.

The engines read specs as text and as bytecode, and specs are composed of each other. So a spec's file counts as a
whole once a check has used any function in it, and so do the files that it imports.

A file that is not watched counts as a whole: one that was imported earlier or later, or under another profiler.
"""

import sys
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from cProfile import Profile
from inspect import CO_OPTIMIZED
from types import CodeType
from typing import Any, Final

from logproof.checkers.host.cache_key import prose
from logproof.checkers.host.cache_key.code import PACKAGE
from logproof.checkers.host.cache_key.first_calls import FirstCalls
from logproof.checkers.host.cache_key.used_modules import RECORD, file_name, importer_of, is_in_tree

MODEL: Final = f"{PACKAGE}.model."
SPECS: Final = f"{PACKAGE}.specs."
LANGUAGE: Final = f"{SPECS}language"
CATALOGUE: Final = f"{SPECS}catalogue"
HARMLESS_READERS: Final = __name__, FirstCalls.__module__, "dataclasses"
"""What these read of a function can't reach a check. A dataclass with slots looks at each method."""


def is_model_or_spec(module: str) -> bool:
    return module.startswith((MODEL, SPECS)) and not module.startswith((LANGUAGE, CATALOGUE))


def is_spec(module: str) -> bool:
    return module.startswith(SPECS) and is_model_or_spec(module)


def function_name(code: CodeType) -> str:
    """A name such as `Segment.flush`. An inner function counts as the one around it."""
    return code.co_qualname.partition(".<locals>")[0]


@contextmanager
def record_codes() -> Iterator[list[CodeType]]:
    """After the block, the list has the code of all functions that it has called. Under a profiler it stays empty."""
    codes = list[CodeType]()
    profile = Profile(subcalls=False, builtins=False)
    try:
        is_free = sys.getprofile() is None
        if is_free:
            profile.enable()
    except ValueError:  # another profiler is active
        is_free = False
    try:
        yield codes
    finally:
        if is_free:
            profile.disable()
    codes += (entry.code for entry in profile.getstats() if isinstance(entry.code, CodeType))


class UsedFunctions:
    """What this process has used of the watched modules."""

    def __init__(self) -> None:
        self._is_importing = False
        self._modules: dict[str, str] = {}
        """The watched modules, by the paths that their code has."""
        self._functions = defaultdict[str, set[str]](set)
        """By the path of their file."""
        self._paths_after_imports = set[str]()
        self._begun: dict[str, int] = {}
        """The paths of the modules that were imported under the watch, in the order in which they began."""
        self._has_read_prose = True
        self.import_ranks: dict[str, tuple[int, int]] = {}
        """For the file of each module, how many had begun to load before it, and how many had finished."""

    def watch(self, import_first: Callable[[], object], import_others: Callable[[], object]) -> None:
        """Do all imports, and watch the modules that they load. After an error, nothing is watched.

        The first imports run under a profiler, which sees all their calls. If it can't, their modules are not watched.
        """
        sys.addaudithook(self._audit_imports)
        self._is_importing = True
        try:
            with record_codes() as codes:
                self._watch_prose()
                import_first()
            unseen = self._begun.keys() - {code.co_filename for code in codes if code.co_name == "<module>"}
            first_calls = FirstCalls(self._note, self._note_read)
            first_calls.watch(self._begun)
            for code in codes:
                self._note(code)
            import_others()
            paths = {name: getattr(module, "__file__", "") for name, module in tuple(sys.modules.items())}
            paths = {name: path for name, path in paths.items() if is_in_tree(name)}  # in the order of finishing
            modules = {path: name for name, path in paths.items() if path in self._begun and path not in unseen}
            first_calls.watch(modules)  # the functions that the imports have used, and those that they have made
        finally:
            self._is_importing = False
        self._modules = modules
        ranked = enumerate(paths.items())
        self.import_ranks = {file_name(name): (self._begun.get(path, -1), rank) for rank, (name, path) in ranked}

    def _watch_prose(self) -> None:
        def note_read() -> None:
            self._has_read_prose = True

        self._has_read_prose = False
        prose.watch(note_read)

    def _audit_imports(self, event: str, arguments: tuple[Any, ...]) -> None:
        """Code that is read during the imports may reach any check, unless the language builds a spec from it."""
        if self._is_importing and event == "exec" and getattr(arguments[0], "co_name", "") == "<module>":
            self._begun.setdefault(arguments[0].co_filename, len(self._begun))
        if self._is_importing and event == "object.__getattr__" and arguments[1] == "__code__":
            module = str(arguments[0].__module__)
            is_building_a_spec = is_spec(module) and importer_of(sys._getframe(1)).startswith(LANGUAGE)
            if sys._getframe(1).f_globals.get("__name__") not in HARMLESS_READERS and not is_building_a_spec:
                self._note(arguments[0].__code__)

    def _note_read(self, code: CodeType) -> None:
        if not self._is_importing:
            self._note(code)

    def _note(self, code: CodeType) -> None:
        """The bodies of modules and classes are no functions, nor are annotations. They belong to other parts."""
        if code.co_flags & CO_OPTIMIZED and code.co_name != "__annotate__":
            self._functions[code.co_filename].add(function_name(code))
        if not self._is_importing:
            self._paths_after_imports.add(code.co_filename)

    def called_modules(self) -> set[str]:
        """The watched modules of which a function was used after the imports."""
        return {name for path, name in self._modules.items() if path in self._paths_after_imports}

    def by_file(self) -> dict[str, tuple[str, ...]]:
        """The used functions of each file that does not count as a whole."""
        called_specs = filter(is_spec, self.called_modules())
        used_specs = set(filter(is_spec, RECORD.modules_used_by(called_specs)))
        partly_used = ((path, name) for path, name in self._modules.items() if name not in used_specs)
        used = {file_name(name): tuple(sorted(self._functions.get(path, ()))) for path, name in partly_used}
        if self._has_read_prose and prose.FILE in used:
            used[prose.FILE] += (prose.PART,)
        return used


USED: Final = UsedFunctions()
