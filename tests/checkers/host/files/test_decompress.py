"""Files in other encodings give the same text, and one that is too large is refused before it is parsed."""

import gzip
import io
import sys
from compression import zstd
from pathlib import Path

import pytest

import logproof as api
from logproof.checkers.host.files import decompress
from logproof.checkers.host.files.decompress import read_chunks
from logproof.checkers.results.verdict import UserError
from tests.command_line import logproof

TEXT = '{"process": 0, "type": "ok", "f": "read", "value": 1, "note": "é😀"}\n' * 200
PACKINGS = {
    "plain": bytes,
    "gzip": gzip.compress,
    "zstd": zstd.compress,
    "frames": lambda data: zstd.compress(data[:99]) + zstd.compress(data[99:]),
}


@pytest.mark.parametrize("mark", ["", "\ufeff"], ids=["unmarked", "marked"])
@pytest.mark.parametrize("encoding", ["utf-8", "utf-16-le", "utf-16-be", "utf-32-le"])
@pytest.mark.parametrize("end", ["\n", "\r"], ids=["lf", "cr"])
def test_every_encoding_gives_the_same_text(tmp_path, monkeypatch, mark, encoding, end):
    monkeypatch.setattr(decompress, "BLOCK_BYTES", 1001)
    path = tmp_path / "history"
    path.write_bytes((mark + TEXT.replace("\n", end)).encode(encoding))
    assert TEXT.encode() == b"".join(read_chunks(path))


def test_utf_16_that_is_cut_within_a_character_is_refused(tmp_path):
    path = tmp_path / "history"
    path.write_bytes(TEXT.encode("utf-16")[:-1])
    with pytest.raises(UserError, match="begins as UTF-16, but does not go on so"):
        list(read_chunks(path))


@pytest.mark.parametrize("packing", PACKINGS)
def test_a_file_beyond_the_limit_is_refused_before_its_first_chunk(tmp_path, monkeypatch, packing):
    monkeypatch.setattr(decompress, "BLOCK_BYTES", 100)
    path, data = tmp_path / "history", TEXT.encode()
    path.write_bytes(PACKINGS[packing](data))
    assert data == b"".join(read_chunks(path, len(data)))
    with pytest.raises(UserError, match=f"larger than the limit of {len(data) - 1:,} bytes .* --max-size"):
        next(read_chunks(path, len(data) - 1))


def test_a_pipe_is_refused_when_it_reaches_the_limit(monkeypatch):
    monkeypatch.setattr(sys, "stdin", io.TextIOWrapper(io.BufferedReader(io.BytesIO(gzip.compress(TEXT.encode())))))
    with pytest.raises(UserError, match="larger than the limit of 100 bytes"):
        list(read_chunks(Path("-"), 100))


def test_the_command_and_the_function_take_a_limit(tmp_path, capsys):
    path = tmp_path / "history"
    path.write_text(TEXT, encoding="utf-8")
    assert (2, []) == logproof("check", path, "--max-size", "1KiB")
    assert "limit of 1,024 bytes" in capsys.readouterr().err
    assert 1 == logproof("check", path, "--max-size", "1MB", "--initial", "2")[0]
    with pytest.raises(UserError, match="limit of 1,024 bytes"):
        api.check_history(path, max_size=1024)


def test_the_page_is_tried_before_the_history_is_read(tmp_path, capsys):
    assert (2, []) == logproof("check", tmp_path / "missing", "--html", tmp_path / "nowhere" / "page.html")
    assert "page.html: can't be written" in capsys.readouterr().err


def test_a_file_within_the_limit_is_read_however_tightly_its_start_is_packed(tmp_path):
    path, data = tmp_path / "history", b"\n" * (1 << 20) + TEXT.encode()
    path.write_bytes(gzip.compress(data[: 1 << 20]) + gzip.compress(TEXT.encode(), compresslevel=0))
    assert data == b"".join(read_chunks(path, len(data)))


def test_a_log_that_begins_with_zero_bytes_is_not_taken_for_utf_32(tmp_path):
    path, data = tmp_path / "log", bytes(100) + TEXT.encode()
    path.write_bytes(data)
    assert data == b"".join(read_chunks(path))
