"""Verdicts, bounds, messages and bad input of `logproof check --spec`."""

import gzip
import json
import re

import pytest

import logproof
from logproof import UserError
from tests.command_line import logproof as run
from tests.command_line import logproof_json
from tests.systems.traces import long_traces
from tests.systems.traces.long_traces import step, write
from tests.systems.traces.toys import LEASE, MAIL, TIMER
from tests.tree import ROOT


def check(spec, *steps, **options):
    (result,) = logproof.check_trace(steps, spec, **options).specs
    return result


def handovers(*clients):
    return [line for client in clients for line in (step("acquire", client=client), step("expire"))]


# ------------------------------------------------------------------------------------------------------------- verdicts


def test_a_guard_is_named_with_its_place_and_values():
    result = check(LEASE, *handovers("b-7", "b-10"), step("write", client="b-10"), step("write", client="b-7"))
    assert (result.verdict, result.mismatch.line.number, result.steps) == ("violated", 6, 5)
    assert re.fullmatch(
        r"s.held\[client\] < s.written and \(not UNFENCED\) \(toys.py:\d+\), where s.held\[client\] is 1, "
        r"client is b-7, s.written is 2",
        str(result.mismatch.conditions[0]),
    )


def test_with_the_bug_of_the_spec_the_property_is_named():
    steps = *handovers(0, 1), step("write", client=1), step("write", client=0)
    assert check(LEASE, *steps, bugs=["unfenced"]).mismatch.property == "newest_write_wins"


@pytest.mark.parametrize("state", [{"held[b]": 2}, {'held["b"]': 2}, {"held": {"b": 2}}])
def test_a_field_that_differs_is_named(state):
    mismatch = check(LEASE, step("acquire", state, client="b")).mismatch
    assert mismatch.reason == "held[b] is 2 in the trace, but 1 in the spec"


def test_an_early_choice_is_revised_by_a_late_line():
    steps = step("acquire"), step("expire"), *handovers("a", "a"), step("acquire", {"held[b]": 1}, client="c")
    assert check(LEASE, *steps).verdict == "holds"


def test_hidden_actions_happen_only_if_they_are_named():
    steps = step("acquire", client=0), step("acquire", client=1)
    assert check(LEASE, *steps).verdict == "violated"
    result = check(LEASE, *steps, hidden=["expire"])
    assert (result.verdict, result.hidden, result.never_occurred) == ("holds", {"expire": 1}, ("expire", "write"))


def test_a_search_that_is_cut_off_has_no_verdict():
    result = check(LEASE, step("write", {"written": 9}), hidden=["acquire", "expire"], max_steps=20)
    assert (result.verdict, "cut off" in result.reason) == ("unknown", True)


def test_an_empty_trace_has_no_verdict(tmp_path):
    (tmp_path / "empty.jsonl").write_text("\n")
    assert logproof.check_trace(tmp_path / "empty.jsonl", LEASE).verdict == "unknown"


@pytest.mark.parametrize(
    ("line", "verdict"),
    [
        (step("receive", {"servers[1].last": {"kind": "PING"}, "servers[1].log": [2]}, message={"value": 2}), "holds"),
        (step("receive", {"network": [{"value": 2}], "servers[1].last": None}), "holds"),
        (step("receive", {"network": [{}, {}]}), "violated"),
        (step("receive", {"servers[0].log[1]": 0}), "violated"),
        (step("receive", {"servers[1].last.value": 0}, message={"to": 0}), "violated"),
        (step("receive", message={"value": 0}), "violated"),
        (step("lose"), "violated"),
        (step("send", kind=2), "violated"),
    ],
)
def test_containers_and_elements(line, verdict):
    sends = step("send", kind="PING", to=1, value=2), step("send", kind=1, to=0, value=1)
    assert check(MAIL, step("initial", is_eager=True), *sends, line).verdict == verdict


def test_several_specs_get_the_steps_that_they_have():
    steps = (
        step("assign", member="m", generation=1, partitions=["t-0"]),
        step("fetch_offset", partition="t-0", offset=3),
    )
    result = logproof.check_trace(steps, "group_contract", "offsets_contract")
    assert [(one.verdict, one.steps) for one in result.specs] == [("holds", 1), ("violated", 1)]


# --------------------------------------------------------------------------------------------------------------- bounds


def test_bounds_grow_far_beyond_their_limits():
    result = check(LEASE, *handovers(*(f"client-{number}" for number in range(100))))
    assert (result.verdict, result.bounds["clients"]) == ("holds", 100)


def test_a_bound_grows_for_hidden_steps():
    assert (
        check(LEASE, step("write", {"written": 12}, client=0), hidden=["acquire", "expire"], clients=2).verdict
        == "holds"
    )


def test_an_id_that_the_trace_never_names_may_exist():
    steps = *handovers("a", "b"), step("acquire", {"held": {"a": 1, "b": 2}})
    assert (check(LEASE, *steps).verdict, check(LEASE, *steps, clients=2).verdict) == ("holds", "violated")


def test_a_size_that_was_set_is_no_reason_for_a_violation():
    result = check(LEASE, *handovers(0, 1, 0), tokens=2)
    assert (result.verdict, result.reason) == (
        "unknown",
        "the line is refused only because the bound tokens is set to 2",
    )


def test_a_bound_that_is_a_rule_keeps_its_value_while_others_grow():
    result = check(TIMER, *[step("ring")] * 20, hidden=["tick"])
    assert result.verdict == "holds"
    result = check(TIMER, *[step("tick"), step("tick"), step("ring")] * 20)
    assert (result.verdict, result.bounds["duration"]) == ("holds", 2)


