"""Joined contracts, several partitions and groups, late beginnings, and what a verdict says of its scope."""

from itertools import permutations
from random import Random  # noqa: TID251 - always with a seed

import pytest

from logproof import UserError, check_trace
from tests.command_line import logproof as run
from tests.command_line import logproof_json
from tests.systems.traces.long_traces import step, write
from tests.systems.traces.short_traces import broken_rules, check, steps_of

LOG = "log_contract", "isr_contract"
GROUP = "group_contract", "offsets_contract"
STORED = "send x; become_leader a 1; append a x; append b x"
COMMITTED = f"{STORED}; advance_high_watermark a 1"


@pytest.mark.parametrize(
    ("text", "rules"),
    [
        (f"{COMMITTED}; acknowledge x 0; read x 0", []),
        (f"{STORED}; acknowledge x 0; advance_high_watermark a 1", ["clients_see_committed"]),
        (f"{COMMITTED}; send y; read y 0", ["clients_see_committed"]),
    ],
)
def test_clients_see_what_the_replicas_have_committed(text, rules):
    assert broken_rules(check_trace(steps_of(text), *LOG)) == rules
    assert [check(name, text).verdict for name in LOG] == ["holds", "holds"]


AFTER_NO_OP = "send x; send y; become_leader a 1; append a noop; append a x 1 1 7"


@pytest.mark.parametrize(
    ("text", "verdict"),
    [
        ("advance_high_watermark a 2; acknowledge x 7; read x 7", "holds"),
        ("advance_high_watermark a 2; acknowledge x 1", "violated"),
        ("advance_high_watermark a 2; acknowledge y 7", "violated"),
        ("advance_high_watermark a 1; acknowledge x 7", "violated"),
        ("truncate a 1; append a y 1 1 7; advance_high_watermark a 2; acknowledge x 7", "violated"),
        ("truncate a 1; append a y 1 1 7; advance_high_watermark a 2; acknowledge y 7", "holds"),
        ("append a batch; advance_high_watermark a 3; assign_offset y 2 8; acknowledge y 8", "holds"),
        ("append a batch; advance_high_watermark a 2; assign_offset y 2 8; acknowledge y 8", "violated"),
    ],
)
def test_clients_may_have_other_offsets_than_the_replicas(text, verdict):
    result = check_trace(steps_of(f"{AFTER_NO_OP}; {text}"), "log_contract", "majority_contract")
    assert (result.verdict, broken_rules(result)) == (verdict, ["clients_see_committed"] * (verdict == "violated"))


@pytest.mark.parametrize(("follower", "rules"), [("7", []), ("", []), ("8", ["logs_match", "majority_has_committed"])])
def test_replicas_agree_on_the_offsets_of_clients(follower, rules):
    text = f"{AFTER_NO_OP}; append b noop; append b x 1 1 {follower}; advance_high_watermark a 2; acknowledge x 7"
    assert broken_rules(check_trace(steps_of(text), "log_contract", "majority_contract")) == rules


def test_the_picture_has_the_entry_behind_the_offset_of_a_client():
    text = "send y; become_leader a 1; append a x 0 1 70; advance_high_watermark a 1; acknowledge y 70"
    rows = check_trace(steps_of(text), "log_contract", "majority_contract").specs[0].mismatch.frames[-1].rows
    assert [(row.name, row.records) for row in rows[1:]] == [
        ("committed", {0: "x#70"}),
        ("clients saw (own offsets)", {70: "y"}),
    ]


def test_a_snapshot_whose_state_is_compared_with_none_is_counted():
    def check_snapshot(text):
        result = check("majority_contract", f"{COMMITTED}; {text}")
        return "states_agree" in result.examined_rules, [remark.partition(";")[0] for remark in result.remarks]

    unchecked = False, ["the state of 1 loaded snapshot was not checked"]
    assert check_snapshot("load_snapshot c 1") == unchecked
    assert check_snapshot("report_state a 0 empty; load_snapshot c 1 one") == unchecked
    assert check_snapshot("report_state a 1 one; load_snapshot c 1 one") == (True, [])
    assert check_snapshot("load_snapshot c 1; report_state c 1 one; report_state a 1 one") == (True, [])


