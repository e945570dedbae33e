"""The example of `logproof init --implementation` finds its two bugs, and passes without them."""

import re
import subprocess
import sys

import pytest

from logproof.cli.init import IMPLEMENTATION, WORKFLOW
from tests.command_line import logproof
from tests.tree import ROOT


def run_example(tmp_path, monkeypatch, *options, is_fixed, change=("", "")):
    monkeypatch.chdir(tmp_path)
    assert logproof("init", "--implementation", "example")[0] == 0
    program = tmp_path / "example" / "mini_kafka.py"
    if is_fixed:
        program.write_text(re.sub(r"(?m)^([A-Z_]+) = False$", r"\1 = True", program.read_text()))
    assert change[0] in program.read_text()
    program.write_text(program.read_text().replace(*change))
    command = [sys.executable, "-m", "pytest", "-q", "--tb=short", "example", *options]
    return subprocess.run(command, capture_output=True, text=True, check=False).stdout  # noqa: S603


@pytest.mark.deep
def test_each_test_finds_a_bug_and_tells_of_faults_and_messages(tmp_path, monkeypatch):
    output = run_example(tmp_path, monkeypatch, is_fixed=False)
    assert "2 failed" in output
    for text in ("ISR removes committed records", "not the offset that was committed last", "fault: killed", " -> "):
        assert text in output
    assert "waits at" not in output


@pytest.mark.parametrize(
    "seeds",
    [
        2,
        pytest.param(20, marks=pytest.mark.deep),
        pytest.param(300, marks=pytest.mark.deep),
    ],
)
def test_without_the_bugs_it_passes(tmp_path, monkeypatch, seeds):
    assert "2 passed" in run_example(tmp_path, monkeypatch, f"--interleave-seeds={seeds}", is_fixed=True)


PLANTED = {
    "exception": ("log", "self.append([[epoch, record]])", "{}[record]", "KeyError"),
    "empty fetch": ("log", "self.log[: self.high_watermark]", "[]", "final_read_is_complete"),
    "backward fetch": ("log", "self.log[: self.high_watermark]", "self.log[::-1]", "clients_see_committed"),
    "uncommitted fetch": ("log", "self.log[: self.high_watermark]", "self.log", "clients_see_committed"),
    "unclean election": ("log", "elif broker in isr and", "elif", "leader_has_committed"),
    "unfenced commit": ("group", "            return False\n", "            pass\n", "OFF-1"),
    "constant offset": ("group", "[str(partition)] = offset", "[str(partition)] = 0", "fetch_returns_last_commit"),
    "no assignment": ("group", "if members[partition % len(members)] == member", "if False", "settled_group_owns_all"),
}


@pytest.mark.deep
@pytest.mark.parametrize("bug", PLANTED)
def test_the_default_budget_finds_a_planted_bug(tmp_path, monkeypatch, bug):
    test, old, new, text = PLANTED[bug]
    output = run_example(tmp_path, monkeypatch, "-k", f"test_the_{test}", is_fixed=True, change=(old, new))
    assert "1 failed" in output
    assert text in output


def test_it_can_be_added_to_the_first_example(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert logproof("init")[0] == 0
    WORKFLOW.write_text("edited")
    assert (logproof("init", "--implementation")[0], WORKFLOW.read_text()) == (0, "edited")


def test_the_code_of_the_guide_is_in_the_example():
    page = (ROOT / "docs" / "guides" / "implementation.md").read_text(encoding="utf-8")
    code = "".join(path.read_text(encoding="utf-8") for path in IMPLEMENTATION.glob("*.py"))
    blocks = re.findall(r"(?s)```python\n(.*?)```", page)
    assert (len(blocks), [block for block in blocks if block not in code]) == (2, [])
