"""Which functions of the model have changed. That orders the checks and adds seeds, but never lets one be skipped.

The functions are compared with those of a git revision if one is named. Otherwise they are compared with those of the
last whole `verify` that has passed, or else with the last commit.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final

from logproof.checkers.host.cache_key.source_tree import Copies, load_copies, store_copies
from logproof.checkers.host.cache_key.syntax import REST_OF_MODULE, parts_of
from logproof.checkers.verify.results.git_revisions import model_at, model_at_last_commit

PASSED_MODEL: Final = "passed-model.zst"


class ModelChanges:
    """The changes of the model, from the files in a folder of the cache and the sources as they are now."""

    def __init__(self, folder: Path, sources: Copies, revision: str | None = None) -> None:
        """Raises UserError if git does not know the revision."""
        self.folder = folder
        self.model = {name: copy for name, copy in sources.items() if name.startswith("model/")}
        self.functions = set[str]()
        """Names such as `model/log/segment.py:Segment.flush`."""
        self.files = set[str]()
        """The files in which something outside of functions has changed, such as a constant."""
        passed = {name: copy.source for name, copy in load_copies(folder / PASSED_MODEL).items()}
        self.earlier = (passed or model_at_last_commit()) if revision is None else model_at(revision)
        """The sources to compare with; none if there are no earlier ones."""
        for file, earlier in self.earlier.items():
            if file in self.model and self.model[file].source != earlier:
                self.compare(file, parts_of(earlier), parts_of(self.model[file].source))

    def compare(self, file: str, earlier: Mapping[str, str], current: Mapping[str, str]) -> None:
        changed = {name for name, text in current.items() if earlier.get(name) != text}
        if REST_OF_MODULE in changed:
            self.files.add(file)
        self.functions.update(f"{file}:{name}" for name in changed - {REST_OF_MODULE})

    @property
    def edited_files(self) -> set[str]:
        return self.files | {function.partition(":")[0] for function in self.functions}

    def is_reached_by(self, used: Mapping[str, Sequence[str]]) -> bool:
        """Whether some functions, by their files, include a changed one, or one beside a changed constant."""
        if self.functions:
            names = (function.partition(":") for function in self.functions)
            return any(name in used.get(file, ()) for file, _, name in names)
        return any(used.get(file) for file in self.files)

    def remember_pass(self) -> None:
        """A model that has passed all checks is the one to compare with."""
        store_copies(self.folder / PASSED_MODEL, self.model)
