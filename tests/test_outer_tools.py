"""The tables of the outer tools name what exists, and the core starts without any tool."""

import ast
import subprocess
import sys
from pathlib import Path

import pytest

import logproof
from logproof import outer_tools
from logproof.cli.catalogue import COMMANDS

TABLES = {name: table for name, table in vars(outer_tools).items() if name.isupper()}
PROGRAM = """
import sys
import logproof.api, logproof.simulator
from logproof.cli.main import make_parser

make_parser(*{commands})
print(*(name for name in sys.modules if name.startswith("logproof.systems")))
"""


@pytest.mark.parametrize("name", TABLES)
def test_each_entry_can_be_loaded(name):
    assert TABLES[name]
    assert all(map(outer_tools.load, TABLES[name].values()))


def test_the_core_imports_no_outer_tool():
    """import-linter does not see an entry that is loaded too early. `init` looks for the examples of the tools."""
    commands = sorted(COMMANDS.keys() - outer_tools.COMMANDS.keys() - {"init"})
    command = [sys.executable, "-c", PROGRAM.format(commands=commands)]
    assert subprocess.run(command, capture_output=True, text=True, check=True).stdout.split() == []  # noqa: S603


@pytest.mark.parametrize("entry", outer_tools.FIXTURE_CLASSES.values())
def test_the_class_of_a_fixture_has_a_public_module_whose_stub_names_it(entry):
    module, _, name = entry.partition(":")
    folder = Path(outer_tools.__file__).parent
    (stub,) = (path for path in folder.glob("testing/**/*.pyi") if f"{module} import {name} as" in path.read_text())
    public = ".".join(("logproof", *stub.relative_to(folder).with_suffix("").parts))
    assert outer_tools.load(f"{public}:{name}") is outer_tools.load(entry)


def test_the_stub_of_the_package_has_each_public_name_from_its_module():
    stub = ast.parse(Path(logproof.__file__).with_suffix(".pyi").read_text())
    modules = {one.name: node.module for node in stub.body if isinstance(node, ast.ImportFrom) for one in node.names}
    assert ast.literal_eval(stub.body[-1].value) == logproof.__all__
    assert modules.keys() == {*logproof.__all__, *outer_tools.NAMES, "__version__"}
    assert all(getattr(logproof, name) is outer_tools.load(f"{module}:{name}") for name, module in modules.items())
