"""Whether the edits between two versions of logproof can change what a process has done.

A process runs the effects of the modules that it imports, and the bodies of the functions that it calls (`outline`
explains these parts). If none of them differs, and none uses a definition that differs, it does the same again. So an
edit *taints* the parts whose text differs. A tainted definition taints each part that mentions its name, in its own
file and through imports in others. The process is affected if it has imported a module with tainted effects, or has
called or read a function with a tainted body. For example, a new field of a request taints its class, and the functions
that name this class. A proof of an assignor calls none of them, although it imports that module.

Code can also get a definition without naming it. Then each definition counts:

    in a file that was read, or whose calls were not recorded    the file counts as a whole
    in a module that was imported by a computed name, for        all definitions of this module count
      the arguments of a task, or by code outside the tree
    through `sys.modules`, `eval`, a relative import and such    those of all imported modules count
    through `__subclasses__`                                     the classes of all imported modules count
    through a hook of its base class                             the class is an effect

Two further rules concern imports. A module with a tainted definition must still be importable, so this process tries
that. And to add or remove an import is no effect if the process had finished loading that module beforehand.

A worker has also loaded the modules of all other checks. Their effects don't count, or each edit of a spec would repeat
everything. But their patches count: an edit of one, or of a name that it takes from its own file, and a new file that
has one.

Left out: an effect of such a module that defines a name and also changes what other modules do, and what its patches
take from other files.
"""

import ast
import re
import sys
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cache, cached_property
from importlib import import_module
from itertools import accumulate
from typing import Final

from logproof.checkers.host.cache_key.code import PACKAGE
from logproof.checkers.host.cache_key.outline import (
    ANY_CLASS,
    ANY_NAME,
    MAY_REFLECT,
    Import,
    Outline,
    Part,
    dotted_name,
    outline_of,
    overlap,
)
from logproof.checkers.host.cache_key.syntax import mean_the_same

MODULE_NAME: Final = re.compile(rb"logproof(?:\.\w+)*")
REFLECT_HARMLESSLY: Final = "checkers/host/", "checkers/compiler/", "specs/language/"
"""These look at modules for the cache or for a user's code, or look up the names in a function that they read."""
PATH_LENGTH_MAX: Final = 4
"""Modules that import each other give a definition endless names. A shorter path stands for all that begin with it."""
BASES_DEPTH_MAX: Final = 20


@dataclass(frozen=True, slots=True)
class Use:
    """What a process has used of the files of the tree."""

    files: Collection[str]
    functions: Mapping[str, Collection[str]]
    """The used functions of the files that don't count as a whole."""
    exposed: tuple[str, ...]
    """The files and folders in which all definitions count."""
    import_ranks: Mapping[str, tuple[int, int]]
    """For each module that was loaded in advance, how many had begun to load before it, and how many had finished."""

    def has_loaded_before(self, file: str, importer: str) -> bool:
        """Whether a module was complete when another one began to load."""
        first = self.import_ranks.get(file)
        second = self.import_ranks.get(importer)
        return first is not None and second is not None and first[0] < second[0] and first[1] < second[1]


@dataclass(slots=True)
class Taint:
    """The tainted parts of a file."""

    bodies: set[str] = field(default_factory=set)
    definitions: set[str] = field(default_factory=set)
    has_effects: bool = False
    has_class: bool = False
    has_patches: bool = False


def module_of(file: str) -> str:
    return f"{PACKAGE}.{file.removesuffix('.py').removesuffix('/__init__').replace('/', '.')}"


def can_import(file: str) -> bool:
    try:
        import_module(module_of(file))
    except Exception, SystemExit:  # noqa: BLE001 - the check gets the same error, and reports it
        return False
    return True


