"""Names, values and file names in a recording can't steer the terminal or a CI service, whatever `check` prints."""

import json

import pytest

from tests.checkers.history.histories import events
from tests.command_line import logproof

EVIL = "x\x1b[31m\n::error::no ##[error]\u202e " + "y " * 60 + "::error::z"


def call(f, requested, reported=None, process=EVIL, **fields):
    return [
        (process, "invoke", f, requested, fields),
        (process, "ok", f, requested if reported is None else reported, fields),
    ]


KEY = f"{EVIL}-0"
SENT = call(
    "send", [["send", KEY, f"{EVIL}{n}"] for n in range(3)], [["send", KEY, [n, f"{EVIL}{n}"]] for n in range(3)]
)
POLLED = call("poll", [["poll"]], [["poll", {KEY: [[0, f"{EVIL}0"], [2, EVIL], [9, EVIL]]}]], group=EVIL)
RECORDINGS = {
    "loss during a fault": events((1, "info", "fault", EVIL), *SENT, *POLLED, *call("commit", {KEY: 3}, group=EVIL)),
    "unknown function": events(*SENT, *call(EVIL, 1)),
    "mutex": events(*call("acquire", None, key=EVIL), *call("acquire", None, process=2, key=EVIL)),
    "register": events(*call("read", None, EVIL, key=EVIL)),
    "queue": events(*call("enqueue", EVIL, key=EVIL), *call("dequeue", None, key=EVIL)),
    "export": [
        {"topic": EVIL, "partition": 0, "offset": at, "value": f"{EVIL}{n}", "group": EVIL}
        for n, at in enumerate((0, 0, 9))
    ],
}


@pytest.mark.parametrize("name", RECORDINGS)
def test_no_line_has_an_escape_or_a_command(name, tmp_path):
    path = tmp_path / "a\x1b[2J\n::error::b"
    path.write_text("".join(f"{json.dumps(line)}\n" for line in RECORDINGS[name]), encoding="utf-8")
    code, lines = logproof("check", path, "--verbose", "--html", tmp_path / "page.html")
    assert code
    assert any("::error::" in line for line in lines)
    assert [] == [line for line in lines if not line.isprintable() or line.lstrip().startswith("::") or "##[" in line]
