"""What the tools print beside offsets and payloads, and the files whose payloads can't be taken as they stand."""

import json

import pytest

from tests.command_line import logproof, logproof_json

START = '{"timestamp":1,"name":"startup_complete"}\n'
SEGMENT = "Dumping /data/t-0/00000000000000000000.log\nLog starting offset: 0\n"


def lines(*events):
    return "".join(json.dumps({"timestamp": 1, "topic": "t", "partition": 0} | event) + "\n" for event in events)


def sent(*values, offsets=None, key=None):
    pairs = zip(offsets or range(len(values)), values, strict=True)
    return lines(
        *({"name": "producer_send_success", "key": key and key + it, "value": it, "offset": at} for at, it in pairs)
    )


def kcat(*values, offsets=None):
    pairs = zip(offsets or range(len(values)), values, strict=True)
    return lines(*({"offset": at, "tstype": "create", "payload": it} for at, it in pairs))


def console(*cells, offsets=None):
    return "".join(
        f"Partition:0\tOffset:{at}\t{it}\n" for at, it in zip(offsets or range(len(cells)), cells, strict=True)
    )


def batch(offset, crc=1, epoch=0, sequence=-1, record=None, *, count=1, transactional=False):  # noqa: PLR0913
    is_control = str(record).startswith("endTxnMarker")
    header = (
        f"baseOffset: {offset} lastOffset: {offset + count - 1} count: {count} baseSequence: {sequence} "
        f"lastSequence: 0 producerId: {7 if sequence >= 0 or transactional else -1} producerEpoch: 0 "
        f"partitionLeaderEpoch: {epoch} isTransactional: {str(transactional).lower()} "
        f"isControl: {str(is_control).lower()} position: 0 CreateTime: 5 "
        f"size: 80 magic: 2 compresscodec: none crc: {crc} isvalid: true\n"
    )
    return header + (
        f"| offset: {offset} CreateTime: 5 keySize: -1 valueSize: 1 headerKeys: [] {record}\n" if record else ""
    )


def later(text):
    return text.replace("position: 0", "position: 80")


def old(offset, payload, valid="true"):
    return (
        f"offset: {offset} position: 0 CreateTime: 5 isvalid: {valid} keysize: -1 valuesize: 1 magic: 2 compresscodec: "
        f"NONE producerId: -1 producerEpoch: -1 sequence: -1 isTransactional: false headerKeys: [] payload: {payload}\n"
    )


def shared(*offsets):
    return lines({"name": "records_consumed", "partitions": [{"topic": "t", "partition": 0, "offsets": offsets}]})


