"""The files that the real tools wrote give the right table, and a message that is taken out of one is missed."""

import gzip
import json
import re
import shutil
from pathlib import Path

import pytest

from logproof import check_history
from logproof.checkers.history.reading.detect import detect_format
from logproof.checkers.results.verdict import UserError
from logproof.systems.brokers.kafka_cluster import KafkaCluster
from logproof.systems.kafka_install import VERSION, installed_jars
from tests.command_line import logproof
from tests.systems.lost_messages.record_with_tools import RECORDED, SETTINGS, record_lost_leader

PRODUCER = RECORDED / "producer.jsonl"
READERS = {
    "consumer-quiet.jsonl": "verifiable",
    "kcat.jsonl": "kcat",
    "console.txt": "console-consumer",
    "console-separator.txt": "console-consumer",
    "console-no-values.txt": "console-consumer",
    "dump.txt": "dump-log",
    "dump-batches.txt": "dump-log",
}
PAYMENTS = sorted(RECORDED.glob("payments-*"))


def edited(folder, name, pattern, replacement=""):
    text, count = re.subn(
        pattern, replacement, (RECORDED / name).read_text("utf-8", "surrogateescape"), count=1, flags=re.MULTILINE
    )
    assert count
    (folder / name).write_text(text, "utf-8", "surrogateescape")
    return folder / name


def counts(found):
    return [
        (row.acknowledged, row.delivered, row.delivered_more_than_once, row.missed, row.not_read_yet)
        for row in found.account.balances
    ]


@pytest.mark.parametrize("partial", [None, False])
@pytest.mark.parametrize("name", READERS)
def test_every_tool_has_all_messages_of_the_producer(name, partial):
    assert READERS[name] == detect_format((RECORDED / name).read_bytes(), name)
    found = check_history([RECORDED / name, PRODUCER], partial=partial)
    assert ("holds", {}, [(20, 20, 0, 0, 0)]) == (found.verdict, found.anomalies, counts(found))


@pytest.mark.parametrize(
    ("name", "line"),
    [
        ("consumer-1.jsonl", r'^.*"partition":0,"offset":2}\n'),
        ("kcat.jsonl", r'^.*"partition":0,"offset":2,.*\n'),
        ("console.txt", r"^Partition:0\tOffset:2\t.*\n"),
        ("console-separator.txt", r"^.*Partition:0 \| Offset:2 .*\n"),
        ("console-no-values.txt", r"^Partition:0\tOffset:2\n"),
        ("dump.txt", r"^\| offset: 2 .*\n"),
    ],
)
def test_a_message_that_a_reader_went_past_is_lost(name, line, tmp_path):
    found = check_history([PRODUCER, edited(tmp_path, name, line)])
    assert [("orders-0", 2, "5")] == [
        (each["key"], each["offset"], each["value"]) for each in found.anomalies["lost_write"]
    ]
    assert (
        "passed_over"
        in check_history(
            [PRODUCER, tmp_path / name, RECORDED / "consumer-quiet.jsonl"], group={"consumer-quiet.jsonl": "audit"}
        ).forbidden
    )


@pytest.mark.parametrize(
    ("name", "value"),
    [
        ("kcat.jsonl", r'(?<="payload":")5'),
        ("console.txt", r"(?<=\t)5$"),
        ("console-separator.txt", "(?<= )5$"),
        ("dump.txt", "(?<=payload: )5$"),
    ],
)
def test_another_payload_at_an_offset_is_a_loss(name, value, tmp_path):
    (lost,) = check_history([PRODUCER, edited(tmp_path, name, value, "x")]).anomalies["lost_write"]
    assert ("5", "x") == (lost["value"], lost["replaced_by"])


def test_a_summary_with_fewer_messages_than_were_acknowledged_is_no_pass(tmp_path):
    short = edited(tmp_path, "consumer-quiet.jsonl", '"count":8', '"count":7')
    found = check_history([PRODUCER, short])
    assert "unknown" == found.verdict
    assert "7 messages from offset 0 to 7 of orders-0, but more were acknowledged" in found.account.doubts[0]
    assert "holds" == check_history([PRODUCER, short], compacted="orders").verdict


def test_two_consumers_are_one_group_unless_they_are_given_two():
    files = [PRODUCER, RECORDED / "consumer-1.jsonl", RECORDED / "consumer-2.jsonl"]
    assert [(20, 20, 0, 0, 0)] == counts(check_history(files))
    assert [(20, 12, 0, 0, 8), (20, 8, 0, 0, 8)] == counts(check_history(files, group={files[1]: "a", files[2]: "b"}))


