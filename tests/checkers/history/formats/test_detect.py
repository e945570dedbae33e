"""Which format a file is in, and that a file which can't be read, unpacked or told is refused."""

from __future__ import annotations

import gzip
import io
import sys
from compression.zstd import compress as zstd
from pathlib import Path

import pytest

from logproof.checkers.history.events.history import EventType
from logproof.checkers.history.reading.detect import FORMATS, detect_format, read_history
from logproof.checkers.host.files import decompress as opening
from logproof.checkers.host.files.decompress import numbered_lines, read_chunks, whole_lines
from logproof.checkers.results.verdict import UserError
from logproof.systems.lost_messages.readers import TOOL_READERS
from tests.checkers.history.histories import content

JSON_LINES = b'{"process": 0, "type": "invoke", "f": "read"}\n{"process": 0, "type": "ok", "f": "read", "value": 3}\n'
EDN = b"{:process 0 :type :invoke :f :read}\n{:process 0 :type :ok :f :read :value 3}\n"
LOG = b"INFO  jepsen.util - 0\t:invoke\t:read\tnil\nINFO  jepsen.util - 0\t:ok\t:read\t3\n"


def test_formats_are_what_the_option_takes() -> None:
    assert ("auto", "json-lines", "json", "edn", "jepsen-txt", "jepsen-log", "porcupine") == FORMATS[:7]
    assert sorted(TOOL_READERS) == sorted(FORMATS[8:])


@pytest.mark.parametrize("data", [JSON_LINES, EDN, LOG, b"[" + EDN + b"]"], ids=["json-lines", "edn", "log", "vector"])
@pytest.mark.parametrize(
    "pack", [bytes, gzip.compress, zstd, lambda data: gzip.compress(data[:30]) + gzip.compress(data[30:])]
)
def test_the_same_history_is_read_from_every_format_and_packing(tmp_path: Path, data: bytes, pack: object) -> None:
    plain, packed = tmp_path / "plain", tmp_path / "misleading.csv"
    plain.write_bytes(JSON_LINES)
    packed.write_bytes(pack(data))  # type: ignore[operator]
    assert content(read_history(plain)) == content(read_history(packed))
    assert str(packed) == read_history(packed).source


def test_a_file_of_several_zstd_frames_is_read(tmp_path: Path) -> None:
    path = tmp_path / "history"
    path.write_bytes(zstd(JSON_LINES[:30]) + zstd(b"") + zstd(JSON_LINES[30:]))
    assert [JSON_LINES] == [b"".join(read_chunks(path))]


def test_a_byte_order_mark_is_skipped(tmp_path: Path) -> None:
    path = tmp_path / "history"
    path.write_bytes(b"\xef\xbb\xbf" + JSON_LINES)
    assert 2 == len(read_history(path))


def test_a_dash_is_stdin(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BufferedReader(io.BytesIO(gzip.compress(JSON_LINES)))))
    assert 2 == len(read_history(Path("-")))


@pytest.mark.parametrize(
    ("start", "expected"),
    [
        (b'{"process"', "json-lines"),
        (b' \r\n { "process"', "json-lines"),
        (b"{}", "json-lines"),
        (b"{:process 0", "edn"),
        (b"#jepsen.history.Op{:process 0", "edn"),
        (b"; comment\n{:process 0", "edn"),
        (b"[{:process 0", "edn"),
        (b"({:process 0", "edn"),
        (b"[]", "edn"),
        (b"starting\nINFO  jepsen.util - 0 :invoke :read nil", "jepsen-log"),
        (b"2020 jepsen.util: 0 :invoke :read nil", "jepsen-log"),
        (b"INFO [2018-06-07 13:14:12,057] jepsen worker 0 - jepsen.util 0\t:invoke\t:write\t3", "jepsen-log"),
        (b"2026 INFO [jepsen worker 0] jepsen.print: 0\t:invoke\t:write\t3", "jepsen-log"),
        (b'{"logger_name": "jepsen.print", "message": "0\\t:invoke\\t:write\\t3"}', "jepsen-log"),
        (b"0\t:invoke\t:write\t3\n", "jepsen-txt"),
        (b":nemesis\t:info\t:kill\tnil\n", "jepsen-txt"),
        (b'[{"process": 0}]', "json"),
        (b' [\n {"process": 0', "json"),
        (b'{\n "process": 0}\n{', "json"),
        (b'{"ClientId": 0, "Input": {}, "Call": 1, "Output": {}, "Return": 3}', "porcupine"),
        (b'[{"client_id": 0, "input": {}, "call": 1}]', "porcupine"),
    ],
)
def test_the_first_bytes_decide_the_format(start: bytes, expected: str) -> None:
    assert expected == detect_format(start, "f")


@pytest.mark.parametrize(
    ("function", "output", "ending"),
    [
        ("cas", b"false", EventType.FAIL),
        ("cas", b"true", EventType.OK),
        ("read", b"false", EventType.OK),
        ("cas", b'{"ok": false, "exists": false, "value": 0, "unknown": false}', EventType.FAIL),
        ("cas", b'{"ok": false, "exists": false, "value": 0, "unknown": true}', EventType.INFO),
        ("write", b'{"ok": false, "exists": false, "value": 0, "unknown": false}', EventType.OK),
        ("read", b'{"ok": false, "exists": true, "value": 7, "unknown": false}', EventType.OK),
        ("write", b'{"ok": false}', EventType.FAIL),
    ],
)
def test_the_output_of_porcupines_operations_says_how_they_ended(
    tmp_path: Path, function: str, output: bytes, ending: EventType
) -> None:
    requested = {"cas": b', "old": 1, "new": 2', "write": b', "value": 1', "read": b""}[function]
    path = tmp_path / "operations.json"
    path.write_bytes(
        b'{"ClientId": 0, "Input": {"op": "%s"%s}, "Call": 1, "Output": %s, "Return": 2}'
        % (function.encode(), requested, output)
    )
    assert [EventType.INVOKE, ending] == read_history(path).type.tolist()