ABORTED = SEGMENT + batch(0, record="payload: a", transactional=True)
ABORTED += batch(1, record="endTxnMarker: ABORT", transactional=True)
OLDEST = (
    "offset: 0 position: 0 isvalid: true payloadsize: 1 magic: 0 compresscodec: NoCompressionCodec crc: 1 payload: x\n"
)
END = "% Reached end of topic t [0] at offset {}: exiting\n"
STOPPED = "[2026-01-01 00:00:00,000] ERROR Error processing message, terminating consumer process:\n"
CASES = {
    "kcat reaches the end": ((sent(*"ab"), END.format(2) + kcat(*"ab")), "holds"),
    "below an acknowledged message": ((sent(*"abc"), END.format(2) + kcat(*"ab")), "unknown"),
    "behind one that it lacks": ((sent(*"abc"), kcat(*"ab") + END.format(3)), "unknown"),
    "which another reader has": ((sent(*"abc"), END.format(2) + kcat(*"ab"), kcat(*"abc")), "holds"),
    "and reads on": ((sent(*"abc"), END.format(1) + kcat(*"abc")), "holds"),
    "and reads on, but not everything": ((sent(*"abc"), END.format(1) + kcat(*"ab")), "unknown"),
    "of an emptied partition": (
        (sent("a") + sent("b").replace('n": 0', 'n": 1'), END.format(0).replace("[0]", "[1]") + kcat("a")), "unknown"),
    "kcat has a message late": ((sent(*"abc"), kcat(*"acb", offsets=(0, 2, 1))), "unknown"),
    "kcat reads twice": ((sent(*"abc"), kcat(*"bc", offsets=(1, 2)) + kcat(*"abc")), "holds"),
    "the console consumer counts its messages": ((console(*"ab") + "Processed a total of 2 messages\n",), "holds"),
    "more than it has printed": ((console(*"ab") + "Processed a total of 3 messages\n",), "unknown"),
    "it stops at its timeout": (
        (console("a") + STOPPED + "org.apache.kafka.common.errors.TimeoutException\n",), "holds"),
    "it stops at a corrupt batch": (
        (console("a") + STOPPED + "org.apache.kafka.common.errors.CorruptRecordException: x\n",), "unknown"),
    "kcat does": ((kcat("a") + "% ERROR: MessageSet at offset 1 (9 bytes) failed CRC32C check\n",), "unknown"),
    "numbers out of order": ((START + sent("0", "2", "1"), kcat("0", "2", "1")), "nonmonotonic_send"),
    "the same in the order of sending": ((sent("3.1", "3.2", offsets=(1, 0)), kcat("3.2", "3.1")), "nonmonotonic_send"),
    "numbers of acks=0 out of order": ((sent(*"012", offsets=[-1] * 3), kcat(*"021")), "nonmonotonic_send"),
    "one of them is missing": ((sent(*"012", offsets=[-1] * 3), kcat(*"02")), "unknown"),
    "the last one is": ((sent(*"012", offsets=[-1] * 3), kcat(*"01")), "unknown"),
    "the first one is": ((sent(*"012", offsets=[-1] * 3), kcat(*"12")), "unknown"),
    "they follow those of an earlier run": ((sent(*"012", offsets=[-1] * 3), kcat(*"12012")), "holds"),
    "a retry has written one twice": ((sent(*"012", offsets=(0, 2, 3)), kcat(*"0112")), "unknown"),
    "it has written the first one twice": ((sent(*"012", offsets=(1, 2, 3)), kcat(*"0012")), "unknown"),
    "an earlier run has written the same": ((sent(*"012", offsets=(3, 4, 5)), kcat(*"012012")), "holds"),
    "an earlier run was longer": ((sent(*"01", offsets=(3, 4)), kcat(*"01201")), "holds"),
    "a run without its start and a second": ((sent(*"7801"), kcat(*"7801")), "holds"),
    "a second run": ((START + sent("0", "1") + START + sent("0", "1", offsets=(2, 3)), kcat(*"0101")), "holds"),
    "two producers in one file": ((START * 2 + sent(*"0101"), kcat(*"0101")), "holds"),
    "acknowledgements that are only counted": (
        (START + sent("0") + lines({"name": "tool_data", "acked": 2}), kcat("0")), "unknown"),
    "an event that is not known": ((sent("0") + lines({"name": "records_lost"}), kcat("0")), "unknown"),
    "a line that is not understood": ((sent(*"01"), kcat("0") + "1 -> x\n" + kcat("1", offsets=[1])), "unknown"),
    "a line of a logger": ((sent(*"01"), kcat("0") + "% Reached end of topic\n" + kcat("1", offsets=[1])), "holds"),
    "kcat is given an aborted record": ((ABORTED, kcat("a")), "aborted_read"),
    "Java's tool may be": ((ABORTED, console("a")), "holds"),
    "replicas differ": ((SEGMENT + batch(0), SEGMENT + batch(0, crc=2)), "divergent_leaders"),
    "in different epochs": ((SEGMENT + batch(0), SEGMENT + batch(0, crc=2, epoch=1)), "unknown"),
    "and agree again": (
        (SEGMENT + batch(0) + batch(1, epoch=2), SEGMENT + batch(0, epoch=1) + batch(1, epoch=2)), "divergent_leaders"),
    "replicas agree": ((SEGMENT + batch(0, sequence=0),) * 2, "holds"),
    "a sequence repeats": ((SEGMENT + batch(0, sequence=3) + batch(1, sequence=3),), "sequence_repeated"),
    "a dump has a gap": ((SEGMENT + batch(0) + batch(5),), "unknown"),
    "a dump lacks a record": ((SEGMENT + batch(0, count=2, record="payload: a"),), "unknown"),
    "a dump ends in damage": ((SEGMENT + batch(0) + "Found 9 invalid bytes at the end of 0.log\n",), "unknown"),
    "a dump of another file": ((SEGMENT + batch(0) + "Dumping t-0/1.log.swap\n" + batch(1),), "unknown"),
    "a dump of an index": ((SEGMENT + batch(0) + "Dumping t-0/0.index\noffset: 0 position: 0\n",), "holds"),
    "of a wrong one": ((SEGMENT + batch(0) + "Dumping t-0/0.index\nMismatches in :t-0/0.index\n",), "unknown"),
    "an old dump": ((SEGMENT + old(0, "a") + old(1, "b"), kcat(*"ab")), "holds"),
    "with another payload": ((SEGMENT + old(0, "a") + old(1, "x"), kcat(*"ab")), "inconsistent_offsets"),
    "with a wrong checksum": ((SEGMENT + old(0, "a", "false"),), "damaged_batch"),
    "a batch has one": ((SEGMENT + batch(0).replace("isvalid: true", "isvalid: false"),), "damaged_batch"),
    "a leader epoch goes back": ((SEGMENT + batch(0, epoch=2) + later(batch(1, epoch=1)),), "damaged_batch"),
    "an offset goes back": ((SEGMENT + batch(0, count=2) + later(batch(1)),), "damaged_batch"),
    "excerpts are pasted out of order": ((SEGMENT + batch(0) + later(batch(1, epoch=1)) + batch(0),), "unknown"),
    "sequences wrap around": ((SEGMENT + batch(0, sequence=2**31 - 1) + batch(1, sequence=0),), "holds"),
    "bare words": ((sent("ab", "cd", "ef"), "ab\ncd\nef\n"), "holds"),
    "bare words with a gap": ((sent("ab", "cd", "ef"), "ab\nef\n"), "lost_write"),
    "bare JSON": ((sent('{"n":1}', '{"n":2}'), '{"n":1}\n{"n":2}\n'), "holds"),
    "no-break spaces": ((sent("a b"), "$ run\na b\nProcessed a total of 1 messages\n".replace(" ", "\xa0")), "holds"),
    "of Kafka 0.9": ((SEGMENT + OLDEST, kcat("a")), "inconsistent_offsets"),
    "an indented dump": (("    " + ABORTED.replace("\n", "\n    "), kcat("a")), "aborted_read"),
    "values that end in a line end": ((kcat("a\n", "b\n"), console("a\n", "b\n")), "holds"),
    "keys without values": ((sent(*"ab", key="k"), console("ka", "kb")), "holds"),
    "values with a tab, or keys": ((kcat("a\tb", "c\td"), console("a\tb", "c\td")), "unknown"),
    "other values": ((sent(*"ab", key="k"), console("x", "y")), "inconsistent_offsets"),
    "share consumers": (
        (sent(*"abc"), console("Delivery:1\tc", "Delivery:2\ta", offsets=(2, 0)),
         console("Delivery:1\tb", offsets=[1])), "holds"),
    "verifiable ones": ((sent(*"abc"), shared(2, 0), shared(1)), "holds"),
}  # fmt: skip