def test_a_gap_between_two_consumers_is_missed_unless_a_file_is_cut_off(tmp_path):
    second = edited(tmp_path, "consumer-2.jsonl", r'^.*"partition":1,"offset":4}\n')
    assert ("missed_by_group",) == check_history([PRODUCER, RECORDED / "consumer-1.jsonl", second]).forbidden
    cut = edited(tmp_path, "consumer-1.jsonl", r"^.*partitions_revoked(.|\n)*")
    assert "unknown" == check_history([PRODUCER, cut, second]).verdict
    assert "missed_by_group" in check_history([PRODUCER, cut, second], partial=False, ends_early=True).forbidden


def test_no_verdict_rests_on_clocks_or_on_the_order_of_the_files(tmp_path):
    files = [
        PRODUCER,
        RECORDED / "consumer-1.jsonl",
        edited(tmp_path, "consumer-2.jsonl", r'^.*"partition":1,"offset":6}\n'),
    ]
    expected = check_history(files)
    for number, file in enumerate(files):
        (tmp_path / str(number)).write_text(file.read_text().replace('"timestamp":17', f'"timestamp":{9 - 4 * number}'))
    found = check_history([tmp_path / str(number) for number in (2, 0, 1)])
    assert ("lost_write", "missed_by_group") == expected.forbidden == found.forbidden
    assert counts(expected) == counts(found)


def test_the_tools_agree_on_odd_payloads_and_the_dump_explains_the_gaps():
    found = check_history(PAYMENTS)
    assert ("holds", {}, 0) == (found.verdict, found.anomalies, len(found.account.jumps))
    assert [9, 7, 7, 7] == [row.delivered for row in found.account.balances]


def test_aborted_messages_that_only_one_tool_prints_are_no_loss():
    files = [RECORDED / "payments-console.txt", RECORDED / "payments-kcat.jsonl"]
    found = check_history(files)
    assert ("holds", [2, 5]) == (found.verdict, found.account.jumps[0]["offsets"])
    assert ("aborted_read",) == check_history(PAYMENTS, isolation="read_committed").forbidden


@pytest.mark.parametrize("name", ["payments-console.txt", "payments-kcat.jsonl", "payments-dump.txt"])
def test_ids_are_found_in_payloads_and_keys(name):
    for field, twice in (("id", ("p1", 0, 10)), ("key", ("k1", 1, 7))):
        (found,) = check_history(RECORDED / name, id=field, isolation="read_uncommitted").anomalies["duplicate"]
        assert twice == (found["value"], found["offsets"][0], found["offsets"][-1])


def test_ids_are_found_in_headers(tmp_path):
    files = [RECORDED / "payments-kcat.jsonl", edited(tmp_path, "payments-console.txt", "t21c", "t99c")]
    assert ([], ["inconsistent_offsets"]) == (
        list(check_history(files).anomalies),
        list(check_history(files, id="trace").anomalies),
    )
    with pytest.raises(UserError, match=r"no message in .*payments-dump\.txt has a JSON field or a header"):
        check_history(RECORDED / "payments-dump.txt", id="trace")


def assert_lost_as_a_set_difference(produced, consumed):
    def values(path, name):
        lines = (gzip.decompress(path.read_bytes()) if path.suffix == ".gz" else path.read_bytes()).splitlines()
        return {
            event["value"] for line in lines if line.startswith(b"{") and (event := json.loads(line))["name"] == name
        }

    lost = values(produced, "producer_send_success") - values(consumed, "record_data")
    found = check_history([produced, consumed])
    assert lost
    assert sorted(lost) == sorted(each["value"] for each in found.anomalies["lost_write"])
    assert ("violated", [len(lost)]) == (found.verdict, [row.missed for row in found.account.balances])
    return len(lost)


def test_the_recorded_loss_of_a_leader_is_the_set_difference():
    assert_lost_as_a_set_difference(RECORDED / "lossy-producer.jsonl.gz", RECORDED / "lossy-consumer.jsonl.gz")


@pytest.mark.real
def test_apache_kafka_with_acks_1_loses_as_many_messages_as_a_set_difference_has(tmp_path):
    try:
        installed_jars()
    except UserError as error:
        pytest.skip(str(error))
    if shutil.which("mvn") is None:
        pytest.skip("Maven downloads Kafka's tools")
    with KafkaCluster(VERSION, SETTINGS) as cluster:
        files = record_lost_leader(cluster, tmp_path)
    print(assert_lost_as_a_set_difference(*files), "messages lost")


def test_the_result_in_the_docs_is_that_for_the_recorded_loss():
    lines = logproof("check", *sorted(RECORDED.glob("lossy-*")))[1][:5]
    page = (Path(__file__).parents[3] / "docs" / "guides/recordings.md").read_text(encoding="utf-8")
    assert "\n".join(f"    {line}".rstrip() for line in lines) in page
