"""Finds the modules of earlier releases. Each hands out the very objects of today's modules.

Release 0.1 had the top-level packages `checkers`, `model`, `reports`, `specs` and `systems`. They can still be
imported, unless the user has a package of that name. Release 0.2 had the command line, the API and the pytest plugin in
`logproof.reports`. These names import today's modules themselves.
"""

from __future__ import annotations

import sys
from collections.abc import Sequence
from importlib import import_module
from importlib.machinery import ModuleSpec, SourceFileLoader
from importlib.util import find_spec
from operator import attrgetter
from pathlib import Path
from types import CodeType, ModuleType
from typing import Any, Final

from logproof.old_names.amendments import AMENDMENTS, BAG_OPERATORS, declare_bag_operators
from logproof.old_names.moved_modules import DISSOLVED, MOVED
from logproof.old_names.tables import MEMBERS, MODULES, NAMES, PACKAGES, pairs

_MISSING: Final = object()


class OldModule(ModuleType):
    """A module of an earlier release. It has no contents of its own."""

    def __getattr__(self, name: str) -> object:
        """What has this name now. Raises AttributeError."""
        from logproof.specs.language.renamed_properties import PROPERTIES  # noqa: PLC0415 - `import logproof` takes no time

        modules = [import_module(place) for place in places_of(self.__name__)]
        add_old_members()
        renamed = {**PROPERTIES, **pairs(NAMES.get(self.__name__, ""))}
        if self.__name__ == "specs.language" and name in BAG_OPERATORS:
            declare_bag_operators()
            return BAG_OPERATORS[name]
        if name == "__all__":
            names = {name for module in modules for name in getattr(module, "__all__", vars(module)) if name[0] != "_"}
            return sorted(names | {old for old, new in renamed.items() if new in names})
        if not name.startswith("__"):
            for module in modules:
                # Some specs still have a property under the name that others have given up.
                fallback = vars(module).get(name, _MISSING) if name in PROPERTIES else _MISSING
                value = getattr(module, renamed.get(name, name), fallback)
                is_own_module = isinstance(value, ModuleType) and value.__name__.startswith("logproof.")
                if value is not _MISSING and not is_own_module:
                    return value
        raise AttributeError(f"module {self.__name__!r} has no attribute {name!r}; see {modules[0].__name__}")


def places_of(name: str) -> list[str]:
    """The modules that have the contents of an old one."""
    if name in MODULES:
        return [f"logproof.{name.partition('.')[0]}.{place}" for place in MODULES[name].split()]
    return [moved_to(f"logproof.{name}") or f"logproof.{name}"]


def moved_to(name: str) -> str | None:
    """Today's name of a module of `logproof` that has moved."""
    if not name.startswith("logproof."):  # this is called for every import of a program
        return None
    for old, new in MOVED.items():
        if f"{name}.".startswith(f"logproof.{old}."):
            return name.replace(old, new, 1)
    return None


class MovedModule:
    """Loads a module that has moved: the old name gets the module of today."""

    def __init__(self, today: ModuleSpec) -> None:
        self.today = today

    def create_module(self, _spec: ModuleSpec) -> None:
        """Any module will do, since it is replaced."""

    def exec_module(self, module: ModuleType) -> None:
        """Put today's module in the place of the old one."""
        sys.modules[module.__name__] = import_module(self.today.name)

    def get_code(self, _name: str) -> CodeType | None:
        """What `python -m` runs."""
        return SourceFileLoader(self.today.name, str(self.today.origin)).get_code(self.today.name)


def find_moved_module(name: str) -> ModuleSpec | None:
    """What loads a module of `logproof` that has moved. A dissolved package is an empty one."""
    if name in DISSOLVED:
        return ModuleSpec(name, None, is_package=True)
    new_name = moved_to(name)
    today = find_todays_module(new_name) if new_name else None
    if today is None:
        return None
    is_package = today.submodule_search_locations is not None
    return ModuleSpec(name, MovedModule(today), origin=today.origin, is_package=is_package)  # type: ignore[arg-type]