def test_voters_that_change_must_be_known_from_the_start():
    result = check("majority_contract", f"{COMMITTED}; change_voters ['a','b','c','d']")
    assert (result.verdict, "log the first ones" in result.reason) == ("unknown", True)
    with pytest.raises(UserError, match="step:1: voters is empty"):
        check("majority_contract", "change_voters []")


@pytest.mark.parametrize(
    ("specs", "text", "verdict"),
    [
        pytest.param(LOG[:1], "send x; begin_final_read; reach_end 0", "unknown", id="a log takes nothing"),
        pytest.param(LOG[:1], "settle; send x; reach_end 0", "violated", id="a settled log takes nothing"),
        pytest.param(LOG[:1], "send x; acknowledge x 0; reach_end 0", "violated", id="a log stores nothing"),
        pytest.param(LOG, "become_leader a 1; send x; acknowledge x 0", "violated", id="replicas store nothing"),
        pytest.param(
            LOG, f"{COMMITTED}; acknowledge x 0; begin_final_read; reach_end 1", "violated", id="a log serves nothing"
        ),
        pytest.param(GROUP, "assign a 1 [0]; commit a 1 0 5; fetch_offset 0 0", "violated", id="a constant is stored"),
        pytest.param(GROUP, "assign a 1 []; take_assignment a 1 []", "unknown", id="a group assigns nothing"),
        pytest.param(GROUP, "stop a; settle [0]", "violated", id="a settled group assigns nothing"),
    ],
)
def test_doing_nothing_fails(specs, text, verdict):
    assert check_trace(steps_of(text), *specs).verdict == verdict


def test_the_order_of_a_producer_is_that_of_a_sorted_list():
    for offsets in permutations(range(4)):
        acknowledgements = [step("acknowledge", record=record, offset=offset) for record, offset in enumerate(offsets)]
        Random(str(offsets)).shuffle(acknowledgements)  # noqa: S311
        sends = [step("send", record=record, producer="p") for record in range(4)]
        result = check_trace(sends + acknowledgements, "log_contract")
        assert broken_rules(result) == ([] if list(offsets) == sorted(offsets) else ["producer_order"])


def test_clauses_without_their_steps_are_named_and_change_no_verdict():
    bare = check_trace(steps_of("send x; acknowledge x 0"), "log_contract")
    assert (bare.verdict, bare.clauses_examined) == ("holds", ("LOG-1.final",))
    assert bare.clauses_not_examined["LOG-2.sent"] == "needs send with producer, and acknowledge"
    full = check_trace(steps_of("send x p; send y p; acknowledge x 0; acknowledge y 1"), "log_contract")
    assert "LOG-2.sent" in set(full.clauses_examined) - set(full.clauses_not_examined)
    early_fetch = steps_of("fetch_offset 0 None; assign a 1 [0]; commit a 1 0 5")
    assert "OFF-1.last" in check_trace(early_fetch, "offsets_contract").clauses_not_examined


def test_a_required_action_must_occur():
    result = check("log_contract", "send x; acknowledge x 0", require=["acknowledge", "read"])
    assert (result.verdict, result.reason) == ("unknown", "required, but never occurred: read")
    with pytest.raises(UserError, match="did you mean read"):
        check("log_contract", "send x", require=["raed"])


# ----------------------------------------------------------------------------------------------- partitions and groups


def test_partitions_are_checked_apart():
    first = steps_of(f"{COMMITTED}; acknowledge x 0", topic="t", partition=0)
    second = steps_of("become_leader b 1; step_down b", topic="u", partition=0)
    result = check_trace(first + second, *LOG)
    assert (result.verdict, [len(spec.streams) for spec in result.specs]) == ("holds", [1, 2])
    assert check_trace(first + second + steps_of("settle", topic="t"), *LOG).verdict == "holds"
    assert check_trace(first + second + steps_of("settle"), *LOG).specs[1].mismatch.stream == "topic u, partition 0"
    without_replicas = steps_of("send y; acknowledge y 0", topic="t", partition=1)
    assert check_trace(first + without_replicas, *LOG).verdict == "unknown"
    with pytest.raises(UserError, match='step:9: append has no "topic"'):
        check_trace(first + second + steps_of("append a y"), *LOG)


