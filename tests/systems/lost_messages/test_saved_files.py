"""Files as people save them give the same messages, and an ambiguous one is refused with its cause."""

import json
import sys

import pytest

from logproof import check_history
from logproof.checkers.history.reading.detect import read_history
from logproof.checkers.host.files import decompress
from logproof.reports.history_verdict import progress
from tests.checkers.history.histories import before_account, content
from tests.command_line import logproof

VALUES = ("café", 'b,"2"', "c", "d")
ACK = '{"timestamp":1,"name":"producer_send_success","key":null,"value":%s,"topic":"t","partition":0,"offset":%d}\n'
CSV = 'topic,partition,offset,value\nt,0,1230,café\nt,0,1231,"b,""2"""\nt,0,1233,d\n'
RECORDS = [{"topic": "t", "partition": 0, "offset": 1230 + at, "value": VALUES[at]} for at in (0, 1, 3)]
LINES = "".join(f"{json.dumps(record)}\n" for record in RECORDS)
CONSUMER = LINES.replace("{", '{"name": "record_data", ')
LOGGED = "[2024-01-01 10:00:00,000] WARN Connection to node {1} lost\n"
SAVED = {
    "csv": CSV,
    "utf-16": CSV.replace("\n", "\r\n").encode("utf-16"),
    "byte order mark": CSV.encode("utf-8-sig"),
    "windows-1252": CSV.encode("cp1252"),
    "semicolons": 'sep=;\nTopic;Partition;Offset;Value\nt;0;1230,0;café\nt;0;1231,0;"b,""2"""\nt;0;1233,0;d\n',
    "tabs": 'kafka_topic\tPARTITION ID\tKafka Offset\tPayload\nt\t0\t1230\tcafé\nt\t0\t1231\tb,"2"\nt\t0\t1233\td',
    "title and blank rows": f"Export of t, by offset\n,,,\n\n{CSV}\n,,,\nTotal: 3\n",
    "total": f"{CSV}Total,0,3694,\n",
    "floats": CSV.replace(",0,", ",0.0,").replace("1230", "1230.0"),
    "thousands": CSV.replace("1230", '"1,230"').replace("1233", "1.233"),
    "newest first": "".join([CSV.splitlines(keepends=True)[0], *CSV.splitlines(keepends=True)[:0:-1]]),
    "repeated header": CSV.replace("t,0,1233", "topic,partition,offset,value\nt,0,1233"),
    "no topic": CSV.replace("topic,", "size,"),
    "json lines": LINES,
    "other case and more fields": LINES.replace('"offset"', '"size": 1, "Offset"').replace("1231", '"1231"'),
    "array": json.dumps(RECORDS, indent=2),
    "array on one line": json.dumps(RECORDS),
    "wrapped": json.dumps({"count": 3, "messages": RECORDS}, indent=1),
    "wrapped on one line": json.dumps({"count": 3, "messages": RECORDS}),
    "log lines": LOGGED + CONSUMER.replace("\n", f'\n\n{LOGGED}{{"level": "warn", "name": "root"}}\n'),
    "times before the lines": CONSUMER.replace("{", "2024-01-01T10:00:00Z {"),
    "through jq": json.dumps([{"name": "record_data", **each} for each in RECORDS], indent=2),
    "offsets as floats": CONSUMER.replace("1231", "1231.0"),
    "cut off at both ends": f'0, "offset": 1229}}\n{CONSUMER}{{"name": "record_data", "offset": 12',
    "console": "".join(f"Partition:0\tOffset:{each['offset']}\t{each['value']}\r\n{LOGGED}" for each in RECORDS).encode(
        "utf-16"
    ),
}


def write(folder, name, data):
    (folder / name).write_bytes(data if isinstance(data, bytes) else data.encode())
    return folder / name


@pytest.fixture(name="producer")
def acknowledged(tmp_path):
    return write(tmp_path, "producer", "".join(ACK % (json.dumps(value), 1230 + at) for at, value in enumerate(VALUES)))


@pytest.mark.parametrize("block", [1 << 18, 64], ids=["one block", "many blocks"])
@pytest.mark.parametrize("name", SAVED)
def test_however_a_file_is_saved_the_same_message_is_lost(name, block, producer, tmp_path, monkeypatch):
    monkeypatch.setattr(decompress, "BLOCK_BYTES", block)
    monkeypatch.setattr(decompress, "START_BYTES", block)
    found = check_history([producer, write(tmp_path, "reader", SAVED[name])])
    assert {"lost_write": [(1232, "c")]} == {
        name: [(e["offset"], e["value"]) for e in each] for name, each in found.anomalies.items()
    }
    assert [(4, 3, 1)] == [(row.acknowledged, row.delivered, row.missed) for row in found.account.balances]


