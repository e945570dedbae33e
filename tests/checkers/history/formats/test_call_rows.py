"""Histories with one row for each call."""

import json
from itertools import permutations
from random import Random  # noqa: TID251 - always with a seed

import pytest

from logproof import UserError, check_history
from logproof.checkers.history.formats.timed_calls import TimedCall, events_in_order
from logproof.checkers.history.reading.detect import detect_format


def check(text, folder, **options):
    path = folder / "calls"
    path.write_text(text if isinstance(text, str) else "".join(json.dumps(row) + "\n" for row in text))
    return check_history(path, **options)


def row(process, function, value, start, end, **fields):
    return {"process": process, "f": function, "value": value, "start": start, "end": end, **fields}


WRITE = row(0, "write", 1, 10, 20)
STALE_READS = {
    "json lines": [WRITE, row(1, "read", None, 30, 40, result=0)],
    "the result as the value": [row(1, "read", 0, 30, 40), WRITE],
    "an array": json.dumps([WRITE, row(1, "read", 0, 30, 40)], indent=1),
    "other names": [
        {"clientId": 0, "op": "Write", "input": 1, "call": 10, "return": 20, "output": None},
        {"clientId": 1, "op": "Read", "input": None, "call": 30, "return": 40, "output": 0},
    ],
    "seconds": [row(0, "write", 1, 1700000000.1, 1700000000.2), row(1, "read", 0, 1700000000.3, 1700000001)],
    "csv": "client,op,value,result,start_ms,end_ms\n0,write,1,,10,20\n1,read,,0,30,40\n",
    "a spreadsheet": "\ufeffMy calls\r\n\r\nClient;Op;Value;Start Time;End Time\r\n"
    "0;write;1;0,1;0,2\r\n1;read;0;0,3;1\r\n;;;;\r\n",
    "dates with slashes": [
        row(0, "write", 1, "2026/05/01 12:00:01", "2026/05/01 12:00:02"),
        row(1, "read", 0, "2026-05-01 12:00:03 UTC", "2026/05/01 12:00:04"),
    ],
    "dates with nanoseconds": [
        row(0, "write", 1, "2026-05-01T12:00:00.000002Z", "2026-05-01T12:00:00.0000023Z"),
        row(1, "read", 0, "2026-05-01T12:00:00.000002500Z", "2026-05-01T12:00:01Z"),
    ],
    "two tables in one file": "op,client,value,start,end\nread,b,0,30,40\nop,client,value,start,end\nwrite,a,1,10,20\n",
    "exponents": "client,op,value,start,end\na,write,1,99000,1e+05\nb,read,0,100500,1.01E5\n",
    "versions in quotes": '"client","op","value","start","end"\n'
    '"a","write","2.1",10,20\n"a","write","2.10",30,40\n"b","read","2.1",50,60\n',
    "ids that are too long for a float": "client,op,value,start,end\n"
    "a,write,1700000000.123456789,10,20\nb,read,1700000000.123456788,30,40\n",
    "dates": "process,f,value,start,end\n0,write,1,2024-05-01T12:00:00Z,2024-05-01T12:00:01Z\n"
    "1,read,0,2024-05-01T10:00:02-02:00,2024-05-01T12:00:03Z\n",
}


@pytest.mark.parametrize("name", STALE_READS)
def test_a_stale_read_is_found_in_each_form(name, tmp_path):
    assert check(STALE_READS[name], tmp_path, initial=0).verdict == "violated"


@pytest.mark.parametrize(
    ("write", "verdicts"),
    [
        (WRITE, ("violated", "holds")),
        (WRITE | {"end": 30}, ("holds", "holds")),  # an interval includes its ends
        (WRITE | {"end": None}, ("holds", "holds")),
        (WRITE | {"error": "timeout"}, ("holds", "holds")),
        (WRITE | {"status": "unknown"}, ("holds", "holds")),
        (WRITE | {"type": "fail"}, ("holds", "violated")),
        (WRITE | {"ok": False}, ("holds", "violated")),
        (WRITE | {"success": False}, ("holds", "violated")),
        (WRITE | {"Is Successful": "no"}, ("holds", "violated")),
        (WRITE | {"failed": 1}, ("holds", "violated")),
        (WRITE | {"result": "FAILED"}, ("holds", "violated")),
        (WRITE | {"result": {"ok": False}}, ("holds", "violated")),
        (WRITE | {"success": False, "err": "timeout"}, ("holds", "holds")),
        (WRITE | {"timed_out": True}, ("holds", "holds")),
        (WRITE | {"exception": "java.io.IOException"}, ("holds", "holds")),
        (WRITE | {"success": True, "error": "None", "http_status": 200, "timeout": 5000}, ("violated", "holds")),
    ],
)
def test_the_outcome_of_a_write_decides_what_may_be_read(write, verdicts, tmp_path):
    reads = (row(1, "read", value, 30, 40) for value in (0, 1))
    successes = {"success": True, "http_status": 200} if write.get("success") else {}
    first = row(0, "write", 0, 1, 2, **successes)
    assert tuple(check([first, write, read], tmp_path).verdict for read in reads) == verdicts


