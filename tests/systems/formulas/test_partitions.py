"""`logproof model partitions` puts keys where real clients do, and reads them as people save them."""

import gzip

import confluent_kafka
import pytest
from kafka.partitioner.default import murmur2

from logproof.checkers.results.verdict import UserError
from logproof.systems.formulas.key_file import read_keys, serialize
from logproof.systems.formulas.key_spread import by_partitioner
from tests.command_line import logproof, logproof_json

KEYS = [f"{'ä' * (number % 7)}{number}".encode() for number in range(200)]


def test_murmur2_is_that_of_kafka_python():
    assert by_partitioner("murmur2", KEYS, 7, 1).before.tolist() == [(murmur2(key) & 0x7FFFFFFF) % 7 for key in KEYS]


@pytest.mark.deep
@pytest.mark.parametrize(("name", "settings"), [("murmur2", {"partitioner": "murmur2"}), ("crc32", {})])
def test_librdkafka_sends_the_keys_there(kafka_cluster, name, settings):
    kafka_cluster.create_topic("t", 7)
    producer, found = confluent_kafka.Producer(settings | {"bootstrap.servers": kafka_cluster.bootstrap_servers}), {}
    for key in KEYS:
        producer.produce("t", key=key, on_delivery=lambda _, sent: found.update({sent.key(): sent.partition()}))
    producer.flush(30)
    assert by_partitioner(name, KEYS, 7, 1).before.tolist() == [found[key] for key in KEYS]


def test_numbers_are_serialized_as_in_java():
    assert [serialize("-2", "int").hex(), serialize("258.0", "long").hex(), serialize("0x0aFF", "hex").hex()] == [
        "fffffffe",
        "0000000000000102",
        "0aff",
    ]


@pytest.mark.parametrize(
    ("name", "data", "column"),
    [
        ("keys.txt", "a,b\nä\nnull\n\nä".encode(), None),
        ("keys.txt", "a,b\r\nä\r\nnull\r\nä\r\n".encode("utf-16"), None),
        ("keys.txt.gz", gzip.compress('key\n"a,b"\nä\nnull\nä\n'.encode()), None),
        ("keys.csv", '"a,b"\nä\nnull\nä\n'.encode("utf-8-sig"), None),
        ("keys.csv", "Orders\n\nOffset;User ID\n0;a,b\n1;ä\n;\n2;\n3;ä\nTotal;4\n".encode("cp1252"), "user_id"),
        ("keys.csv", 'value, Key\n"x\ny", "a,b"\n1, ä\n2, null\n3, ä\n'.encode(), None),
        ("keys.jsonl", b'% note\n{"key":"a,b"}\n{"key":"\\u00e4"}\n\n{"key":null}\n{"key":"\xc3\xa4"}\n', None),
    ],
    ids=["lines", "windows", "gzip", "one column", "spreadsheet", "padded", "kcat"],
)
def test_forms_of_files(tmp_path, name, data, column):
    (tmp_path / name).write_bytes(data)
    assert read_keys(tmp_path / name, column, "string")[:2] == ({"a,b": 1, "ä": 2}, 1)


@pytest.mark.parametrize(
    ("text", "serializer", "message"),
    [
        (
            "id,name\n1,a\n",
            "string",
            "line 1: there is no column or field key; name the one with the keys with --column",
        ),
        ("key,Key\n1,a\n", "string", "two columns are called"),
        ('key,value\n1,a\n"2,b\n', "string", "line 3: is not CSV"),
        ('{"key":1}\n{"value":1}\n', "string", "line 2: must be a JSON object with the field key"),
        ("key\n1\n2147483648\n", "int", "line 3: the key .2147483648. is not valid for --serializer int"),
        ('[\n {"key": 1}\n]', "string", "is an array of JSON"),
        ("\n", "string", "has no key"),
    ],
)
def test_what_is_refused(tmp_path, text, serializer, message):
    (tmp_path / "keys.csv").write_text(text)
    with pytest.raises(UserError, match=message):
        read_keys(tmp_path / "keys.csv", None, serializer)


def test_a_hot_key_is_named_and_doubling_moves_half_of_the_keys(tmp_path):
    (tmp_path / "keys").write_text("".join(f"{number}\n" for number in range(600)) + "hot\x1b\n" * 600)
    command = "model", "partitions", "--keys", tmp_path / "keys", "--partitions", 4, "--add", 4
    partitions, hot, growth = (table["rows"] for table in logproof_json(*command)[1])
    assert [row["partition"] for row in partitions if row["records"] > 600] == [hot[0]["murmur2, of 4"]]
    assert (sum(row["keys"] for row in partitions), sum(row["records"] for row in partitions)) == (601, 1200)
    moves = {row["scheme"]: (row["keys that move"], row["between old ones"]) for row in growth}
    assert moves["murmur2"][1] == 0, "doubling splits each partition"
    assert moves["jump"] == pytest.approx((0.5, 0), abs=0.06)
    printed = " ".join(logproof(*command[:-2])[1])
    assert ("The key hot\\x1b alone has more than the mean" in printed, "\x1b" in printed) == (True, False)
