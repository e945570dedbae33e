"""A cached result depends on each module that its engine imports, however the import is written."""

import pytest

from logproof.checkers.host.cache_key.imports import imported_files
from logproof.checkers.host.cache_key.source_tree import paths_by_name
from logproof.checkers.verify import catalogue

PARTS = "logproof.model", "logproof.specs", "logproof.checkers"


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


def test_the_files_include_what_an_independent_reader_of_imports_finds():
    graph = pytest.importorskip("grimp", reason="it comes with the extra `dev`").build_graph("logproof", cache_dir=None)
    sources = {name: path.read_bytes() for name, path in paths_by_name().items() if name.endswith(".py")}

    def module_of(file):
        return "logproof." + file.removesuffix(".py").replace("/", ".").removesuffix(".__init__")

    for roots in {check.roots for check in catalogue.all_checks()}:
        found = set(map(module_of, imported_files(roots, sources)))
        starts = (module_of(file) for file in sources if file.startswith(roots))
        imported = set().union(*map(graph.find_upstream_modules, starts))
        assert {name for name in imported if name.startswith(PARTS)} <= found


def test_a_proof_does_not_depend_on_the_brokers_and_a_run_not_on_the_proofs():
    sources = {name: path.read_bytes() for name, path in paths_by_name().items() if name.endswith(".py")}
    roots = {check.name: check.roots for check in catalogue.all_checks()}
    of_proof = imported_files(roots["proof-sticky_any_group"], sources)
    assert "model/group/assignors/sticky.py" in of_proof
    assert not any(name.startswith(("model/cluster/", "model/client/", "checkers/simulator/")) for name in of_proof)
    assert "checkers/prove/proofs/replication_messages.py" not in imported_files(roots["scene-produce"], sources)
