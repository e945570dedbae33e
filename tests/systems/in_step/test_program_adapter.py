"""A spec drives a program over a pipe."""

import re
import runpy
import shutil
import sys
from pathlib import Path

import pytest
from hypothesis import settings

from logproof import Int, Record, SetOf, Spec, UserError, action, assert_in_step, program_adapter, state_machine
from logproof.checkers.host.clock import sleep
from logproof.systems.faults.process_tree import command_line_of

PAGE = (Path(__file__).parents[3] / "docs/guides/your-code.md").read_text(encoding="utf-8")
NODE = Int(0, 1)
INITIAL = """read line; echo '{"state": {"seen": []}}'; read line"""
SET = """
import json, sys
seen = []
for line in sys.stdin:
    node = json.loads(line).get("parameters", {}).get("node")
    refused = node in seen
    if node is not None and not refused:
        seen.insert(0, node)
    print(json.dumps({"refused": refused, "state": {"seen": seen}}), flush=True)
"""


class State(Record):
    """The nodes that were seen."""

    seen = SetOf(NODE)


@action(node=NODE)
def see(s, node):
    if s.seen >> node & 1:
        return False
    s.seen = s.seen | 1 << node
    return True


SPEC = Spec("nodes", "Each node is seen once.", State, lambda _: None, (see,))


def python(source):
    return program_adapter([sys.executable, "-I", "-S", "-c", source])


@pytest.mark.skipif(shutil.which("node") is None, reason="install Node.js")
def test_the_example_of_the_guide_passes_and_needs_its_comparison(tmp_path, monkeypatch):
    program, example = re.findall(r"(?s)```(?:js|py)\n(.*?)```", PAGE)
    monkeypatch.chdir(tmp_path)
    Path("example.py").write_text(example, encoding="utf-8")
    test = runpy.run_path("example.py")["test_the_store_refuses_old_tokens"]
    Path("store.js").write_text(program, encoding="utf-8")
    test()
    Path("store.js").write_text(program.replace("parameters.token < highest", "false"), encoding="utf-8")
    (message,) = re.findall(r"the test fails with `(it takes .*?)`", PAGE)
    with pytest.raises(AssertionError, match=re.escape(message)):
        test()


def test_a_right_program_takes_and_refuses_steps_and_has_its_set_in_any_order():
    tried = assert_in_step(SPEC, python(SET), length=2)
    assert (tried.steps, tried.refused) == ({"see": 6}, {"see": 2})


@pytest.mark.parametrize(
    ("right", "wrong", "message"),
    [
        ("refused = node in seen", "refused = False", r"it takes see\(node=0\), which the spec refuses"),
        ("refused = node in seen", "refused = node == 1 or node in seen", r"it refuses see\(node=1\)"),
        (" and not refused", "", r"after refusing see\(node=0\), seen is \[0, 0\], not \[0\]"),
    ],
)
def test_a_wrong_program_is_out_of_step(right, wrong, message):
    with pytest.raises(AssertionError, match=message):
        assert_in_step(SPEC, python(SET.replace(right, wrong)), length=2)


def test_hypothesis_drives_a_program():
    case = state_machine(SPEC, python(SET.replace("refused = node in seen", "refused = False"))).TestCase
    case.settings = settings(case.settings, max_examples=10, stateful_step_count=4, database=None, deadline=None)
    with pytest.raises(AssertionError, match="which the spec refuses"):
        case().runTest()


@pytest.mark.parametrize(
    ("script", "message"),
    [
        (f"{INITIAL}; wait", r"prints no whole line within 0.5 s(?s:.*)the reason"),
        (f"{INITIAL}; printf half; wait", r"no whole line .*it has printed 'half'"),
        (f"{INITIAL}; exit 3", r'"node": 0}}, sh (?s:.*) exits with code 3\nthe end of its stderr:\n    the reason'),
        (f"{INITIAL}; kill -9 $$", "is ended by signal 9"),
        (f"{INITIAL}; echo listening; wait", "prints 'listening', and not one line such as"),
        (f"""{INITIAL}; echo '{{"refuse": true, "state": {{"seen": []}}}}'; wait""", "and not one line"),
        (f"""{INITIAL}; echo '{{"refused": "no", "state": {{"seen": [0]}}}}'; wait""", "and not one line"),
        ("""yes '{"state": {"seen": []}}'""", "one line such as"),
        ("""read line; echo '{"state": {"seen": [1]}}'; wait""", r"initially, seen is \[1\]"),
        (f"timeout 60 sleep 60 & echo $! >> $0; sleep 0.1; {INITIAL}; exit 4", "exits with code 4"),
        (f"setsid sleep 60 & echo $! >> $0; sleep 0.1; {INITIAL}; wait", "no whole line"),
        ("head -c 300000 /dev/zero | tr '\\0' x >&2; echo end >&2", r"its stderr:\n    x{1996}end$"),
        ("exit 0", 'after the line {"action": "initial"}(?s:.*) exits with code 0'),
    ],
)
def test_a_program_that_misbehaves_fails_and_leaves_no_process(script, message, tmp_path):
    pids = tmp_path / "pids"
    command = ["sh", "-c", f"sleep 60 >/dev/null & echo $$ $! >> {pids}; echo the reason >&2; {script}", pids]
    with pytest.raises(AssertionError, match=message) as failure:
        assert_in_step(SPEC, program_adapter(command, timeout_seconds=0.5), length=1)
    started = list(map(int, pids.read_text().split()))
    for _ in range(100):  # a killed process takes a moment to end
        sleep(0.01 * any(map(command_line_of, started)))
    assert list(filter(command_line_of, started)) == [], failure


@pytest.mark.parametrize(
    ("command", "options", "message"),
    [
        ("node store.js", {}, "must be a list"),
        ([], {}, "must be a list"),
        (["sh", 1], {}, "must be a list"),
        (["sh"], {"timeout_seconds": 0}, "timeout_seconds=0"),
        (["./no-such-program"], {}, "can't be started"),
    ],
)
def test_a_wrong_argument_is_named(command, options, message):
    with pytest.raises(UserError, match=message):
        assert_in_step(SPEC, program_adapter(command, **options), length=1)