class AmendedModule:
    """Loads a module of today with its usual loader, and then adds what earlier releases had in it."""

    def __init__(self, loader: Any) -> None:
        self.loader = loader
        self.create_module = loader.create_module

    def exec_module(self, module: Any) -> None:
        module.__loader__ = self.loader
        module.__spec__.loader = self.loader
        self.loader.exec_module(module)
        AMENDMENTS[module.__name__](module)


class Finder:
    """Finds and loads old modules. It comes first, because the folders of a checkout have the same names."""

    @classmethod
    def find_spec(
        cls, name: str, path: Sequence[str] | None = None, target: ModuleType | None = None
    ) -> ModuleSpec | None:
        """An old module, unless it is the user's."""
        if (moved := find_moved_module(name)) is not None:
            return moved
        package = name.partition(".")[0]
        if package not in PACKAGES and name not in AMENDMENTS:
            return None
        top = sys.modules.get(package)
        is_users = package in PACKAGES and not isinstance(top, OldModule) and getattr(top, "__file__", None)
        if name != package and is_users:
            return None
        finders = (finder for finder in sys.meta_path if getattr(finder, "__name__", "") not in (cls.__name__, STARTER))
        module_spec = next(filter(None, (finder.find_spec(name, path, target) for finder in finders)), None)
        if module_spec is not None and name in AMENDMENTS:
            module_spec.loader = AmendedModule(module_spec.loader)  # type: ignore[assignment]
            return module_spec
        if (module_spec is not None and is_of_the_user(module_spec)) or not exists(places_of(name)[0]):
            return None
        spec = ModuleSpec(name, cls)  # type: ignore[arg-type]
        entries = sys.path if name == package else []
        folders = (Path(entry, name) for entry in entries)  # a checkout may hide them
        spec.submodule_search_locations = [
            str(folder) for folder in folders if folder.is_dir() and not any(folder.glob("__init__.py"))
        ]
        return spec

    @staticmethod
    def create_module(spec: ModuleSpec) -> ModuleType:
        """The module that stands for an old one."""
        return OldModule(spec.name)

    @staticmethod
    def exec_module(module: ModuleType) -> None:
        """There is nothing to run."""

    @staticmethod
    def invalidate_caches() -> None:
        """Let the old modules be looked for again, because the path may now have the user's packages."""
        for name in [name for name, module in sys.modules.items() if isinstance(module, OldModule)]:
            del sys.modules[name]


STARTER: Final = "LogproofOldNames"
"""The finder in `logproof_old_names.pth`, which only hands over to `Finder`."""


def is_of_the_user(module_spec: ModuleSpec) -> bool:
    """Whether a module is anything but a folder of a checkout of logproof.

    A folder without `__init__.py` is the user's. Old modules that it lacks are found below it, as they always were.
    """
    if module_spec.origin is None or not module_spec.submodule_search_locations:
        return True
    return not Path(module_spec.origin).parents[1].joinpath("logproof", "old_names").exists()


def find_todays_module(name: str) -> ModuleSpec | None:
    """Like `find_spec`, but None also if a package on the way is missing."""
    try:
        return find_spec(name)
    except ModuleNotFoundError:
        return None


def exists(module: str) -> bool:
    return find_todays_module(module) is not None


def install() -> None:
    """Put the finder before all others, also if pytest has put its own there since."""
    sys.meta_path[:] = [Finder, *(finder for finder in sys.meta_path if finder is not Finder)]


def add_old_members() -> None:
    """Give the classes that are loaded so far their old members, and `Ablation` its old defaults."""
    if (constants := sys.modules.get("logproof.specs.language.constants")) and hasattr(constants, "Ablation"):
        constants.Ablation.__init__.__defaults__ = (), ("", 0)  # for `expects` and `place`
    for place, text in MEMBERS.items():
        module, _, name = place.partition(":")
        owner = getattr(sys.modules.get(f"logproof.{module}"), name, None)
        if owner is None:
            continue
        for old, new in pairs(text).items():
            if old not in vars(owner):
                setattr(owner, old, OldMember(new))


class OldMember:
    """Another name for a member of a class. Objects and subclasses can still have their own of that name."""

    def __init__(self, new: str) -> None:
        self.new = new

    def __get__(self, instance: object, owner: type) -> object:
        return getattr(owner, self.new, self) if instance is None else attrgetter(self.new)(instance)
