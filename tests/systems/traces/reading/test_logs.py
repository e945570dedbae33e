"""A system's log is read as it is, and no verdict rests on what was left aside.

The samples are the output of small programs that log the same steps with Go's log/slog, structlog behind Python's
logging, two templates of log4j's JsonTemplateLayout, and Rust's tracing-subscriber.
"""

import json
from functools import partial
from itertools import permutations
from pathlib import Path

import pytest

from logproof import UserError, check_trace
from logproof.systems.traces.logged_values import as_clock
from tests.systems.traces.long_traces import write
from tests.systems.traces.short_traces import broken_rules, steps_of

SAMPLES = Path(__file__).with_name("samples")
RIGHT = "change_isr ['a','b']; become_leader a 1; append a x; append b x; advance_high_watermark a 1"


@pytest.fixture
def check_log(tmp_path):
    def check(*lines, settings="", spec="isr_contract"):
        (tmp_path / "logproof.toml").write_text(f"[trace]\n{settings}")
        (tmp_path / "log").write_text("\n".join(line if isinstance(line, str) else json.dumps(line) for line in lines))
        return check_trace(tmp_path / "log", spec)

    return check


@pytest.mark.parametrize("name", ["slog", "structlog", "log4j-JsonLayout", "log4j-EcsLayout", "tracing"])
def test_the_lines_of_real_loggers(check_log, name):
    lines = (SAMPLES / f"{name}.txt").read_text().splitlines()
    result = check_log(*lines, settings='order = "clock"')
    (spec,) = result.specs
    assert (spec.verdict, spec.steps, spec.guessed_parameters) == ("holds", 6, {})
    assert (spec.streams, spec.bounds["replicas"]) == (("topic orders, partition 0",), 2)
    assert result.skipped_lines == {"without JSON": 1, '"listening"': 1}
    assert broken_rules(check_log(*lines[:-2], lines[-1])) == ["isr_has_committed"]
    assert check_log(*lines, lines[-1][:-1]).skipped_lines["torn at the end of a file"] == 1
    with pytest.raises(UserError, match="log:1: this step is no valid JSON"):
        check_log(lines[-1][:-1], *lines)
    with pytest.raises(UserError, match=r"log:6: .* no action 'apend'; did you mean append"):
        check_log(*(line.replace("append", "apend") for line in lines))


@pytest.mark.parametrize(
    "write",
    [json.dumps, partial(json.dumps, indent=2), lambda steps: "\n".join(json.dumps(step, indent=2) for step in steps)],
    ids=["array", "indented array", "indented objects"],
)
def test_steps_in_an_array_or_indented_are_judged_as_lines(check_log, write):
    lines = (SAMPLES / "slog.txt").read_text().splitlines()
    steps = [json.loads(line) for line in lines if line.startswith("{") and "listening" not in line]
    (spec,) = check_log(write(steps)).specs
    assert (spec.verdict, spec.steps) == ("holds", 6)
    assert broken_rules(check_log(write([*steps[:-2], steps[-1]]))) == ["isr_has_committed"]
    with pytest.raises(UserError, match="the text ends within"):
        check_log(write(steps)[:-1])


@pytest.mark.parametrize("indent", [None, 2])
def test_an_array_within_an_object_is_not_taken_for_one_step(check_log, indent):
    steps = [{"action": "append", "parameters": {"replica": "a", "record": record}} for record in range(3000)]
    with pytest.raises(UserError, match='log:1: the steps are in an array under "steps"; give only that array'):
        check_log(json.dumps({"steps": steps}, indent=indent))


def test_settings_rename_events_and_fields(check_log):
    settings = """
        events = {"elected" = "become_leader", "wrote" = "append", "hw moved" = "advance_high_watermark"}
        [trace.fields]
        op = "action"
        "node.id" = "replica"
        become_leader = {n = "epoch"}
        append = {n = "record"}
        advance_high_watermark = {n = "high_watermark"}
    """
    lines = [{"op": op, "node": {"id": 3}, "n": n} for op, n in (("elected", 1), ("wrote", 8), ("hw moved", "2"))]
    mismatch = check_log(*lines, settings=settings).specs[0].mismatch
    assert str(mismatch.line) == "advance_high_watermark(replica=3, high_watermark=2)"