@pytest.mark.parametrize(
    ("start", "message"),
    [
        (b"", "f: has no events; a history has at least one"),
        (b" \n\r\n", "f: has no events; a history has at least one"),
        (
            b"JEPSEN\0\0",
            (
                'f, line 1: "JEPSEN\\u0000\\u0000": no known history format begins like this; Jepsen writes the same '
                "history as history.edn and history.txt beside it: give one of these"
            ),
        ),
        (
            b'{"event": {"Start": {"Read": {}}}, "client_id": 0, "op_id": 0}',
            (
                "f, line 1: is a history of S2's streams, which no model covers: their own checker (s2-verification) "
                "checks it"
            ),
        ),
        (
            b"process,type\n0,ok",
            (
                'f, line 1: "process,type": no known history format begins like this; '
                "give the format with --format: json-lines, json, edn, jepsen-txt, jepsen-log, porcupine, "
                "calls, verifiable, "
                "kcat, console-consumer, dump-log, csv, json-export, get-offsets, console-values. "
                "Output of a consumer needs partitions and offsets"
            ),
        ),
    ],
)
def test_a_start_like_no_format_is_refused(start: bytes, message: str) -> None:
    with pytest.raises(UserError) as caught:
        detect_format(start, "f")
    assert message == str(caught.value)


@pytest.mark.parametrize(
    ("data", "message"),
    [
        (
            gzip.compress(JSON_LINES, mtime=0)[:-9],
            "can't be decompressed: Compressed file ended before the end-of-stream marker",
        ),
        (gzip.compress(JSON_LINES, mtime=0)[:-6] + b"\0" * 6, "can't be decompressed: CRC check failed"),
        (b"\x1f\x8bx", "can't be decompressed: "),
        (zstd(JSON_LINES)[:-3], "can't be decompressed: Compressed file ended before"),
        (b"\x28\xb5\x2f\xfd" + b"\xff" * 40, "can't be decompressed: Unable to decompress Zstandard"),
        (zstd(JSON_LINES) + b"rubbish", "can't be decompressed: Unable to decompress Zstandard"),
        (b"[]", "has no events; a history has at least one"),
    ],
)
def test_a_damaged_file_is_refused(tmp_path: Path, data: bytes, message: str) -> None:
    path = tmp_path / "damaged"
    path.write_bytes(data)
    with pytest.raises(UserError) as caught:
        read_history(path)
    assert f"{path}: {message}" in str(caught.value)


@pytest.mark.parametrize(
    ("name", "message"),
    [("missing", "No such file"), (".", "is a directory without history.edn"), ("a\0b", "null byte")],
)
def test_a_file_that_cannot_be_opened_is_refused(tmp_path: Path, name: str, message: str) -> None:
    with pytest.raises(UserError, match=f"can't be read: .*{message}"):
        read_history(tmp_path / name)


def test_an_unknown_format_is_refused() -> None:
    with pytest.raises(
        UserError,
        match='unknown format "xml"; choose from auto, json-lines, json, edn, jepsen-txt, jepsen-log, porc',
    ):
        read_history(Path("x"), "xml")


def test_a_given_format_is_not_detected(tmp_path: Path) -> None:
    path = tmp_path / "history"
    path.write_bytes(EDN)
    with pytest.raises(UserError, match="line 1: is not JSON"):
        read_history(path, "json-lines")


@pytest.mark.parametrize("pack", [bytes, gzip.compress, zstd], ids=["plain", "gzip", "zstd"])
def test_a_line_without_end_is_refused_however_it_is_packed(
    tmp_path: Path, pack: object, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(opening, "EVENT_BYTES_MAX", 1 << 20)
    path = tmp_path / "bomb"
    path.write_bytes(pack(JSON_LINES + b'{"process":' + b" " * (8 << 20)))  # type: ignore[operator]
    taken = 0

    def counted() -> object:
        nonlocal taken
        for chunk in read_chunks(path):
            taken += len(chunk)
            yield chunk

    with pytest.raises(UserError, match="bomb, line 3: is longer than the limit of 1 MiB"):
        list(whole_lines(counted(), "bomb"))  # type: ignore[arg-type]
    assert taken < 2 << 20


@pytest.mark.parametrize("size", [1, 2, 3, 1000])
def test_lines_are_whole_and_numbered_wherever_chunks_are_cut(size: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(opening, "BLOCK_BYTES", 4)
    data = b"a\n\nbc\r\ndef\n\ng"
    chunks = [data[start : start + size] for start in range(0, len(data), size)]
    assert data == b"".join(whole_lines(chunks, "f"))
    assert all(block.endswith(b"\n") for block in list(whole_lines(chunks, "f"))[:-1])
    assert [(1, b"a"), (2, b""), (3, b"bc\r"), (4, b"def"), (5, b""), (6, b"g")] == list(numbered_lines(chunks, "f"))