@pytest.mark.parametrize(
    ("earlier", "fields", "option"),
    [
        ({"exit_code": 0}, {"exit_code": 255}, "exit_code=255"),
        ({"rc": 0}, {"rc": 200}, "rc=200"),
        ({"http_status": 200}, {"http_status": 0}, "http_status=0"),
        ({"code": 200}, {"code": 0}, "code=0"),
        ({"http_status": 200}, {"http_status": 202}, "http_status=202"),
        ({"success": True}, {"success": None}, "success="),
        ({"acked": "yes"}, {}, "acked="),
        ({"status": "ok"}, {"status": None}, "status="),
        ({"status": "ok"}, {"status": 503}, "status=503"),
        ({"success": True}, {"success": False, "responseCode": 504}, "responseCode=504"),
        ({"success": True}, {"success": False, "exit_code": 124}, "exit_code=124"),
        ({"status": "ok"}, {"status": "failed", "error": "timeout"}, "error=timeout"),
    ],
)
def test_an_outcome_that_is_not_plain_needs_the_option_that_maps_it(earlier, fields, option, tmp_path):
    writes = [row(0, "write", 0, 1, 2, **earlier), WRITE | fields]
    files = [[*writes, row(1, "read", None, 30, 40, result=value, **earlier)] for value in (0, 1)]
    with pytest.raises(UserError, match=f"line 2: .* --outcome {option}:info"):
        check(files[0], tmp_path)
    verdicts = {
        kind: [check(rows, tmp_path, outcome=f"{option}:{kind}").verdict for rows in files]
        for kind in ("ok", "fail", "info")
    }
    assert verdicts == {"ok": ["violated", "holds"], "fail": ["holds", "violated"], "info": ["holds", "holds"]}


@pytest.mark.parametrize(
    "rows",
    [
        [WRITE | {"acked": True}, row(1, "read", 1, 30, 40)],
        [WRITE, row(0, "cas", [1, 2], 21, 22, swapped=True), row(1, "read", 2, 30, 40)],
        [WRITE, row(0, "write", 2, 21, 22, success=False), row(1, "read", 1, 30, 40)],
        [WRITE | {"code": 201}, row(0, "write", 2, 21, 22, success=False, code=409), row(1, "read", 1, 30, 40)],
        [WRITE | {"ok": True}, row(0, "write", 2, 21, 22, error="timeout"), row(1, "read", 2, 30, 40)],
    ],
    ids=["only writes say it", "only a cas does", "only failures do", "a refusal", "an error"],
)
def test_a_plain_outcome_needs_no_option(rows, tmp_path):
    assert check(rows, tmp_path).verdict == "holds"


@pytest.mark.parametrize("texts", [["success"], ["=1:ok"], ["code=1:maybe"], ["code=1:ok", "Code=1:fail"]])
def test_a_wrong_mapping_of_outcomes_is_refused(texts, tmp_path):
    with pytest.raises(UserError, match=f"--outcome {texts[-1]}: "):
        check([WRITE], tmp_path, outcome=texts)


def is_linearizable(rows):
    def is_legal(order):
        value = 0
        for number, call in enumerate(order):
            value = call["value"] if call["f"] == "write" else value
            if call["value"] != value or any(later["end"] < call["start"] for later in order[number:]):
                return False
        return True

    return any(map(is_legal, permutations(rows)))