@pytest.mark.parametrize(
    ("settings", "message"),
    [
        ('events = {wrote = "apend"}', "did you mean append"),
        ('fields = {high_watermark = "hw"}', "the name in your log"),
        ("omit_zeros = true", "unknown field `omit_zeros`"),
        ("ignore = 3", "Expected `array`"),
        ("events =", "not valid TOML"),
    ],
)
def test_wrong_settings_are_refused(check_log, settings, message):
    with pytest.raises(UserError, match=message):
        check_log(*steps_of(RIGHT), settings=settings)


def test_missing_zeros_are_counted_or_filled_in(check_log):
    steps = steps_of("assign a 1 [0]; commit a 1 0 5; fetch_offset")
    (guessed,) = check_log(*steps, spec="offsets_contract").specs
    assert guessed.guessed_parameters == {"fetch_offset.partition": 1, "fetch_offset.offset": 1}
    assert check_log(*steps, spec="offsets_contract", settings="omits_zeros = true").verdict == "violated"


@pytest.mark.parametrize(
    ("lines", "name"),
    [
        (steps_of("advance_high_watermark a", hw=7), "hw"),
        ([{"msg": "append", "replica": "a", "record": name, "shard": name} for name in "yz"], "shard"),
        ([{"op": "truncate", "replica": "b", "end_offset": 0}], "op"),
        ([{"action": "cut", "parameters": {"replica": "b", "end_offset": 0}}], "cut"),
    ],
)
def test_no_verdict_rests_on_what_was_ignored(check_log, lines, name):
    (result,) = check_log(*steps_of(RIGHT), *lines).specs
    assert (result.verdict, repr(name) in result.reason) == ("unknown", True)
    assert check_log(*steps_of(RIGHT), *lines, settings=f'ignore = ["{name}"]').verdict == "holds"


def with_clocks(*clocks):
    return [step | {"clock": clock} for step, clock in zip(steps_of(RIGHT), clocks, strict=True)]


@pytest.mark.parametrize(("clock", "verdict"), [(3, "holds"), (4, "holds"), (5, "violated")])
def test_equal_clocks_may_have_any_order_whatever_the_order_of_the_files(tmp_path, clock, verdict):
    leader = with_clocks(1, 2, 3, clock, 4)
    follower = [leader.pop(3)]
    for first, second in permutations("ab"):
        files = write(tmp_path / first, leader), write(tmp_path / second, follower)
        assert check_trace(files, "isr_contract").verdict == verdict


def test_lines_against_their_clocks_need_a_setting(check_log):
    settings = "", 'order = "clock"', 'order = "lines"'
    verdicts = [check_log(*with_clocks(1, 2, 3, 9, 4), settings=text).verdict for text in settings]
    assert verdicts == ["unknown", "violated", "holds"]


def test_an_empty_file_may_be_a_missing_replica(tmp_path):
    steps = steps_of("become_leader a 1; append a x; advance_high_watermark a 1", clock=1)
    files = write(tmp_path / "a", steps), write(tmp_path / "b", [])
    assert check_trace(files, "majority_contract").verdict == "unknown"
    assert check_trace(files, "majority_contract", replicas=2).verdict == "violated"


def test_times_in_different_units_are_not_merged(tmp_path):
    first = write(tmp_path / "a", steps_of("append a x", ts=1798623194.5))
    second = write(tmp_path / "b", steps_of("append b x", time="2026-12-30T09:00:00Z"))
    with pytest.raises(UserError, match="different units"):
        check_trace([first, second], "isr_contract")


def test_a_bare_message_is_no_step(check_log):
    result = check_log(*steps_of(RIGHT), {"level": "INFO", "msg": "restart"})
    assert (result.specs[0].steps, result.skipped_lines) == (5, {'"restart"': 1})


def test_times_keep_their_zones_and_nanoseconds():
    assert as_clock("1970-01-01T02:00:01.000000007+02:00") == 1_000_000_007
    assert as_clock("1970-01-01 00:00:01,5") == as_clock({"epochSecond": 1, "nanoOfSecond": 500_000_000})
    assert as_clock("1970-13-01T00:00:00Z") is None
