"""Maelstrom's histories: keys that change their type, polls without results, and counters that are right in the end."""

import pytest

from tests.command_line import logproof_json

SENT = [(0, "send", '[[:send "0" 1]]', '[[:send "0" [0 1]]]'), (0, "assign", '["0"]', '["0"]')]
POLLED = '[[:poll {"0" [[0 1]]}]]'
LAST = [(1, "assign", "[0]", "[0]"), (1, "poll", "[[:poll]]", "[[:poll]]")]


def edn(*operations):
    return "".join(
        f"{{:type :{type_}, :process {process}, :f :{f}, :value {value}}}\n"
        for process, f, requested, response, *outcome in operations
        for type_, value in (("invoke", requested), (outcome[0] if outcome else "ok", response))
    )


def check(path, *options):
    return logproof_json("check", path, *options)[1]


@pytest.mark.parametrize(("before", "verdict"), [("[[:poll {}]]", "unknown"), (POLLED, "holds")])
def test_a_poll_without_a_result_may_have_returned_what_is_missing(tmp_path, before, verdict):
    (tmp_path / "history.edn").write_text(edn(*SENT, (0, "poll", "[[:poll]]", before), *LAST))
    found = check(tmp_path / "history.edn")
    assert (found["verdict"], "1 poll" in [each["what"] for each in found["not_examined"]]) == (verdict, True)


@pytest.mark.parametrize(("result", "verdict"), [(POLLED, "holds"), ('[[:poll {"0" [[0 2]]}]]', "violated")])
def test_the_directory_of_a_test_has_the_result(tmp_path, result, verdict):
    test = tmp_path / "latest"
    test.mkdir()
    (test / "history.edn").write_text(edn(*SENT, *LAST))
    text = "".join(
        f"{process}\t:invoke\t:{f}\t{requested}\n{process}\t:ok\t:{f}\t{response}\n"
        for process, f, requested, response in (*SENT, LAST[0], (1, "poll", "[[:poll]]", result))
    )
    (test / "history.txt").write_text(text)
    assert check(test)["verdict"] == check(tmp_path)["verdict"] == verdict


@pytest.mark.parametrize(("final", "verdict"), [(4, "holds"), (1, "holds"), (11, "holds"), (5, "violated")])
def test_the_final_reads_of_a_counter_are_checked_by_themselves(tmp_path, final, verdict):
    adds = (0, "add", 4, 4), (2, "add", -3, -3, "info"), (3, "add", 10, 10, "info"), (4, "add", 1, 1, "fail")
    (tmp_path / "h").write_text(edn(*adds, (1, "read", "nil", 0), (1, "read", "nil", f"{final}, :final? true")))
    assert check(tmp_path / "h")["verdict"] == "violated"
    assert check(tmp_path / "h", "--fail-on", "wrong_final_read")["verdict"] == verdict
