"""JSON from strangers: limits, repeated keys, what Python takes and JSON doesn't, and places in messages."""

from __future__ import annotations

from pathlib import Path
from typing import Literal

import msgspec
import pytest

from logproof.checkers.host.files import json_input as strict_json
from logproof.checkers.host.files.json_input import Integer, JsonFile, Text, parse_json, read_json
from logproof.checkers.results.verdict import UserError


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (b"", "f, line 1, column 1: is not JSON: Expecting value"),
        (b'{"a": 1,\n "b" 2}', "f, line 2, column 6: is not JSON: Expecting ':' delimiter"),
        (b"[1] [2]", "f, line 1, column 5: is not JSON: Extra data"),
        (b'"\xff"', "f: byte 1 is not UTF-8; save the file as UTF-8"),
        (b"[" * 200_000, "f: is nested too deeply"),
        (b'{"a": ' * 200_000, "f: is nested too deeply"),
        (b'{"a": 1, "b": {}, "a": 1}', 'f: is not JSON that can be read: the key "a" is there twice in one object'),
        (b"[NaN]", "f: is not JSON that can be read: NaN is not a number in JSON"),
        (b"[-Infinity]", "f: is not JSON that can be read: -Infinity is not a number in JSON"),
        (b"1" * 5000, "f: is not JSON that can be read: Exceeds the limit (4300 digits) for integer string conversion"),
    ],
)
def test_what_is_not_json_is_refused(data: bytes, message: str) -> None:
    with pytest.raises(UserError) as caught:
        parse_json(data, "f")
    assert str(caught.value).startswith(message)


def test_a_huge_file_is_refused_unread(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(strict_json, "MAX_BYTES", 1 << 20)
    path = tmp_path / "huge.json"
    path.write_bytes(b" " * ((1 << 20) + 1))
    with pytest.raises(UserError, match=r"huge\.json: is larger than the limit of 1 MiB"):
        read_json(path)


def test_an_endless_file_is_refused(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(strict_json, "MAX_BYTES", 1 << 20)
    with pytest.raises(UserError, match="is larger than the limit of 1 MiB"):
        read_json(Path("/dev/zero"))


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("missing.json", "No such file"),
        (".", "Is a directory"),
        ("a\0b", "embedded null byte"),
        ("n" * 300, "too long"),
    ],
)
def test_a_file_that_cannot_be_read_is_named(tmp_path: Path, name: str, message: str) -> None:
    with pytest.raises(UserError, match=f"can't be read: .*{message}"):
        read_json(tmp_path / name)


class Step(msgspec.Struct, forbid_unknown_fields=True):
    """A step of a toy format."""

    action: Literal["send", "poll"]
    note: Text | None = None
    changed: dict[str, list[Integer]] = {}


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (
            {"changed": {"n": [], "a[0].b": [1, 1.5]}},
            '.changed["a[0].b"][1] = 1.5: must be an integer of at most 64 bits',
        ),
        ({"changed": {"n": {}}}, ".changed.n = {}: must be an array"),
        ({"action": "sned"}, '.action = "sned": must be one of send, poll'),
        ({"action": "\ud800"}, r'.action = "\ud800": must be one of send, poll'),
        ({"note": "two\nlines\x1b"}, r'.note = "two\nlines\u001b": must be a string of printable characters'),
        ({"\x1b": 1}, r'["\u001b"] = 1: unknown field; the fields are action, note, changed'),
    ],
)
def test_a_wrong_value_is_named_with_its_place_and_what_is_right(change, message):
    file = JsonFile("f", {"steps": [{"action": "send", "note": "two\nlines é"}, {"action": "poll"} | change]})
    with pytest.raises(UserError) as caught:
        file.read(list[Step], "steps")
    assert str(caught.value) == f"f: steps[1]{message}"


def test_a_refusal_without_a_place_names_the_file() -> None:
    with pytest.raises(UserError, match=r"^f: must be an object$"):
        parse_json(b"3", "f").read(dict)


def test_a_repeated_key_is_found_with_few_comparisons() -> None:
    comparisons = 0

    class Key(str):
        __slots__ = ()
        __hash__ = str.__hash__

        def __eq__(self, other: object) -> bool:
            nonlocal comparisons
            comparisons += 1
            return super().__eq__(other)

    with pytest.raises(ValueError, match='the key "999" is there twice'):
        strict_json._object([(Key(number), 0) for number in (*range(1000), 999)])
    assert comparisons < 1000


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_a_file_with_a_byte_order_mark_is_read(encoding):
    assert parse_json('{"name": "é"}\r\n'.encode(encoding), "f").content == {"name": "é"}
