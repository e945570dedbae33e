"""The command line: exit codes, what it prints, what it says about input that can't be used."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from pathlib import Path
from typing import Any, NoReturn

import pytest

from logproof.checkers.counterexample.file_format import load
from logproof.checkers.explore.search import breadth_first as search
from logproof.checkers.explore.search import checkpoint
from logproof.checkers.host.cache_folder import cache_folder
from logproof.cli.main import main
from logproof.specs.catalogue import NAMES
from tests.checkers import toys
from tests.checkers.explore.searches import BREAKS_DEPTH, BREAKS_STRONG_ISR
from tests.command_line import logproof, logproof_json

BOUNDS = ("replicas=2", "log_size=2", "max_records=2", "max_leader_epoch=1")
SMALL = (*(argument for bound in BOUNDS for argument in ("--set", bound)), "--no-symmetry")
REPLICATION = ("explore", "replication", *SMALL)
BROKEN = (*REPLICATION, "--bug", BREAKS_STRONG_ISR, "--property", "strong_isr")


# -------------------------------------------------------------------------------------------------------------- explore


def test_a_spec_that_holds_exits_with_0() -> None:
    code, found = logproof_json(*REPLICATION)
    assert code == 0
    expected: dict[str, Any] = {
        "spec": "replication",
        "variant": "fixed",
        "ablation": None,
        "bounds": {"replicas": 2, "log_size": 2, "max_records": 2, "max_leader_epoch": 1},
        "verdict": "holds",
        "property": None,
        "reason": None,
        "distinct_states": 957,
        "transitions": 1800,
        "depth": 14,
        "max_depth": 14,
        "symmetry": False,
        "miss_probability": 0.0,
        "notes": [],
        "saved": None,
    }
    assert expected == {name: found[name] for name in expected}
    assert sum(found["actions"].values()) == found["transitions"]
    assert set(found["reachable"]) == {"record_is_committed", "zombie_leader"}
    assert found["properties"][0] == "strong_isr"
    assert min(found[name] for name in ("seconds", "compile_seconds", "states_per_second", "peak_rss_bytes")) > 0


def test_a_spec_that_is_violated_exits_with_1() -> None:
    code, found = logproof_json(*BROKEN)
    assert code == 1
    assert (found["verdict"], found["property"], found["depth"]) == ("violated", "strong_isr", BREAKS_DEPTH)
    assert found["properties"] == ["strong_isr"]
    assert found["max_depth"] >= found["depth"]


def test_a_search_without_a_verdict_exits_with_2() -> None:
    code, found = logproof_json(*REPLICATION, "--max-states", "100")
    assert code == 2
    assert found["verdict"] == "unknown"
    assert found["reason"].endswith("the limit was 100 (--max-states)")
    assert logproof_json(*REPLICATION, "--max-memory", "64K")[0] == 2


def test_ablations_are_named() -> None:
    code, found = logproof_json(*REPLICATION, "--bug", "unfenced_isr_expand", "--bug", "kip_101_lookup")
    assert (found["variant"], found["ablation"]) == ("fixed", "kip_101_lookup+unfenced_isr_expand")
    assert {"holds": 0, "violated": 1}[found["verdict"]] == code


def test_results_are_printed_as_text() -> None:
    code, lines = logproof(*REPLICATION)
    assert code == 0
    assert lines[0] == "replication (fixed) replicas=2 log_size=2 max_records=2 max_leader_epoch=1"
    assert lines[1].startswith("holds: strong_isr, weak_isr, ")
    assert lines[2] == "957 distinct states, 1,800 transitions, depth 14"
    assert lines[-1].startswith("reachable: record_is_committed at depth ")
    code, lines = logproof(*BROKEN, "--verbose", "--compact", "64", "--jobs", "1")
    assert code == 1
    assert lines[1] == f"violated: strong_isr, by a counterexample of {BREAKS_DEPTH} steps"
    assert any(line.startswith("compact: a state was missed with a probability of at most ") for line in lines)
    assert lines[-1] == f"strong_isr is false after step {BREAKS_DEPTH}"


def test_a_counterexample_is_saved_and_replayed(tmp_path: Path) -> None:
    path = tmp_path / "lost.json"
    code, found = logproof_json(*BROKEN, "--save", str(path))
    assert (1, str(path)) == (code, found["saved"])
    saved = load(path)
    assert (saved.subject, saved.variant, saved.broken) == ("replication", BREAKS_STRONG_ISR, "strong_isr")
    assert saved.depth == BREAKS_DEPTH
    code, lines = logproof("replay", str(path))
    assert code == 1
    assert f"strong_isr is violated after {BREAKS_DEPTH} steps" in lines
    assert len("".join(logproof("replay", str(path), "--verbose")[1])) > len("".join(lines))
    path.write_text(path.read_text().replace(BREAKS_STRONG_ISR, "fixed"))
    code, lines = logproof("replay", str(path))
    assert code == 2
    assert lines[-1].startswith(f"{path}: no longer applies: ")
    assert sum(line.startswith("  steps[") for line in lines) == BREAKS_DEPTH


@pytest.mark.parametrize("flags", [(), ("--liveness",)])
@pytest.mark.parametrize("name", ["ends", "moves"])
def test_property_names_one_liveness_property(flags: tuple[str, ...], name: str) -> None:
    code, found = logproof_json("explore", f"{toys.__file__}:SWING", *flags, "--property", name)
    assert (code, found["properties"]) == (1, [name])


def test_nothing_is_saved_where_nothing_is_violated(tmp_path: Path) -> None:
    path = tmp_path / "none.json"
    code, found = logproof_json(*REPLICATION, "--save", str(path))
    assert (code, found["saved"], path.exists()) == (0, None, False)


def test_a_search_is_resumed_from_its_checkpoint(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(checkpoint, "SAVE_AT_LEAST", 20)
    monkeypatch.setattr(search, "CHUNK_SIZE", 8)
    path = tmp_path / "saved"
    assert logproof(*REPLICATION, "--checkpoint", str(path), "--max-states", "300")[0] == 2
    assert path.exists()
    code, found = logproof_json(*REPLICATION, "--checkpoint", str(path))
    assert (code, found["distinct_states"], found["transitions"]) == (0, 957, 1800)


# ----------------------------------------------------------------------------------------------- a spec of one's own

OWN = '''
"""A lift that may pass the top floor."""

from logproof.specs.language import Int, Record, Spec, action, bound

TOP = bound("top", 3, low=1, high=20, doc="the top floor")


class Lift(Record):
    """Where the lift is."""

    floor = Int(0, 20)


def ground_floor(s):
    """It begins on the ground floor."""


@action(floors=Int(1, 2))
def rise(s, floors):
    """Rise one floor or two."""
    if s.floor >= TOP:
        return False
    s.floor = s.floor + floors
    return True


def below_the_roof(s):
    """The lift stays in the house."""
    return s.floor <= TOP


SPEC = Spec("lift", "A lift.", Lift, ground_floor, (rise,), invariants=(below_the_roof,))
'''


DRAWN = """\
lift, top=3
below_the_roof is violated after 2 steps
  The lift stays in the house.