class Sources:
    """Today's Python files. Each is parsed only on demand."""

    def __init__(self, by_file: Mapping[str, bytes]) -> None:
        self.by_file = by_file
        self.outline_of = cache(outline_of)
        self.can_import = cache(can_import)

    def outline(self, file: str) -> Outline | None:
        return self.outline_of(file, self.by_file[file]) if file in self.by_file else None

    @cached_property
    def files_by_module(self) -> dict[str, str]:
        """A package hides a module of the same name."""
        return {module_of(file): file for file in sorted(self.by_file, key=lambda file: file.endswith("/__init__.py"))}

    @cached_property
    def files_naming(self) -> Mapping[str, list[str]]:
        """For the full name of a module, the files whose text has it."""
        files = defaultdict[str, list[str]](list)
        for file, source in self.by_file.items():
            for name in set(MODULE_NAME.findall(source)):
                files[name.decode()].append(file)
        return dict(files)

    @cached_property
    def reflecting_files(self) -> list[str]:
        files = (file for file in self.by_file if not file.startswith(REFLECT_HARMLESSLY))
        return [file for file in files if MAY_REFLECT.search(self.by_file[file].replace(b"name_rules(globals())", b""))]

    def reflects(self, use: Use, marker: str) -> bool:
        """Whether a process has run code that can get `ANY_NAME`, or `ANY_CLASS`."""
        for file in filter(use.files.__contains__, self.reflecting_files):
            outline = self.outline(file)
            if outline is None:
                return True
            used = use.functions.get(file, outline.bodies)
            bodies = (body for name, body in outline.bodies.items() if name in used)
            if any(marker in part.mentions for part in (outline.effects, *outline.definitions.values(), *bodies)):
                return True
        return False

    def has_no_hooks(self, file: str, name: str, depth: int = 0) -> bool:
        """Whether a name is known to be a class whose creation, and that of its subclasses, runs no code of ours."""
        outline = self.outline(file)
        if outline is None or depth > BASES_DEPTH_MAX:
            return False
        if outline.is_only_class(name):
            bases = (
                dotted_name(base.value if isinstance(base, ast.Subscript) else base) for base in outline.bases[name]
            )
            return all(base and self.has_no_hooks(file, base, depth + 1) for base in bases)
        origin = outline.origin_of(name)
        module, _, inner_name = origin.rpartition(".")
        if module in self.files_by_module:
            return self.has_no_hooks(self.files_by_module[module], inner_name, depth + 1)
        return origin.partition(".")[0] in {*sys.stdlib_module_names, "msgspec"}


class Impact:
    """The edits since an earlier version."""

    def __init__(
        self, sources: Sources, changed: Collection[str], earlier_source: Callable[[str], bytes | None]
    ) -> None:
        """`changed` has the files whose versions differ. The earlier source of one that is new or unknown is None."""
        self._sources = sources
        self._earlier = {file: earlier_source(file) for file in changed}
        self._new_files = [file for file, source in self._earlier.items() if source is None]
        self._edit_of = cache(self._compare)
        self.files = {file for file in changed if not self._means_the_same(file)}
        """The files that are edited, new or gone, and those that a new one hides."""
        self.files |= {hidden for file in self.files for hidden in self._hidden_by(file)}

    def _means_the_same(self, file: str) -> bool:
        earlier = self._earlier[file]
        source = self._sources.by_file.get(file)
        return earlier is not None and source is not None and mean_the_same(earlier, source)

    def _hidden_by(self, file: str) -> Iterator[str]:
        """Python prefers a package, and also a native module, to a file of the same name."""
        if file.endswith(("/__init__.py", ".so")):
            hidden = file.removesuffix("/__init__.py").partition(".")[0] + ".py"
            if hidden in self._sources.by_file:
                yield hidden

    def has_edited_function(self, use: Use) -> bool:
        """Whether the text of a function differs that a process has used."""
        return any(not self._edit_of(file).bodies.isdisjoint(use.functions.get(file, ())) for file in self.files)

    def affects(self, use: Use) -> bool:
        """Whether a process might do something else today. The tests that need no analysis come first."""
        edited = [file for file in self.files if file in use.files]
        if any(file not in use.functions for file in edited):
            return True
        if any(self._is_hit(file, self._edit_of(file), use) or self._has_other_steps(file, use) for file in edited):
            return True
        loaded = (file for file in self.files if file in use.import_ranks or file in self._new_files)
        if any(self._edit_of(file).has_patches for file in loaded):
            return True
        taints = {file: taint for file, taint in self._taints.items() if file in use.files}
        if any(self._is_hit(file, taint, use) for file, taint in taints.items()):
            return True
        redefined = [file for file, taint in taints.items() if taint.definitions]
        has_class = any(taint.has_class for taint in taints.values())
        return (
            (bool(redefined) and self._sources.reflects(use, ANY_NAME))
            or (has_class and self._sources.reflects(use, ANY_CLASS))
            or not all(map(self._sources.can_import, {*redefined, *edited}))
        )

    def _is_hit(self, file: str, taint: Taint, use: Use) -> bool:
        if taint.has_effects or (taint.definitions and file.startswith(use.exposed)):
            return True
        if file not in use.functions:
            return bool(taint.bodies or taint.definitions)
        return not taint.bodies.isdisjoint(use.functions[file])

    def _outlines(self, file: str) -> tuple[Outline | None, Outline | None]:
        earlier = self._earlier.get(file)
        return None if earlier is None else self._sources.outline_of(file, earlier), self._sources.outline(file)

    def _compare(self, file: str) -> Taint:
        """The parts whose own text differs. The steps depend on the process, and are compared apart."""
        earlier, today = self._outlines(file)
        if earlier is None or today is None:
            return Taint(has_effects=True, has_patches=any(one and one.patches.text for one in (earlier, today)))
        definitions = differing(earlier.definitions, today.definitions)
        has_class = not definitions.isdisjoint({*earlier.bases, *today.bases})
        has_patches = earlier.patches.text != today.patches.text or any(map(today.patches.uses, definitions))
        return Taint(differing(earlier.bodies, today.bodies), definitions, has_class=has_class, has_patches=has_patches)

    def _has_other_steps(self, file: str, use: Use) -> bool:
        """Whether the effects differ, or the imports that have loaded something."""

        def matters(step: str | Import) -> bool:
            if isinstance(step, str):
                return True
            imported = self._sources.files_by_module.get(step.name)
            if imported is None:  # a name within a module, or else what the tree does not have
                return step.name.rpartition(".")[0] not in self._sources.files_by_module
            return not use.has_loaded_before(imported, file)

        earlier, today = (list(filter(matters, one.steps if one else ())) for one in self._outlines(file))
        return earlier != today

    @cached_property
    def _taints(self) -> Mapping[str, Taint]:
        spread = Spread(self._sources)
        for file in sorted(self.files):
            edit = self._edit_of(file)
            taint = spread.taints[file]
            taint.bodies |= edit.bodies
            taint.has_effects |= edit.has_effects
            taint.has_class |= edit.has_class
            for name in edit.definitions:
                spread.taint_definition(file, name)
        spread.finish()
        return spread.taints


