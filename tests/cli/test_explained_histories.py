"""What `logproof check` prints of a history that is not linearizable: as few lines as it has contradictions."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest

from logproof.checkers.verify.histories import FOLDER as RECORDED
from logproof.cli.main import main
from tests.checkers.history.histories import before_account, events
from tests.command_line import logproof

Spoken = tuple[Any, ...]
HOWEVER = "however the earlier operations are ordered"


def call(process: int, f: str, value: Any = None, response: Any = None) -> list[Spoken]:
    """An operation that completes before anything else happens."""
    return [(process, "invoke", f, value), (process, "ok", f, value if response is None else response)]


def print_explanation(path: Path, capsys: pytest.CaptureFixture[str], *spoken: Spoken) -> list[str]:
    """The lines after those that have the file's name and the verdict."""
    path.write_text("".join(f"{json.dumps(event)}\n" for event in events(*spoken)), encoding="utf-8")
    assert main(["check", str(path)]) == 1
    return before_account(capsys.readouterr().out.splitlines())[2:]


def test_a_mutex_held_twice_after_many_turns_takes_two_operations(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    turns = [event for turn in range(100) for f in ("acquire", "release") for event in call(turn % 2, f)]
    assert print_explanation(tmp_path / "mutex.jsonl", capsys, *turns, *call(0, "acquire"), *call(1, "acquire")) == [
        "",
        "Not linearizable as mutex: the first 403 events are linearizable.",
        "No order explains these 2 operations together; without any one of them there is an order:",
        "index  400           401 402           403",
        "0      |== acquire ==|",
        "1                        |== acquire ==|",
        "",
        "===: these contradict each other",
        "",
        f"index 402, process 1: acquire: {HOWEVER}, process 0 holds the mutex when it runs",
    ]


def test_a_stale_read_is_shown_with_the_last_write_of_what_it_found(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    writes = [event for turn in range(200) for event in call(0, "write", turn % 2)]
    assert print_explanation(tmp_path / "register.jsonl", capsys, *writes, *call(1, "read", None, 0)) == [
        "",
        "Not linearizable as register: the first 401 events are linearizable.",
        "No order explains these 2 operations together; without any one of them there is an order:",
        "index  396           397 398           399 400             401",
        "0      |-- write 0 --|   |== write 1 ==|",
        "1                                          |== read -> 0 ==|",
        "",
        "===: these contradict each other; ---: these wrote the values that were read",
        "",
        f"index 400, process 1: read -> 0: {HOWEVER}, the register holds 1 when it runs",
    ]


def test_of_a_large_core_the_last_operations_are_drawn(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    writes = [(client, "invoke", "write", client % 2) for client in range(30)]
    reads = [event for turn in range(31) for event in call(30, "read", None, turn % 2)]
    lines = print_explanation(tmp_path / "register.jsonl", capsys, *writes, *reads)
    assert [line for line in lines if line.startswith("Not shown without --verbose: ")]
    assert len(lines) < 60


@pytest.mark.parametrize(
    ("model", "spoken"),
    [
        ("unordered-queue", [*call(0, "enqueue", 5), *call(0, "enqueue", 6), *call(1, "dequeue", None, 6)]),
        ("at-least-once-queue", [*call(0, "enqueue", 5), *call(1, "dequeue", None, 5), *call(1, "dequeue", None, 5)]),
        ("unowned-mutex", [*call(0, "acquire"), *call(1, "release")]),
    ],
)
def test_a_weaker_model_as_which_a_history_holds_is_named(
    model: str, spoken: list[Spoken], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "history.jsonl"
    assert f"It holds as {model}: use --model {model}." == print_explanation(path, capsys, *spoken)[0]
    assert main(["check", str(path), "--model", model]) == 0


def test_no_weaker_model_is_named_if_a_value_came_from_nowhere(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    lines = print_explanation(tmp_path / "history.jsonl", capsys, *call(0, "enqueue", 5), *call(1, "dequeue", None, 6))
    assert [] == [line for line in lines if line.startswith("It holds as")]


@pytest.mark.parametrize(
    ("name", "sentence"),
    [
        ("forgotten_owner", "process first owns t1-2 when it runs"),
        ("abandoned_partition", "it did not get 10, which was waiting unread in t1-2"),
    ],
)
def test_an_object_is_called_as_the_history_calls_it(name: str, sentence: str) -> None:
    lines = logproof("check", RECORDED / "findings" / f"{name}.jsonl.zst")[1]
    assert sentence in " ".join(" ".join(lines).split())