def test_a_step_for_a_topic_reaches_its_partitions_and_no_others():
    steps = []
    for topic, partition in ("t", 0), ("t", 1), ("u", 0):
        steps += steps_of("send x; read x 0", topic=topic, partition=partition)
    steps += steps_of("begin_final_read", topic="t")
    for topic, partition, verdict in ("u", 0, "holds"), ("t", 0, "violated"), ("t", 1, "violated"):
        end = steps_of("reach_end 1", topic=topic, partition=partition)
        assert check_trace(steps + end, "log_contract").verdict == verdict


@pytest.mark.parametrize(
    "partitions",
    [["t-0"], {"t": [0], "u": None}, [{"Topic": "t", "Partition": 0}], [{"topic": "t", "partitions": [0]}]],
)
def test_a_group_tells_the_partitions_of_its_topics_apart(partitions):
    steps = [step("assign", member="a", generation=1, partitions=partitions, group="g")]
    steps += steps_of("assign b 1 [0]; commit b 1 0 7", group="g", topic="u")
    steps += steps_of("assign c 1 [0]; commit c 1 0 9", group="h", topic="t")
    steps += steps_of("commit a 1 0 5; fetch_offset 0 5", group="g", topic="t")
    assert check_trace(steps, *GROUP).verdict == "holds"
    steps += steps_of("fetch_offset 0 5", group="g", topic="u")
    assert broken_rules(check_trace(steps, *GROUP)) == ["fetch_returns_last_commit"]


# ---------------------------------------------------------------------------------------------------- late beginnings

RESTARTED = "restart a 9000000000; restart b 8999999999; become_leader a 7; append a x"


@pytest.mark.parametrize(
    ("name", "text", "verdicts"),
    [
        ("isr_contract", f"{RESTARTED}; append b old; append b x; advance_high_watermark a 9000000001", "holds holds"),
        ("majority_contract", f"{RESTARTED}; append b x; advance_high_watermark a 9000000001", "violated violated"),
        ("isr_contract", "append a x 40; append b x 40; advance_high_watermark a 41", "unknown holds"),
        ("isr_contract", "change_isr ['a','b']; append a x 40; advance_high_watermark a 41", "violated violated"),
        ("isr_contract", "become_leader a 7; append a x; advance_high_watermark a 41", "unknown unknown"),
        ("majority_contract", f"{RESTARTED}; load_snapshot b 9000000000; append b x 9000000000", "holds holds"),
        ("majority_contract", f"{RESTARTED}; load_snapshot c 7 one; report_state a 8 two; append c y 7", "holds holds"),
        ("majority_contract", f"{RESTARTED}; advance_log_start b 9000000001", "violated violated"),
        ("log_contract", "read old 39; send x; acknowledge x 40", "violated holds"),
        ("log_contract", "read old 39; read other 39", "violated violated"),
        ("group_contract", "take_assignment a 7 [0]; stop a; assign b 8 [0]", "violated holds"),
        ("offsets_contract", "fetch_offset 0 40; process 0 40; commit a 7 0 41; fetch_offset 0 41", "violated holds"),
        ("offsets_contract", "commit a 7 0 41; fetch_offset 0 40", "violated violated"),
    ],
)
def test_a_trace_may_begin_in_the_middle_of_a_run(name, text, verdicts):
    assert [check(name, text, partial=is_partial).verdict for is_partial in (False, True)] == verdicts.split()


# --------------------------------------------------------------------------------------------------- after a violation

HARMLESS = f"{COMMITTED}; advance_high_watermark b 2; advance_high_watermark b 3"


def test_each_broken_rule_is_listed_once():
    result = check("isr_contract", f"{HARMLESS}; truncate b 0; become_leader b 1")
    assert [(mismatch.rule, mismatch.places) for mismatch in result.violations] == [
        ("high_watermark_within_log", ("step:6", "step:7")),
        ("isr_keeps_committed", ("step:8",)),
        ("one_leader_per_epoch", ("step:9",)),
        ("leader_has_committed", ("step:9",)),
    ]