step │ action         │ state
─────┼────────────────┼────────
0    │ initially      │
1    │ rise(floors=2) │ floor=2
2    │ rise(floors=2) │ floor=4

lift.py:30: s.floor <= TOP is false, where s.floor is 4, TOP is 3
below_the_roof is false after step 2
""".splitlines()


def test_a_spec_in_a_file_of_ones_own_is_explored_saved_and_replayed(tmp_path: Path) -> None:
    path, saved = tmp_path / "lift.py", tmp_path / "saved.json"
    path.write_text(OWN)
    code, found = logproof_json("explore", f"{path}:SPEC", "--save", str(saved))
    assert code == 1
    assert (found["spec"], found["property"], found["depth"]) == ("lift", "below_the_roof", 2)
    assert load(saved).subject == "lift.py:SPEC"
    assert logproof("replay", str(saved)) == (1, DRAWN)


def test_a_counterexample_is_replayed_from_any_folder(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    specs, found, elsewhere = (tmp_path / name for name in ("specs", "found", "else/where"))
    for folder in (specs, found, elsewhere):
        folder.mkdir(parents=True)
    (specs / "lift.py").write_text(OWN)
    monkeypatch.chdir(specs)
    assert logproof("explore", "lift.py:SPEC", "--save", "../found/lift.json")[0] == 1
    monkeypatch.chdir(elsewhere)
    assert logproof("replay", str(found / "lift.json")) == (1, DRAWN)
    moved = tmp_path / "lift.json"
    (found / "lift.json").rename(moved)
    assert logproof("replay", str(moved))[0] == 2
    looked = f"looked for {tmp_path.parent / 'specs/lift.py'}"
    assert looked in capsys.readouterr().err
    assert logproof("replay", str(moved), "--spec", "../../specs/lift.py:SPEC") == (1, DRAWN)


def test_an_error_in_a_custom_spec_is_reported_with_its_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "lift.py"
    path.write_text(OWN.replace("if s.floor >= TOP:", "while s.floor >= TOP:"))
    assert logproof("explore", f"{path}:SPEC")[0] == 2
    assert capsys.readouterr().err.startswith(f"logproof: {path}:22: rise: a `while` loop may never end: write")


# ------------------------------------------------------------------------------------------------------------ bad input


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        (("replication", "--set", "replicas"), "--set replicas: write a bound and an integer, as in --set replicas=3"),
        (("replication", "--set", "replicas=two"), "--set replicas=two: write a bound and an integer"),
        (("replication", "--set", "replicas=\N{SUPERSCRIPT TWO}"), "--set replicas=\N{SUPERSCRIPT TWO}: write a bound"),
        (("replication", "--set", "replicas=0"), "bound replicas=0: must be an integer from 1 to 6 (replicas of the"),
        (("replication", "--set", "replicas=7"), "bound replicas=7: must be an integer from 1 to 6"),
        (("replication", "--set", "brokers=3"), "replication has no bound 'brokers'; it has replicas, log_size, "),
        (("replication", "--bug", "kip_1"), "--bug kip_1: did you mean kip_101"),
        (("replication", "--bug", "kip_101", "--bug", "kip_279"), "--bug kip_279: is a whole version of replication"),
        (
            (*REPLICATION[1:], "--property", "safe"),
            "replication has no property 'safe'; it has strong_isr, weak_isr, ",
        ),
        (("raft",), "unknown spec 'raft'; choose from administration, "),
        (("gone.py:SPEC",), "gone.py: there is no such file"),
        (("gone.py",), "gone.py: name the spec in the file, as in path/to/own_spec.py:SPEC"),
        (("replication", "--jobs", "0"), "--jobs 0: must be 1 or more"),
        (("replication", "--max-states", "0"), "--max-states 0: must be 1 or more"),
        (("replication", "--max-states", "-5"), "--max-states -5: must be 1 or more"),
        (("replication", "--max-memory", "lots"), "--max-memory lots: write a number of bytes, or one with K, M or G"),
        (
            ("replication", "--max-memory", "0"),
            "--max-memory 0: write a number of bytes, or one with K, M or G, as in 4G",
        ),
        (("replication", "--max-memory", "4GB"), "--max-memory 4GB: write a number of bytes"),
        (("replication", "--checkpoint", "no/where"), "--checkpoint no/where: the directory no does not exist"),
        (("replication", "--set", f"replicas={'9' * 5000}"), "--set replicas=999"),
        ((f"{'a' * 300}.py:SPEC",), "aaa"),
        (("replication", "--save", "."), ".: can't be written: it is a directory"),
        ((*BROKEN[1:], "--save", "no/where"), "no/where: can't be written: there is no directory no"),
    ],
)
def test_input_that_cannot_be_used_exits_with_2_and_a_line_that_says_why(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    capsys: pytest.CaptureFixture[str],
    arguments: tuple[str, ...],
    message: str,
) -> None:
    monkeypatch.chdir(tmp_path)
    if "--checkpoint" in arguments:
        arguments = (*arguments, *SMALL)
    code, lines = logproof("explore", *arguments)
    error = capsys.readouterr().err
    assert (code, lines) == (2, [])
    assert error.startswith(f"logproof: {message}")
    assert error.count("\n") == 1


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ((), "the following arguments are required: COMMAND"),
        (("improve",), "invalid choice: 'improve'"),
        (("explore",), "the following arguments are required: SPEC"),
        (("explore", "replication", "--jobs", "two"), "argument --jobs: invalid int value: 'two'"),
        (("explore", "replication", "--compact", "32"), "argument --compact: invalid choice: "),
        (("explore", "replication", "--fast"), "unrecognized arguments: --fast"),
    ],
)
def test_arguments_that_do_not_exist_exit_with_2(
    capsys: pytest.CaptureFixture[str], arguments: tuple[str, ...], message: str
) -> None:
    with pytest.raises(SystemExit) as caught:
        logproof(*arguments)
    assert caught.value.code == 2
    assert message in capsys.readouterr().err


BEGINNING = '"""It begins on the ground floor."""'
COUNTS = ", ".join(f"p{k}" for k in range(63))
"""More predicates than a search takes."""
MANY = "".join(f"def p{k}(s):\n    return True\n" for k in range(63))


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("(rise,)", "(rise, rise)", "lift: 2 of its actions are called rise; each must have a name of its own"),
        (
            "invariants=(below_the_roof,)",
            "invariants=(below_the_roof,) * 2",
            "lift has two properties named 'below",
        ),
        ("SPEC =", f"{MANY}SPEC =", "lift has 63 invariants; a search takes 62 at most"),
        ("floors=Int(1, 2)", "floors=Int(1, 1 << 40)", "lift: rise can be taken with 1,099,511,627,776 values of its"),
        ("Int(0, 20)", "Int(0, 20.5)", "lift.floor: 20.5 must be an integer, or arithmetic over bounds"),
        ("floor = Int(0, 20)", "floor = Array(Int(0, 9), 10**9)", "lift.floor: holds 1,000,000,000 values at these"),
        (
            '"""It begins on the ground floor."""',
            "s.floor = 21",
            "lift: ground_floor() makes no initial state: floor = 21",
        ),
        ('"""It begins on the ground floor."""', "{}[s.floor]", "PATH, line 16, in ground_floor: KeyError: 0"),
    ],
)
def test_a_spec_that_cannot_be_explored_is_refused_with_a_reason(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], old: str, new: str, message: str
) -> None:
    path = tmp_path / "lift.py"
    text = OWN.replace("import Int", "import Array, Int").replace(old, new)
    path.write_text(text.replace("(below_the_roof,)", f"({COUNTS})") if MANY in new else text)
    assert logproof("explore", f"{path}:SPEC") == (2, [])
    assert capsys.readouterr().err.startswith(f"logproof: {message.replace('PATH', str(path))}")


@pytest.mark.parametrize("content", ["", "{}", "[]", "not json"])
def test_a_file_that_is_no_counterexample_exits_with_2(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], content: str
) -> None:
    path = tmp_path / "some.json"
    path.write_text(content)
    assert logproof("replay", str(path)) == (2, [])
    assert capsys.readouterr().err.startswith(f"logproof: {path}")


def test_an_internal_error_is_reported_and_is_not_a_verdict(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    def broken(*_: object) -> NoReturn:
        message = "a hole"
        raise ZeroDivisionError(message)

    monkeypatch.delenv("LOGPROOF_TRACEBACK", raising=False)
    monkeypatch.setattr("logproof.cli.list.run", broken)
    assert logproof("list") == (2, [])
    reported = capsys.readouterr().err
    expected = "logproof: internal error, no verdict: ZeroDivisionError: a hole ("
    assert reported.startswith(f"{expected}{__file__}, line ")
    assert reported.endswith("); LOGPROOF_TRACEBACK=1 in the environment shows the traceback\n")
    monkeypatch.setenv("LOGPROOF_TRACEBACK", "1")
    assert logproof("list") == (2, [])
    reported = capsys.readouterr().err
    assert reported.startswith("logproof: Traceback (most recent call last):\n")
    assert "raise ZeroDivisionError(message)\n" in reported
    assert reported.splitlines()[-1].startswith("internal error, no verdict: ZeroDivisionError: a hole (")


# ----------------------------------------------------------------------------------------------------------------- list


def test_list_has_one_line_for_each_spec() -> None:
    code, lines = logproof("list")
    assert (code, [line.partition(":")[0] for line in lines]) == (0, list(NAMES))


def test_list_shows_a_spec_with_its_actions_fields_bounds_properties_and_variants() -> None:
    code, lines = logproof("list", "replication")
    text = "\n".join(lines)
    assert code == 0
    assert "  follower_fetch(follower: replica, leader: replica)\n      A follower in the same epoch" in text
    assert "  replicas[replica].entries[i].epoch: 0..max_leader_epoch or none" in lines
    assert "replicas=3 (1 to 6)" in text
    assert "  kip_279: Kafka with KIP-279: " in text
    assert "  invariant  strong_isr: " in text


def test_list_as_json_is_for_machines() -> None:
    code, lines = logproof("list", "--json")
    specs = {spec["name"]: spec for spec in json.loads("\n".join(lines))}
    assert (0, list(NAMES)) == (code, list(specs))
    replication = specs["replication"]
    assert replication["bounds"]["replicas"]["default"] == 3
    assert replication["properties"]["strong_isr"]["kind"] == "invariant"
    assert replication["variants"]["kip_279"]["expects"][0]["breaks"] == "strong_isr"


# ---------------------------------------------------------------------------------------------------------- the program


def test_the_program_runs() -> None:
    environment = os.environ | {"LOGPROOF_CACHE": str(cache_folder())}
    root = Path(__file__).parents[2]
    program = [sys.executable, "-m", "logproof.cli.program"]
    done = subprocess.run(  # noqa: S603
        [*program, *REPLICATION, "--json"], cwd=root, env=environment, capture_output=True, text=True, check=True
    )
    assert json.loads(done.stdout)["distinct_states"] == 957
    assert done.stderr == ""
    done = subprocess.run([*program, "explore", "raft"], cwd=root, capture_output=True, text=True, check=False)  # noqa: S603
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr.startswith("logproof: unknown spec 'raft'; choose from ")


def test_help_imports_no_engine() -> None:
    program = "import sys; from logproof.cli.main import make_parser; make_parser(); print(*sys.modules)"
    done = subprocess.run([sys.executable, "-c", program], capture_output=True, text=True, check=True)  # noqa: S603
    assert set() == {"numba", "scipy", "z3", "hypothesis", "rich", "psutil"} & set(done.stdout.split())


@pytest.mark.parametrize("code", ["", "0", "1", "256"])
def test_sys_exit_in_the_code_of_a_user_is_no_verdict(code, tmp_path, capsys):
    (tmp_path / "cell.py").write_text(
        f"import sys\nclass Cell:\n    def __init__(self): sys.exit({code})\n    def read(self): pass\n"
    )
    events = ({"process": 0, "type": kind, "f": "read", "value": None} for kind in ("invoke", "ok"))
    (tmp_path / "history.jsonl").write_text("".join(f"{json.dumps(event)}\n" for event in events))
    assert main(["check", str(tmp_path / "history.jsonl"), "--model", f"{tmp_path}/cell.py:Cell"]) == 2
    assert "cell.py, line 3, in __init__: calls sys.exit(" in capsys.readouterr().err


@pytest.mark.parametrize("command", ["explore", "prove", "prove --max-steps 2"])
def test_a_spec_that_reads_the_environment_is_refused_without_showing_it(command, tmp_path, capsys, monkeypatch):
    monkeypatch.setenv("PASSWORD", "very secret")
    (tmp_path / "own.py").write_text(
        "import os\nfrom logproof import *\nclass State(Record):\n    x = Int(0, 3)\n"
        "@action()\ndef step(s):\n    s.x = os.environ\n    return True\n"
        "def initial(s):\n    s.x = 0\ndef small(s):\n    return s.x < 3\n"
        "SPEC = Spec('own', 'Reads the environment.', State, initial, (step,), invariants=(small,))\n"
    )
    assert main([*command.split(), f"{tmp_path}/own.py:SPEC"]) == 2
    output = "".join(capsys.readouterr())
    assert ("very secret" in output, "own.py" in output) == (False, True), output