def test_payloads_are_compared_as_json_if_an_export_has_them_as_json(tmp_path):
    sent = write(tmp_path, "sent", ACK % (json.dumps('{"b": 1,  "a": 2}'), 0))
    for value, verdict in (({"a": 2, "b": 1}, "holds"), ({"a": 2, "b": 0}, "violated")):
        export = write(tmp_path, "export", json.dumps([{"topic": "t", "partition": 0, "offset": 0, "value": value}]))
        assert verdict == check_history([sent, export]).verdict


def test_an_export_may_have_acknowledgements_groups_and_ids(tmp_path):
    sent = write(tmp_path, "sent", "partition,offset,order id\n0,0,a\n0,1,b\n0,2,c\n0,,d\n")
    read = write(tmp_path, "read", "group,partition,offset,Order_Id\ng,0,0,a\nh,0,0,a\ng,0,2,c\ng,0,3,d\nh,0,1,b\n")
    found = check_history(read, sent=[sent], id="order_id", topic="t")
    assert [("g", 4, 3, 1), ("h", 4, 2, 0)] == [
        (r.group, r.acknowledged, r.delivered, r.missed) for r in found.account.balances
    ]
    assert ("passed_over",) == found.forbidden


def test_a_topic_is_compared_with_a_mirror_of_the_same_name(producer, tmp_path):
    mirror = write(tmp_path, "mirror", "topic,partition,offset,value\nt,0,7,café\nt,0,8,c\n")
    code, lines = logproof("check", producer, mirror, "--topic", "mirror=copy", "--pipeline", "t:copy")
    assert (1, "violated: missing_output") == (code, lines[0])
    assert any("4 inputs, 2 with output, 0 more than once, 1 without output, 1 not known yet" in line for line in lines)


def test_an_output_whose_payload_is_not_known_may_be_that_of_any_input(producer, tmp_path):
    copies = "".join(f"Partition:0\tOffset:{at}\t{value}\n" for at, value in enumerate(("café", "\ufffd", "c", "d")))
    mirror = write(tmp_path, "mirror", copies)
    assert "unknown" == check_history([producer, mirror], topic={mirror: "copy"}, pipeline="t:copy").verdict


def test_a_history_is_compared_with_the_file_of_a_tool(tmp_path):
    sends = [["send", "t-0", [1230 + at, value]] for at, value in enumerate(VALUES)]
    history = write(tmp_path, "history", json.dumps({"process": 0, "type": "ok", "f": "send", "value": sends}))
    (lost,) = check_history([history, write(tmp_path, "export", CSV)]).anomalies["lost_write"]
    assert ("c", f"{history}, index 0") == (lost["value"], lost["writer"])


def test_a_producer_alone_is_no_pass(producer):
    assert (2, "unknown: the recording does not show enough, and nobody has read 4 acknowledged messages") == (
        logproof("check", producer)[0],
        logproof("check", producer)[1][0],
    )


ENCODED = "partition,offset,value\n" + "".join(f"0,{at},ZW5j{at}\n" for at in range(10))
TEN = "".join(ACK % (f'"{at}"', at) for at in range(10))


@pytest.mark.parametrize(
    ("texts", "options", "message"),
    [
        (
            ["Offset:0\ta\n"],
            "",
            "print.partition=true, or name the partition with --partition",
        ),
        (
            ["CreateTime:1\tPartition:0\ta\n"],
            "",
            "has no offset; run the tool with the properties print.partition=true and print.offset=true",
        ),
        (["first order\nsecond order\n"], "", "Output of a consumer needs partitions and offsets"),
        (["Partition:0\tOffset:0\ta\n", CSV + "u,0,0,a\n"], "", "the other files have several; name it, as in --topic"),
        (["Dumping 00000.log\nLog starting offset: 0\n"], "", "line 2: does not say which partition it is of"),
        (["partition,offset\n0,1.000\n"], "", 'line 2: offset = "1.000": may be 1 or 1000; save the column as plain'),
        (
            ["partition,offset\n0,1.2E+07\n"],
            "",
            'line 2: offset = "1.2E+07": must be an integer from 0; save the column',
        ),
        (["partition,offset\n0,\n"], "", 'line 2: offset = "": must be an integer from 0'),
        (["partition,offset,Offset\n0,1,2\n"], "", 'line 1: two columns are called "offset"'),
        (['partition,offset,value\n0,1,"a\n0,2,b\n'], "", "line 2: is not CSV"),
        ([f"partition,offset\n0,{1 << 63}\n"], "", "must be below 2^31 and 2^63"),
        ([CONSUMER.replace('1231, "value"', '1231 "value"')], "", "line 2: "),
        ([CONSUMER.replace('"offset": 1231, ', "")], "", 'line 2: record_data must have a "partition" and an "offset"'),
        ([CONSUMER.replace("1231", "1231.5")], "", "line 2: record_data: Expected `int`, got `float`"),
        (
            [
                (
                    '{"name":"records_consumed","partitions":[{"topic":"t","partition":0,'
                    '"count":999999999,"minOffset":0,"maxOffset":999999998}]}'
                )
            ],
            "",
            "counts more than the limit of 67,108,864 messages",
        ),
        ([TEN, ENCODED], "", "name what identifies a message with --id FIELD, or use --id offset"),
        ([CSV], "--group other=g", "--group other=g: other is none of the files that a tool wrote"),
        ([CSV], "--level causal", "--level and --model need the order of all events"),
        ([CSV, '{"process": 0, "type": "ok", "f": "read"}'], "", "has operations of the model register"),
    ],
)
def test_what_is_ambiguous_or_damaged_is_refused(texts, options, message, tmp_path, capsys):
    files = [write(tmp_path, f"file{number}", text) for number, text in enumerate(texts)]
    assert (2, []) == logproof("check", *files, *options.split())
    assert message in capsys.readouterr().err


