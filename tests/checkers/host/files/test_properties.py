"""Properties are read as Java reads them, however the file was saved, and no error shows a secret."""

import subprocess

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.host.files.properties import parse_properties, read_text
from logproof.checkers.results.verdict import UserError
from logproof.systems.kafka_install import java

LOAD = """
import java.nio.file.*; import java.util.*;
public class Load { public static void main(String[] names) throws Exception { for (String name : names) {
  Properties found = new Properties(); found.load(Files.newBufferedReader(Path.of(name)));
  for (String key : new TreeSet<>(found.stringPropertyNames())) System.out.print(
    HexFormat.of().formatHex(key.getBytes()) + "=" + HexFormat.of().formatHex(found.getProperty(key).trim().getBytes()) + " ");
  System.out.println(); } } }
"""  # noqa: E501


def values(text, **options):
    return {name: it.value for name, it in parse_properties(text, "f", **options).items()}


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("a=1\nb : 2\r\n  c 3 \rd", {"a": "1", "b": "2", "c": "3", "d": ""}),
        ("# a=1 \\\nb=2\n! c=3\nb=4#5", {"b": "4#5"}),
        ("a=x \\\n   # y\\\\\nb=\\u00e4\\t\\=\\", {"a": "x # y\\", "b": "ä\t="}),
        ("a\\ b\\:c==1", {"a b:c": "=1"}),
    ],
)
def test_the_rules_of_java(text, expected):
    assert values(text) == expected


def test_for_librdkafka_a_backslash_is_itself():
    assert values("a=x\\ty\\\nb=2", has_escapes=False) == {"a": "x\\ty\\", "b": "2"}


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "latin-1"])
def test_encodings(tmp_path, encoding):
    (tmp_path / "f").write_bytes("acks=1\r\nname=ä\r\n".encode(encoding))
    assert values(read_text(tmp_path / "f")) == {"acks": "1", "name": "ä"}


@pytest.mark.parametrize("data", [b"a=1\n" * 300_000, b"\xfe\xed\xfe\xed\0\0\0\2"], ids=["large", "binary"])
def test_other_files_are_refused(tmp_path, data):
    (tmp_path / "f").write_bytes(data)
    with pytest.raises(UserError, match="is not a file of settings"):
        read_text(tmp_path / "f")


def test_an_error_has_the_line_and_only_the_first_word():
    with pytest.raises(UserError, match=r"^f, line 2: acks=1\.\.\.: right$"):
        parse_properties("\nacks=1 \\\n sasl.password=hunter2", "f")["acks"].refuse("right")


@pytest.mark.real
def test_random_texts_mean_the_same_to_java(tmp_path):
    choices, parts = (
        choices_from_seed(0),
        ["a", "b", "t", " ", "\t", "=", ":", "#", "!", "\\", "\\", "\n", "\r\n", "\\u0041"],
    )
    texts = [
        "".join(f"k{choices.pick(parts, 'part')}{choices.pick(parts, 'part')}" for _ in range(9)) for _ in range(500)
    ]
    for number, text in enumerate(texts):
        (tmp_path / str(number)).write_bytes(text.encode())
    (tmp_path / "Load.java").write_text(LOAD)
    command = [java(), "Load.java", *map(str, range(len(texts)))]
    lines = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=True).stdout.splitlines()  # noqa: S603
    for text, line in zip(texts, lines, strict=True):
        loaded = dict([bytes.fromhex(it).decode() for it in pair.split("=")] for pair in line.split())
        assert values(text) | {"": ""} == loaded | {"": ""}, text