@pytest.mark.parametrize("seed", range(40))
def test_the_verdict_is_that_of_trying_all_orders(seed, tmp_path):
    chance = Random(seed)  # noqa: S311 - a seeded test
    starts = [chance.randrange(6) for _ in range(5)]
    functions = ["read", *chance.choices(("read", "write"), k=4)]
    rows = [
        row(chance.randrange(2), function, chance.randrange(2), start, start + chance.randrange(3))
        for function, start in zip(functions, starts, strict=True)
    ]
    first = row(0, "write", 0, -3, -2)
    assert check([first, *rows], tmp_path).verdict == ("holds" if is_linearizable(rows) else "violated")


def send(offset, start):
    return row("p", "send", [["send", "t-0", [offset, f"m{offset}"]]], start, start + 1)


def poll(offset, start):
    return row("c", "poll", [["poll", {"t-0": [[offset, f"m{offset}"]]}]], start, start + 1)


@pytest.mark.parametrize(
    ("sent", "polled", "forbidden"),
    [((0, 1), (0, 1), ()), ((1, 0), (0, 1), ("nonmonotonic_send",)), ((0, 1), (0, 1, 0), ("nonmonotonic_poll",))],
)
def test_a_client_keeps_its_order_if_each_call_starts_as_the_last_one_ends(sent, polled, forbidden, tmp_path):
    rows = [send(offset, start) for start, offset in enumerate(sent)]
    rows += [poll(offset, start) for start, offset in enumerate(polled, 10)]
    assert check(rows[::-1], tmp_path).forbidden == forbidden


@pytest.mark.parametrize(
    ("bad", "message"),
    [
        (row(1, "read", 0, 40, 30), "end = 30: must not be before start = 40"),
        (row(1, "read", 0, "soon", 30), 'start = "soon": must be a time'),
        (row(1, "read", 0, "01/05/2026 12:00", "01/05/2026 12:01"), "must be a time"),
        (row(1, "read", 0, "1.71456E+18", "1.71456E+18"), "a number with all its digits"),
        (row(1, "write", 2, 30, 40, http_status=503), '"http_status" = 503: may say that the call has failed'),
        (row(1, "write", 2, 30, 40, note="timed out"), '"note" = "timed out": may say'),
        (row(1, "cas", [1, 2], 30, 40, result=7), '"result" = 7: may say'),
        (row(1, "cas", [1, 2], 30, 40, status="ok", result=False), '"result" = false: contradicts the type "ok"'),
        (row(1, "read", 0, "1,234", 2000), "must be a time"),
        (row(1, "read", 0, None, 30), 'lacks the field "start"'),
        (row(1, "read", None, 30, None, result=1), "lacks the time of its end"),
        (row(1, "read", 0, 30, 40, status="fine"), 'must be "ok", "fail"'),
        (row(1, "read", None, 30, 40, got=1), 'rename "got" if it is the result'),
        (row(1, "read", 0, 30, 40, client=2), '"process" and "client" mean the same'),
        ({"process": 1, "f": "read", "start": 30, "end": 40}, 'lacks the field "result"'),
    ],
)
def test_a_bad_row_is_refused_with_its_line(bad, message, tmp_path):
    with pytest.raises(UserError, match=f"line 2: .*{message}"):
        check([WRITE, bad], tmp_path)


def test_events_with_times_of_their_own_stay_events():
    events = [{"process": 0, "f": "write", "type": kind, "start": 1, "finished": 2} for kind in ("invoke", "ok")]
    assert detect_format("\n".join(map(json.dumps, events)).encode(), "f") == "json-lines"


def test_a_file_that_begins_with_a_date_of_another_form_is_refused_for_that_date(tmp_path):
    with pytest.raises(UserError, match=r"line 1: start = .*must be a time"):
        check([row(1, "read", 0, "May 1, 2026 12:00", "May 1, 2026 12:01")], tmp_path)


@pytest.mark.parametrize(("read", "verdict"), [("2.10", "unknown"), ("2.1", "holds"), ("3.0", "holds")])
def test_bare_cells_that_may_be_one_number_or_two_texts_are_no_pass(read, verdict, tmp_path):
    table = f"client,op,value,start,end\na,write,2.1,1,2\na,write,3,1,2\nb,read,{read},3,4\n"
    assert check(table, tmp_path).verdict == verdict


def test_calls_without_an_end_take_a_process_each_and_ended_ones_free_theirs():
    calls = [TimedCall(1, 10 * n, 10 * n + 5, {"process": "p"}, {"process": "p"} if n % 2 else None) for n in range(4)]
    assert [event["process"] for _, event in events_in_order(calls)] == ["p", "p.2", "p.2", "p.2", "p.3", "p.3"]
