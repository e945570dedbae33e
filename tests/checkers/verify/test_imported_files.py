"""A cached result depends on each module of the model that its engine imports, however the import is written."""

import pytest

from logproof.checkers.host.cache_key.imports import imported_files
from logproof.checkers.host.cache_key.source_tree import paths_by_name
from logproof.checkers.verify import catalogue


def files_for(statement):
    sources = {"checkers/proof.py": b"from logproof.model.clocks import tick", "model/clocks.py": statement.encode()}
    return imported_files(("checkers/",), sources | {"model/new/ticks.py": b"", "model/new/__init__.py": b""})


@pytest.mark.parametrize(
    "statement",
    [
        "from logproof.model.new.ticks import tick",
        "from logproof.model.new import (\n    other,\n    ticks as moved,\n)",
        "from logproof.model.new import (  # moved (for now)\n    ticks,\n)",
        "def tick():\n    import logproof.model.new.ticks",
        "from .new import ticks",
        "from model.new import ticks",
        "import_module(f'{PACKAGE}.ticks')",
    ],
)
def test_a_new_module_counts_once_it_is_imported(statement):
    assert files_for(statement) - files_for("") == {"model/new/ticks.py", "model/new/__init__.py"}


@pytest.mark.slow
def test_the_files_include_what_an_independent_reader_of_imports_finds():
    graph = pytest.importorskip("grimp", reason="it comes with the extra `dev`").build_graph("logproof", cache_dir=None)
    sources = {name: path.read_bytes() for name, path in paths_by_name().items() if name.endswith(".py")}

    def module_of(file):
        return "logproof." + file.removesuffix(".py").replace("/", ".").removesuffix(".__init__")

    for roots in {check.roots for check in catalogue.all_checks()} - {("model/",)}:
        found = set(map(module_of, imported_files(roots, sources)))
        starts = (module_of(file) for file in sources if file.startswith(roots))
        imported = set().union(*map(graph.find_upstream_modules, starts))
        assert {name for name in imported if name.startswith("logproof.model")} <= found
        assert "logproof.model.cluster.broker" not in found
