"""Small recordings of applications, each with the result that is right for it."""

from pathlib import Path

import pytest

from tests.checkers.history.histories import before_account
from tests.command_line import logproof, logproof_json

FIELD = Path(__file__).parent / "field"
COLUMNS = ("topic", "group", "acknowledged", "delivered", "delivered_more_than_once", "missed", "not_read_yet")


def files(pattern):
    return sorted(FIELD.glob(f"{pattern}*"))


def table(found):
    return [tuple(row[name] for name in COLUMNS) for row in found["account"]["table"]]


@pytest.mark.parametrize(
    ("name", "options", "failures"),
    [
        ("01", "", ["lost_write", "unseen"]),
        ("01", "--partial", []),
        ("02", "", []),
        ("03b", "--partial", []),
        ("03b", "--partial --fail-on offset_jump", ["offset_jump"]),
        ("04", "", ["phantom_read", "not_linearizable"]),
        ("04", "--partial", []),
        ("06", "", ["lost_write", "unseen"]),
        ("06", "--compacted t", []),
        ("06", "--retention t-0=1", []),
        ("08", "", []),
        ("10", "", ["missed_by_group"]),
        ("10", "--partial", ["missed_by_group"]),
        ("12_", "", ["poll_skip"]),
        ("12b", "", ["poll_skip"]),
        ("12_", "--partial", ["poll_skip"]),
        ("14", "", []),
        ("14", "--pipeline in:out", ["missing_output"]),
        ("14", "--pipeline in:out --partial", ["missing_output"]),
        ("15", "", []),
        ("verifiable", "--ends-early", []),
        ("verifiable", "--no-partial", ["unseen"]),
    ],
)
def test_the_verdict_is_right(name, options, failures):
    code, found = logproof_json("check", *files(name), *options.split())
    assert (int(bool(failures)), failures) == (code, [each["name"] for each in found["failures"]])


@pytest.mark.parametrize(("name", "option"), [("01", "--partial"), ("04", "--partial"), ("06", "--compacted t")])
def test_the_first_lines_name_the_option_under_which_nothing_is_violated(name, option):
    assert any(line.endswith(f": use {option}.") for line in logproof("check", *files(name))[1][:4])
    assert option.split() in logproof_json("check", *files(name))[1]["would_hold_with_options"]


def test_no_option_is_named_that_would_not_help():
    assert [] == logproof_json("check", *files("14"), "--pipeline", "in:out")[1]["would_hold_with_options"]
    assert ["--partial"] not in logproof_json("check", *files("10"))[1]["would_hold_with_options"]


def test_a_jump_is_named_with_what_could_explain_it():
    lines = logproof("check", *files("03b"), "--partial")[1]
    assert "holds, with 1 jump in the offsets of a reader" == lines[0]
    assert (
        "jumps over offsets 31105 to 52553 of t-44 (21,449 offsets). That could be retention"
        in before_account(lines)[-1]
    )


def test_the_group_that_missed_messages_is_named_in_every_form(tmp_path):
    code, lines = logproof("check", *files("10"), "--html", tmp_path / "page.html")
    assert (1, "violated: group billing missed 2 of 3 acknowledged messages of t") == (code, lines[0])
    assert ["t", "billing", "3", "1", "0", "2", "0"] in [line.split() for line in lines]
    found = logproof_json("check", *files("10"))[1]
    assert [("t", "audit", 3, 3, 0, 0, 0), ("t", "billing", 3, 1, 0, 2, 0)] == table(found)
    (evidence,) = found["anomalies"]["missed_by_group"]
    assert ("billing", [[1, 2]], 3) == (evidence["group"], evidence["offsets"], evidence["committed"])
    page = (tmp_path / "page.html").read_text(encoding="utf-8")
    assert "Group billing missed 2 of 3" in page
    assert "".join(f'<td class="short">{cell}</td>' for cell in ("t", "billing", 3, 1, 0, 2, 0)) in page


def test_the_input_without_an_output_is_named():
    found = logproof_json("check", *files("14"), "--pipeline", "in:out")[1]
    assert [("in-0", 1, 2)] == [
        (each["key"], each["offset"], each["value"]) for each in found["anomalies"]["missing_output"]
    ]


def test_the_verifiable_tools_have_an_unread_message_and_an_unknown_outcome():
    found = logproof_json("check", *files("verifiable"))[1]
    assert [("orders", "(unnamed group)", 2, 1, 0, 0, 1)] == table(found)
    assert 1 == found["account"]["unknown_sends"]


@pytest.mark.parametrize("name", ["console-consumer", "export"])
def test_two_messages_are_read(name):
    code, lines = logproof("check", *files(name))
    assert 0 == code
    assert "2 messages read" in before_account(lines)[-1]
    assert before_account(lines)[-1].endswith("offsets 0 to 1")


def test_both_have_the_same_messages():
    code, found = logproof_json("check", *files("console-consumer"), *files("export"))
    assert (0, {}, ["orders", "orders"]) == (code, found["counts"], [row[0] for row in table(found)])
