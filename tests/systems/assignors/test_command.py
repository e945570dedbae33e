"""`logproof assignor`, from the example of `init` to its refutation, the replay of that, and the proof."""

import json
import runpy
from pathlib import Path

import pytest

from tests.checkers.assignors import functions
from tests.command_line import logproof
from tests.tree import ROOT


def test_the_example_is_refuted_and_then_proved_as_the_manual_shows(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    manual = (ROOT / "docs" / "guides/assignors.md").read_text(encoding="utf-8")
    refutation, proof = (block.partition("```")[0].splitlines() for block in manual.split("```text\n")[1:3])
    assert logproof("init", "--assignor", ".")[0] == 0
    command = "assignor", "assignor.py:assign", "--promise", "balanced-per-topic"
    code, lines = logproof(*command, "--save", "saved.json", "--html", "page.html")
    assert (code, set(refutation) - set(lines)) == (1, set())
    assert "t0-0 has 0 owners" in Path("page.html").read_text(encoding="utf-8")

    code, lines = logproof("replay", "saved.json", "--json")
    assert code == 1
    Path("pasted.py").write_text(json.loads(lines[0])["promises"]["valid"]["smallest"]["test"])
    pasted_test = runpy.run_path("pasted.py")["test_valid"]
    with pytest.raises(AssertionError, match="t0-0 has 0 owners"):
        pasted_test()

    Path("assignor.py").write_text(Path("assignor.py").read_text().replace("= False", "= True"))
    pasted_test()
    assert logproof("replay", "saved.json")[0] == 2
    code, lines = logproof(*command)
    assert (code, set(proof) - set(lines)) == (0, set())


def test_claims_that_no_history_produces_are_marked():
    code, lines = logproof("assignor", f"{functions.__file__}:rejects_ties", "--promise", "valid")
    assert code == 1
    assert "  No history that was tried produces these claims." in lines


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ((), "name an assignor"),
        (("range", "--promise", "fair"), "no promise 'fair'"),
        (("range", "--patience", "nan"), "must be more than 0"),
        ((f"{functions.__file__}:nothing",), "has no nothing"),
        (("os:getcwd",), "must take (topics, members)"),
        (("no_such_module:assign",), "No module named"),
    ],
)
def test_bad_input_is_explained(arguments, message, capsys):
    assert logproof("assignor", *arguments)[0] == 2
    assert message in capsys.readouterr().err


def test_the_command_in_a_saved_file_is_not_run(tmp_path, capsys):
    refutation = {"promise": "valid", "group": {"topics": {}, "members": {"a": {"topics": ["t"]}}}, "history": []}
    saved = {"kind": "assignor", "version": 1, "is_cooperative": False, "patience": None, "refutations": [refutation]}
    file = tmp_path / "saved.json"
    file.write_text(json.dumps(saved | {"assignor": {"command": ["touch", str(tmp_path / "ran")]}}))
    assert logproof("replay", file)[0] == 2
    assert "--consumer" in capsys.readouterr().err
    assert not (tmp_path / "ran").exists()


def test_a_saved_refutation_refuses_the_debugger(tmp_path, capsys):
    refutation = {"promise": "valid", "group": {"topics": {}, "members": {"a": {"topics": ["t"]}}}, "history": []}
    saved = {"kind": "assignor", "version": 1, "is_cooperative": False, "patience": None, "refutations": [refutation]}
    file = tmp_path / "saved.json"
    file.write_text(json.dumps(saved | {"assignor": {"command": ["true"]}}))
    assert logproof("replay", file, "--pdb") == (2, [])
    assert "--pdb don't apply" in capsys.readouterr().err