def test_an_expected_failure_hides_no_other(tmp_path):
    expected = tmp_path / "expected.txt"
    expected.write_text("# followers copy the leader's value\r\nhigh_watermark_within_log\r\n", encoding="utf-8-sig")

    def exit_code(text, rules):
        trace = write(tmp_path / "trace", steps_of(text))
        return run("check", str(trace), "--spec", "isr_contract", "--expected-failures", str(rules))[0]

    assert exit_code(HARMLESS, expected) == 0
    assert exit_code(HARMLESS, "high_watermark_within_log,logs_match") == 0
    assert exit_code(f"{HARMLESS}; append a y; advance_high_watermark a 9", expected) == 1
    assert exit_code(HARMLESS, "high_watermark_in_log") == 2
    assert exit_code(f"{HARMLESS}; append a", expected) == 2  # a search can't go on
    assert exit_code(f"{COMMITTED}; restart b 5; append b y", "restart_adds_nothing") == 2


def test_the_logs_are_shown_in_the_terminal_and_on_the_page(tmp_path):
    steps = steps_of(f"{COMMITTED}; append a '<i>'; append b z; advance_high_watermark a 2")
    command = "check", str(write(tmp_path / "trace", steps)), "--spec", "isr_contract"
    _, lines = run(*command, "--html", str(tmp_path / "page.html"))
    assert "    replica b  x  z    follower, log end 2, high watermark 0" in lines
    page = (tmp_path / "page.html").read_text(encoding="utf-8")
    assert ("<small>1</small> &lt;i&gt;" in page, "<i>" in page) == (True, False)
    (violation,) = logproof_json(*command)[1]["specs"][0]["violations"]
    assert (violation["rule"], violation["line"], violation["count"]) == ("isr_has_committed", 8, 1)


def test_epochs_are_shown_and_the_picture_comes_before_the_code(tmp_path):
    steps = steps_of("append b y 0 3; append a x 0 5; append a y 1 4")
    command = "check", str(write(tmp_path / "trace", steps)), "--spec", "majority_contract"
    _, lines = run(*command, "--html", str(tmp_path / "page.html"))
    for output in "\n".join(lines), (tmp_path / "page.html").read_text(encoding="utf-8"):
        assert output.index("y@3") < output.index("refused by")


def test_the_steps_that_are_shown_concern_the_refused_replica():
    busy = "; ".join(f"append a {number}; read x 0" for number in range(20))
    steps = steps_of(f"{COMMITTED}; append c x; truncate c 0; {busy}; become_leader c 2")
    shown = check_trace(steps, "majority_contract", "log_contract").specs[0].mismatch.before
    assert [line.action for line in shown] == ["become_leader", "append", "truncate", *["append"] * 5]


@pytest.mark.parametrize("specs", [GROUP, GROUP[1:]])
@pytest.mark.parametrize(
    "state",
    [
        {"partitions[0].committed": 40, "partitions[1].committed": 7},
        {"partitions": [{"committed": 40}, {"committed": 7}, {"committed": None}]},
        {"partitions": {"1": {"committed": 7}, "0": {"committed": "40"}}},
    ],
)
@pytest.mark.parametrize(
    ("text", "rules"),
    [
        ("fetch_offset 0 40; fetch_offset 1 7; resume a 0 40; process 0 40; commit a 7 0 41; fetch_offset 0 41", []),
        ("fetch_offset 0 7", ["fetch_returns_last_commit"]),
        ("fetch_offset 1 None", ["fetch_returns_last_commit"]),
        ("commit a 7 0 41; fetch_offset 0 40", ["fetch_returns_last_commit"]),
        ("resume a 0 41", ["resumes_at_commit"]),
        ("process 0 40; commit a 7 0 42", ["commit_after_processing"]),
    ],
)
def test_later_steps_are_checked_against_the_offsets_with_which_a_trace_begins(specs, state, text, rules):
    steps = [{"action": "initial", "state": state}, *steps_of(f"assign a 7 [0,1]; {text}")]
    result = check_trace(steps, *specs)
    assert (result.verdict, broken_rules(result)) == ("violated" if rules else "holds", rules)


def test_a_given_offset_is_no_step_and_gives_no_other_field():
    initial = {"action": "initial", "state": {"partitions[0].committed": 40}}
    steps = steps_of("assign a 7 [0]; fetch_offset 0 40")
    assert check_trace([initial, *steps], "offsets_contract", require=["reset_offset"]).verdict == "unknown"
    initial["state"]["partitions[0].owned_since"] = 3
    assert check_trace([initial, *steps], "offsets_contract").verdict == "violated"
