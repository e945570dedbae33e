"""The tables of the outer tools name what exists, and the core starts without any tool."""

import subprocess
import sys
from pathlib import Path

import pytest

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
