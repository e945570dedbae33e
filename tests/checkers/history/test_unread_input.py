"""Each reader names what it has not read, and times that contradict the lines are never passed over in silence."""

import json
from random import Random  # noqa: TID251 - always with a seed

import pytest

from logproof import UserError, check_history
from tests.command_line import logproof

WRITE = {"process": 0, "f": "write", "value": 1}
READ = {"process": 1, "f": "read", "value": 1}
RECORD = {"topic": "t", "partition": 0, "offset": 0, "value": "a"}
OPERATION = {"ClientId": 0, "Input": {"op": "get"}, "Call": 1, "Output": None, "Return": 2}


def events_of(call, start=None, **fields):
    argument = None if call["f"] == "read" else call["value"]
    invoke = call | {"type": "invoke", "value": argument, "time": start}
    return [invoke, call | {"type": "ok", "time": start and start + 1, **fields}]


def save(folder, name, content):
    (folder / name).write_text(content if isinstance(content, str) else "\n".join(map(json.dumps, content)))
    return folder / name


FILES = {
    "events": [*events_of(WRITE), *events_of(READ, colour="red")],
    "edn": "{:process 0 :type :invoke :f :write :value 1}\n{:process 1 :type :ok :f :read :value 1 :colour :red}",
    "calls": "client,op,value,result,start,end,colour\n0,write,1,,1,2,red\n0,read,,1,3,4,red\n",
    "porcupine": [OPERATION | {"Input": {"op": "put", "value": 1}}, OPERATION | {"Output": 1, "Colour": "red"}],
    "csv export": "topic,partition,offset,value,colour\nt,0,0,a,red\n",
    "json export": [RECORD | {"colour": "red"}],
    "late in an export": [*(RECORD | {"offset": n} for n in range(3000)), RECORD | {"offset": 3000, "colour": "red"}],
}


@pytest.mark.parametrize("name", FILES)
def test_a_field_that_is_not_read_is_named(name, tmp_path):
    code, lines = logproof("check", save(tmp_path, "file", FILES[name]))
    assert code == 0
    assert sum('Not examined: the field "colour" of' in line for line in lines) == 1


def test_an_event_whose_field_contradicts_its_type_is_refused():
    with pytest.raises(UserError, match='index 1: "success" = false: contradicts the type "ok"'):
        check_history([*events_of(WRITE, success=False), *events_of(READ)])
    assert check_history([*events_of(WRITE, success=True), *events_of(READ, status=404)]).verdict == "holds"


def test_the_outcome_beside_an_operation_of_porcupine_is_read(tmp_path):
    write = OPERATION | {"Input": {"op": "put", "value": 1}, "Success": False}
    assert check_history(save(tmp_path, "file", [write, OPERATION | {"Output": 1}])).verdict == "violated"


@pytest.mark.parametrize(
    "sent", ["topic,partition,offset,value,success\nt,0,0,a,true\nt,0,,b,false\n", [RECORD, RECORD | {"error": "x"}]]
)
def test_a_send_that_has_failed_is_no_acknowledgement(sent, tmp_path):
    with pytest.raises(UserError, match="each row of --sent counts as acknowledged"):
        check_history(save(tmp_path, "read", [RECORD]), sent=[save(tmp_path, "sent", sent)])


@pytest.mark.parametrize(("read", "by_lines", "by_times"), [(None, "holds", "violated"), (1, "violated", "holds")])
def test_joined_files_have_no_verdict_until_the_user_says_what_gives_the_order(read, by_lines, by_times):
    joined = [*events_of(READ | {"value": read}, 20), *events_of(WRITE, 10), *events_of(READ | {"process": 0}, 30)]
    verdicts = [check_history(joined, order_by=order).verdict for order in (None, "lines", "times")]
    assert verdicts == ["unknown", by_lines, by_times]
    assert "--order-by times" in check_history(joined).scope.gaps[0].reason


@pytest.mark.parametrize(
    ("read", "indexes", "verdict"),
    [(None, range(6), "unknown"), (1, range(6), "violated"), (1, (0, 1, 0, 1, 2, 3), "unknown")],
)
def test_one_count_of_all_events_shows_that_no_files_were_joined(read, indexes, verdict, tmp_path):
    events = [*events_of(READ | {"value": read}, 20), *events_of(WRITE, 10), *events_of(READ | {"process": 0}, 30)]
    numbered = [event | {"index": index} for event, index in zip(events, indexes, strict=True)]
    for history in numbered, save(tmp_path, "numbered", numbered):
        result = check_history(history)
        assert (result.verdict, result.not_examined[0].what) == (verdict, "which order the events really had")


