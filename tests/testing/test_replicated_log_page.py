"""What docs/guides/your-code.md shows is in the example, and the example prints it."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from functools import partial
from pathlib import Path

import pytest

from logproof import RecordedHistory
from logproof.testing.call_values import LOGS, OBJECTS, invocation_of
from logproof.testing.crashing_disk import CrashingDisk

ROOT = Path(__file__).parents[2]
EXAMPLE = ROOT / "logproof" / "testing" / "replicated_log"
PAGE = (ROOT / "docs" / "guides/your-code.md").read_text(encoding="utf-8")


def lines_of(code: str) -> str:
    """The lines without their indentation, and without empty ones."""
    return "\n".join(line.strip() for line in code.splitlines() if line.strip())


def test_all_code_is_in_the_example() -> None:
    code = "\n".join(lines_of(path.read_text(encoding="utf-8")) for path in EXAMPLE.glob("*.py"))
    blocks = re.findall(r"```python\n(.*?)```", PAGE, re.DOTALL)
    assert (len(blocks), [block for block in blocks if lines_of(block) not in code]) == (7, [])


def test_the_table_has_all_calls() -> None:
    calls = re.findall(r"`(\w+)\(([^)]*)\)`", PAGE[PAGE.index("| object |") : PAGE.index("- A call ends with")])
    for function, arguments in calls:
        invocation_of(function, arguments.split(", ") if arguments else [])
    assert {function for function, _ in calls} == {*LOGS, *OBJECTS, "seek", "pause", "resume"} - {"txn"}


@pytest.fixture
def tests(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[list[Callable[[], None]]]:
    """The tests of the example, but for the state machine."""
    monkeypatch.syspath_prepend(EXAMPLE)
    import test_replicated_log as example  # noqa: PLC0415 - found by the line above

    history, disk = RecordedHistory(tmp_path / "history.jsonl"), CrashingDisk(tmp_path / "disk", tmp_path / "kept")
    disk.folder.mkdir()
    yield [
        example.test_the_design,
        partial(example.test_what_clients_see, history, tmp_path),
        example.test_short_programs,
        partial(example.test_crashes, disk),
    ]
    history.close(keep=False)


def test_the_messages_are_printed(tests: list[Callable[[], None]]) -> None:
    messages = []
    for test in tests:
        with pytest.raises(AssertionError) as failed:
            test()
        messages.append("\n".join([str(failed.value), *getattr(failed.value, "__notes__", ())]))
    blocks = re.findall(r"```text\n(.*?)\n```", PAGE, re.DOTALL)
    assert [[block in message for message in messages] for block in blocks] == [
        [number == other for other in range(4)] for number in range(4)
    ]


def test_the_mended_example_passes(tests: list[Callable[[], None]], monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("replicated_log.BATCH", 1)
    for test in tests:
        test()