@pytest.mark.parametrize(("texts", "options"), [(["Offset:0\ta\n"], "--partition 0"), ([TEN, ENCODED], "--id offset")])
def test_the_option_that_is_named_helps(texts, options, tmp_path):
    files = [write(tmp_path, f"file{number}", text) for number, text in enumerate(texts)]
    assert 0 == logproof("check", *files, *options.split())[0]


def test_a_file_that_is_named_twice_is_refused(producer, capsys):
    assert (2, []) == logproof("check", producer, producer)
    assert "is named twice" in capsys.readouterr().err


HISTORY = '{"process": 0, "type": "invoke", "f": "poll", "value": [["poll"]]}\n'
HISTORY += '{"process": 0, "type": "ok", "f": "poll", "value": [["poll", {"t": [[12, "a"]]}]], "generation": 3}\n'


@pytest.mark.parametrize(
    "saved",
    [
        HISTORY.encode("utf-16"),
        LOGGED + HISTORY.replace("\n", f'\n\n{LOGGED}{{"level": "warn", "message": "slow", "process": 7}}\n'),
        HISTORY.replace("12", "12.0").replace(": 0,", ": 0.0,").replace("3}", "3.0}"),
    ],
    ids=["utf-16", "log lines", "floats"],
)
def test_histories_are_read_as_people_save_them(saved, tmp_path):
    assert content(read_history(write(tmp_path, "plain", HISTORY))) == content(
        read_history(write(tmp_path, "saved", saved))
    )


def test_skipped_lines_are_counted_and_a_damaged_event_is_not_skipped(tmp_path):
    assert before_account(logproof("check", write(tmp_path, "h", LOGGED + HISTORY), "--partial")[1])[-1].endswith(
        "1 other line skipped, the first at line 1"
    )
    assert 2 == logproof("check", write(tmp_path, "h", HISTORY + HISTORY[30:]))[0]


def test_porcupines_metadata_and_log_lines_are_ignored(tmp_path):
    put = {"ClientId": 0, "Input": {"op": "put", "key": "a", "value": "1"}, "Call": 1, "Output": {}, "Return": 3}
    get = {"ClientId": 1, "Input": {"op": "get", "key": "a"}, "Call": 4, "Output": {"value": "2"}, "Return": 5}
    path = write(tmp_path, "operations", json.dumps([put | {"Metadata": None}, get | {"Metadata": {"node": 1}}]))
    assert "violated" == check_history(path).verdict
    for text in (
        f"{LOGGED}{json.dumps(put)}\n{LOGGED}{json.dumps(get)}\n",
        f"{json.dumps(put)}\n{json.dumps(get)}".replace(", ", ",\n"),
    ):
        assert "violated" == check_history(write(tmp_path, "operations", text)).verdict


@pytest.mark.parametrize("is_terminal", [False, True])
def test_a_long_read_shows_its_progress(is_terminal, producer, monkeypatch, capsys):
    logproof("check", producer)
    assert "" == capsys.readouterr().err
    monkeypatch.setattr(progress, "now", iter(range(0, 10_000, 10)).__next__)
    monkeypatch.setattr(sys.stderr, "isatty", lambda: is_terminal)
    logproof("check", producer)
    printed = capsys.readouterr().err
    assert "producer: 100%" in printed
    assert is_terminal == printed.endswith(progress.CLEAR_LINE)