def check(folder, texts, *options):
    paths = [folder / f"file-{number}" for number in range(len(texts))]
    for path, text in zip(paths, texts, strict=True):
        path.write_text(text)
    return logproof_json("check", *paths, *options)[1]


@pytest.mark.parametrize("name", CASES)
def test_the_verdict(tmp_path, name):
    texts, expected = CASES[name]
    found = check(tmp_path, texts)
    assert (found["failures"][0]["name"] if found["failures"] else found["verdict"]) == expected


def test_a_group_that_goes_on_below_its_commit_is_told(tmp_path):
    def read(first, last):
        span = {"topic": "t", "partition": 0, "count": last - first + 1, "minOffset": first, "maxOffset": last}
        return lines(
            {"name": "partitions_assigned", "partitions": [span]}, {"name": "records_consumed", "partitions": [span]}
        )

    commit = lines(
        {"name": "offsets_committed", "offsets": [{"topic": "t", "partition": 0, "offset": 10}], "success": True}
    )
    assert check(tmp_path, [read(5, 12) + commit + read(10, 14)], "--fail-on", "offset_rewind")["verdict"] == "holds"
    assert check(tmp_path, [read(5, 9) + commit + read(0, 4)], "--fail-on", "offset_rewind")["verdict"] == "violated"
    code, reported = logproof("check", tmp_path / "file-0")
    assert (code, "had committed 10 of t-0, and went on at 0" in "".join(reported)) == (0, True)


def test_a_payload_at_two_offsets_is_told(tmp_path):
    assert check(tmp_path, [kcat("a", None, None)], "--fail-on", "repeated_payload")["verdict"] == "holds"
    assert check(tmp_path, [kcat(*"abb")], "--fail-on", "repeated_payload")["verdict"] == "violated"
    code, reported = logproof("check", tmp_path / "file-0")
    assert (code, 'The payload "b" is at 2 offsets (1 of t-0, 2 of t-0)' in "".join(reported)) == (0, True)


def test_a_copy_of_a_producers_file_is_refused(tmp_path, capsys):
    for name, text in (("early", sent("a")), ("whole", sent(*"ab")), ("read", kcat(*"ab"))):
        (tmp_path / name).write_text(text)
    assert logproof("check", *tmp_path.iterdir())[0] == 2
    assert "one is a copy" in capsys.readouterr().err


def test_two_producers_that_were_told_the_same_offset_are_no_copies(tmp_path):
    later = sent("0").replace('"timestamp": 1', '"timestamp": 2')
    assert "lost_write" in check(tmp_path, [sent("0"), later, kcat("0")])["anomalies"]


def test_the_account_says_that_keys_are_not_compared(tmp_path):
    texts = [sent("a", key="k"), lines({"offset": 0, "tstype": "create", "key": "other", "payload": "a"})]
    assert "the keys, headers and timestamps" in str(check(tmp_path, texts)["not_examined"])
    assert check(tmp_path, texts, "--id", "key")["verdict"] == "violated"


def test_payloads_behind_a_failed_send_are_shown(tmp_path):
    text = sent("first") + lines({"name": "producer_send_error", "value": "x"}) + sent("second")
    assert check(tmp_path, [text])["anomalies"]["inconsistent_offsets"][0]["values"] == ["first", "second"]


def test_nothing_says_that_all_were_polled_if_a_summary_counts_fewer(tmp_path):
    summary = {"topic": "t", "partition": 0, "count": 3, "minOffset": 0, "maxOffset": 3}
    found = check(tmp_path, (sent(*"0123"), lines({"name": "records_consumed", "partitions": [summary]})))
    assert found["verdict"] == "unknown"
    assert "were polled" not in str(logproof("check", *tmp_path.iterdir()))