@pytest.mark.parametrize(
    ("steps", "bound", "right", "wrong"),
    [([step("tick")] * 3 + [step("ring")], "duration", 3, 4), ([step("retry")] * 2, "retries", 2, 1)],
)
def test_a_rule_with_another_value_must_be_set(steps, bound, right, wrong):
    result = check(TIMER, *steps)
    assert (result.verdict, f"--set {bound}=N" in result.reason) == ("unknown", True)
    assert [check(TIMER, *steps, **{bound: value}).verdict for value in (right, wrong)] == ["holds", "violated"]


def test_a_full_container_is_no_violation():
    result = check(TIMER, step("fill"), step("fill"))
    assert (result.verdict, result.reason.startswith("slots is full at its capacity of 1")) == ("unknown", True)


@pytest.mark.parametrize(
    ("spec", "trace"), [("replication", long_traces.of_replication), ("isr_contract", long_traces.of_isr_contract)]
)
def test_a_long_trace_holds_until_a_step_is_missing(spec, trace):
    steps = list(trace(210))
    assert check(spec, *steps).verdict == "holds"
    last_copy = max(index for index, one in enumerate(steps) if one["action"] in ("follower_fetch", "append"))
    result = check(spec, *steps[:last_copy], *steps[last_copy + 1 :])
    assert (result.verdict, result.mismatch.guarantees) == ("violated", ("REP-3",))


# ---------------------------------------------------------------------------------------------------------------- files


@pytest.mark.parametrize(
    ("line", "message"),
    [
        ('{"action": "aquire"}', "lease has no action 'aquire'; did you mean acquire?"),
        ('{"action": "write", "parameters": {"clients": 0}}', "write has no parameter 'clients'; did you mean client?"),
        ('{"action": "write", "state": {"writen": 0}}', "the state has no field 'writen'; did you mean written?"),
        ('{"action": "write", "state": {"written": "one"}}', 'written is "one": it must be an integer'),
        ('{"action": "write", "state": {"written": true}}', "written is true: it must be an integer"),
        ('{"action": "write", "state": {"written[0]": 1}}', "written is neither an array nor a sequence"),
        ('{"action": "write", "state": {"held": 1}}', "held is 1: it must be a list"),
        ('{"action": "write", "state": {"": 1}}', "'' is no field"),
        ('{"action": "write", "written": 0}', "'written' is a field of the spec"),
        ('{"action": "write", "parameters": [0]}', "it must be an object"),
        ('{"action": "write", "parameters": {"client": null}}', "client is null: it must be a number or a name"),
        ('{"action": "initial"}', "only the first line"),
        ('{"action": "wri', "each line must be one object"),
        ('{"acton": "write", "parameters": {}}', "is no step"),
    ],
)
def test_bad_input_is_refused_with_its_line(tmp_path, line, message):
    path = tmp_path / "trace.jsonl"
    path.write_text(f'{{"action": "expire"}}\n\n{line}\n{{"action": "expire"}}\n')
    with pytest.raises(UserError, match=f"trace.jsonl:3: .*{re.escape(message)}"):
        logproof.check_trace(path, LEASE)


@pytest.mark.parametrize(
    "encode", [lambda text: text.encode("utf-8-sig"), lambda text: gzip.compress(text.encode("utf-16"))]
)
def test_files_are_read_as_they_are_saved(tmp_path, encode):
    lines = (json.dumps(one | {"level": "info"}) for one in handovers("é"))
    (tmp_path / "trace").write_bytes(encode("\r\n".join(lines)))
    result = logproof.check_trace(tmp_path / "trace", LEASE)
    assert (result.verdict, result.ignored_keys) == ("holds", ("level",))


def test_files_are_merged_by_their_clocks(tmp_path):
    def verdict(*clocks):
        lines = [one | {"clock": clock} for one, clock in zip(handovers(0, 1), clocks, strict=True)]
        files = write(tmp_path / "service", lines[1::2]), write(tmp_path / "clients", lines[::2])
        return logproof.check_trace(files, LEASE).verdict

    assert (verdict(1, 2, 3, 4), verdict(1, 3, 2, 4)) == ("holds", "violated")
    with pytest.raises(UserError, match="clients:2: the clock goes back from 3 to 1"):
        verdict(3, 2, 1, 4)
    with pytest.raises(UserError, match='service:1: "clock" is missing'):
        verdict(1, None, 3, 4)


def test_the_trace_of_the_guide_is_checked_as_shown(tmp_path, monkeypatch):
    page = (ROOT / "docs" / "guides" / "implementation.md").read_text(encoding="utf-8")
    monkeypatch.chdir(tmp_path)
    (tmp_path / "trace.jsonl").write_text(re.search(r"(?s)```json\n(.*?)```", page)[1])
    code, lines = run("check", "trace.jsonl", "--spec", "isr_contract")
    assert (code, "\n".join(lines[:2]) in page, "member is c" in "".join(lines)) == (1, True, True)
    code, result = logproof_json("check", "trace.jsonl", "--spec", "isr_contract")
    assert (result["verdict"], result["specs"][0]["mismatch"]["line"]) == ("violated", 5)
    assert run("check", "trace.jsonl", "--spec", "isr_contract", "--hidden", "append,truncate")[0] == 0
    for wrong in (("--level", "linearizable"), ("--hidden", "apend"), ("--set", "replicas=2"), ("--set", "replica=3")):
        assert run("check", "trace.jsonl", "--spec", "isr_contract", *wrong)[0] == 2