@pytest.mark.parametrize(("read", "verdict"), [(None, "unknown"), (1, "violated")])
def test_processes_that_take_turns_do_not_hold_against_their_times(read, verdict):
    last_read = events_of(READ | {"value": 1}, 30)
    result = check_history([*events_of(READ | {"value": read}, 20), *events_of(WRITE, 10), *last_read])
    assert (result.verdict, result.not_examined[0].what) == (verdict, "which order the events really had")


def test_the_times_count_beside_the_output_of_a_tool(tmp_path):
    def send(process, offset, start):
        call = {"process": process, "f": "send", "value": [["send", "t-0", f"m{offset}"]]}
        invoke, completion = events_of(call, start)
        return [invoke, completion | {"value": [["send", "t-0", [offset, f"m{offset}"]]]}]

    read = save(tmp_path, "read", [RECORD | {"offset": at, "value": f"m{at}"} for at in range(2)])
    files = [save(tmp_path, "sent", send(0, 0, 20) + send(1, 1, 10)), read]
    verdicts = [check_history(files, order_by=order).verdict for order in (None, "lines", "times")]
    assert verdicts == ["unknown", "holds", "violated"]


def two_groups(name, billing_reads):
    """The group `audit` reads both messages. `billing` commits both."""

    def call(process, function, argument, result):
        fields = {"process": process, "f": function} | ({} if process == "p" else {name: process})
        return [fields | {"type": "invoke", "value": argument}, fields | {"type": "ok", "value": result}]

    records = [[0, "a"], [1, "b"]]
    events = call(
        "p", "send", [["send", "t-0", value] for _, value in records], [["send", "t-0", one] for one in records]
    )
    for group, count in (("audit", 2), ("billing", billing_reads)):
        events += call(group, "subscribe", ["t"], ["t"]) + call(
            group, "poll", [["poll"]], [["poll", {"t-0": records[:count]}]]
        )
    return events + call("billing", "commit", {"t-0": 2}, {"t-0": 2})


@pytest.mark.parametrize("name", ["group_id", "groupId", "group.id", "Group", "consumer_group", "gruop"])
def test_a_field_that_may_be_meant_as_another_one_hides_no_fault(name):
    assert check_history(two_groups("group", 1)).verdict == "violated"
    assert check_history(two_groups(name, 2)).verdict == "holds"
    result = check_history(two_groups(name, 1))
    assert result.verdict == "unknown"
    assert f"violated (missed_by_group) with {name} as group. Rename what is meant so, or use --ignore" in str(
        result.scope.gaps
    )
    assert check_history(two_groups(name, 1), ignore=name).verdict == "holds"


def test_times_that_change_no_verdict_are_only_named():
    result = check_history([*events_of(WRITE, 1), *events_of(READ, 20), *events_of(READ | {"process": 2}, 10)])
    assert (result.verdict, result.not_examined[0].what) == ("holds", "which order the events really had")


def test_a_clock_that_goes_back_within_a_process_gives_no_order():
    history = [*events_of(WRITE, 20), *events_of(READ | {"process": 0}, 10)]
    assert check_history(history).verdict == "holds"
    with pytest.raises(UserError, match="index 2 of history is before an earlier one of its process"):
        check_history(history, order_by="times")


def test_the_files_of_the_processes_in_a_row_get_the_verdict_of_their_merge():
    verdicts = set()
    for seed in range(30):
        chance = Random(seed)  # noqa: S311 - a seeded test
        times = chance.sample(range(100), 12)
        joined = []
        for process in range(3):
            own_times = iter(sorted(times[4 * process : 4 * process + 4]))
            for function in ("write", "read"):
                call = {"process": process, "f": function, "value": chance.randrange(2), "member": str(process)}
                joined += (event | {"time": next(own_times)} for event in events_of(call))
        verdict = check_history(sorted(joined, key=lambda event: event["time"])).verdict
        verdicts.add(verdict)
        assert check_history(joined, order_by="times").verdict == verdict
    assert verdicts == {"holds", "violated"}