def differing(earlier: Mapping[str, Part], today: Mapping[str, Part]) -> set[str]:
    same = {name for name in earlier.keys() & today.keys() if earlier[name].text == today[name].text}
    return {*earlier, *today} - same


class Spread:
    """Follows tainted definitions to all parts that use them.

    Today's files suffice for that: a part that has mentioned other names before is tainted by its own text.
    """

    def __init__(self, sources: Sources) -> None:
        self.taints = defaultdict[str, Taint](Taint)
        self._sources = sources
        self._seen = set[tuple[str, str]]()
        self._waiting = list[tuple[str, str]]()

    def taint_definition(self, file: str, path: str) -> None:
        """`path` is a name in a file. For an imported module, the name of what is tainted within it follows."""
        path = ".".join(path.split(".")[:PATH_LENGTH_MAX])
        if (file, path) not in self._seen:
            self._seen.add((file, path))
            self._waiting.append((file, path))

    def finish(self) -> None:
        while self._waiting:
            file, path = self._waiting.pop()
            self._taint_own_parts(file, path.partition(".")[0])
            # Who uses a definition imports its module. So with tainted effects, all its users are affected anyway.
            if not self.taints[file].has_effects:
                self._taint_users(f"{module_of(file)}.{path}")

    def _taint_own_parts(self, file: str, name: str) -> None:
        taint = self.taints[file]
        outline = self._sources.outline(file)
        taint.definitions.add(name)
        if outline is not None:
            taint.bodies.update(body for body in outline.bodies if overlap(body, name))
            if name in outline.bases:
                taint.has_class = True
                taint.has_effects |= not self._sources.has_no_hooks(file, name)

    def _taint_users(self, full_name: str) -> None:
        words = full_name.split(".")
        for length, module in enumerate(accumulate(words, "{}.{}".format), 1):
            rest = words[length:]
            if rest and module in self._sources.files_by_module:
                self._taint_mentions(self._sources.files_by_module[module], ".".join(rest))
            for file in self._sources.files_naming.get(module, ()):
                self._taint_imports(file, module, rest)

    def _taint_imports(self, file: str, module: str, rest: list[str]) -> None:
        """The text of a file has the name of a module. `rest` leads from that module to the tainted definition."""
        source = self._sources.by_file[file]
        may_import_module = re.search(rb"import[\s\\]+%b\b|%b[\s\\]+as\b" % ((module.encode(),) * 2), source)
        if rest and not may_import_module and not re.search(rb"\b%b\b" % rest[0].encode(), source):
            return
        outline = self._sources.outline(file)
        full_name = ".".join((module, *rest))
        if outline is None:
            return
        for alias, origin in outline.aliases:
            if overlap(origin, full_name):
                self.taint_definition(file, alias + full_name[len(origin) :])

    def _taint_mentions(self, file: str, path: str) -> None:
        outline = self._sources.outline(file)
        if outline is None:
            return
        if outline.effects.uses(path):
            self.taints[file].has_effects = True
        if bodies := [name for name, body in outline.bodies.items() if body.uses(path)]:
            self.taints[file].bodies.update(bodies)
        for name, definition in outline.definitions.items():
            if definition.uses(path):
                self.taint_definition(file, name)
