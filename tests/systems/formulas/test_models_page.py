"""The commands of docs/guides/models.md print the stored tables. `pytest --rewrite-scenarios` writes them."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.command_line import logproof

PAGE = Path(__file__).parents[3] / "docs" / "guides/models.md"
OTHER_OUTPUTS = Path(__file__).with_name("expected_outputs.txt")
"""The tables of the commands that the page shows without their output."""
BLOCK = re.compile(r"```console\n\$ logproof (.*)\n((?:.*\n)*?)```")
SLOW = ("model cap", "model latency", "model partitions")
"""Commands that run simulations."""
COMMANDS = [
    pytest.param(command, path, id=command, marks=pytest.mark.deep if command.startswith(SLOW) else ())
    for path in (PAGE, OTHER_OUTPUTS)
    for command, _ in BLOCK.findall(path.read_text(encoding="utf-8"))
]


@pytest.mark.parametrize(("command", "path"), COMMANDS)
def test_the_page_shows_what_the_command_prints(
    command: str, path: Path, request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("COLUMNS", "120")
    code, lines = logproof(*command.split())
    assert 0 == code
    printed = "".join(f"{line}\n" for line in lines)
    text = path.read_text(encoding="utf-8")
    shown = dict(BLOCK.findall(text))[command]
    if request.config.getoption("--rewrite-scenarios"):
        path.write_text(
            text.replace(f"$ logproof {command}\n{shown}```", f"$ logproof {command}\n{printed}```"), "utf-8"
        )
    else:
        assert shown == printed
