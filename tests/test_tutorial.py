"""The tutorial works as it is written."""

import os
import re
import shlex
import shutil
import subprocess
import sys

import pytest

from tests.command_line import logproof
from tests.tree import ROOT

pytest_plugins = ["pytester"]

TEXT = (ROOT / "docs" / "tutorial.md").read_text(encoding="utf-8")
BREAK, WAIT_FOR_ALL, REPAIR = re.findall(r"```diff\n-(.*)\n\+(.*)\n```", TEXT)
SCENARIO, OWN_LOG = re.findall(r"(?s)```python\n(.*?)```", TEXT)
REPORT, REFUSAL = (block.splitlines() for block in re.findall(r"(?s)```text\n(.*?)```", TEXT))
FIRST_COMMAND, SECOND_COMMAND = re.findall(r"^    logproof (verify .*)", TEXT, re.MULTILINE)


def test_the_line_to_break_is_in_the_reference():
    assert BREAK[0] in (ROOT / "model" / "cluster" / "replica.py").read_text(encoding="utf-8").splitlines()


def test_the_scenario_fails_only_in_another_order_with_acks_1_and_its_run_is_drawn(pytester):
    pytester.makepyfile(
        test_as_shown=SCENARIO,
        test_one_order=re.sub(r"@under_all_orders.*\n", "", SCENARIO),
        test_acks_all=SCENARIO.replace(*WAIT_FOR_ALL),
    )
    result = pytester.runpytest_subprocess("-p", "no:asyncio", "-p", "no:benchmark")
    result.assert_outcomes(passed=2, failed=1)
    assert "FAILED test_as_shown.py" in result.stdout.str()
    replay = shlex.split(re.search(r"logproof (replay .*)", result.stdout.str())[1])
    assert logproof(*replay)[0] == 2  # the run breaks no guarantee, and replay does not repeat the test
    assert "<svg" in (pytester.path / replay[-1]).read_text(encoding="utf-8")


def test_the_small_implementation_fails_as_shown_and_passes_when_it_is_repaired(pytester):
    options = "-p", "no:asyncio", "-p", "no:benchmark"
    result = pytester.runpytest_subprocess(*options, pytester.makepyfile(test_wrong=OWN_LOG))
    assert all(line in result.stdout.str() for line in REFUSAL)
    result = pytester.runpytest_subprocess(*options, pytester.makepyfile(test_right=OWN_LOG.replace(*REPAIR)))
    result.assert_outcomes(passed=1)


@pytest.mark.deep
def test_the_reference_is_verified_broken_replayed_and_repaired(tmp_path):
    clone = tmp_path / "clone"
    shutil.copytree(ROOT, clone, symlinks=True, ignore=shutil.ignore_patterns(".*", "__pycache__"))
    git = "git", "-c", "user.name=test", "-c", "user.email=test@example.com"
    for words in (["init"], ["add", "model"], ["commit", "-m", "The model"]):  # changes are told from the last commit
        subprocess.run([*git, *words], cwd=clone, capture_output=True, check=True)  # noqa: S603
    environment = os.environ | {"PYTHONPATH": str(clone / "tools" / "editable"), "LOGPROOF_CACHE": str(tmp_path)}

    def run(command):
        words = [sys.executable, "-m", "logproof.cli.program", *shlex.split(command)]
        return subprocess.run(words, cwd=clone, env=environment, capture_output=True, text=True, check=False)  # noqa: S603

    assert run(FIRST_COMMAND).returncode == 0
    replica = clone / "model" / "cluster" / "replica.py"
    right = replica.read_text(encoding="utf-8")
    replica.write_text(right.replace(*BREAK), encoding="utf-8")
    broken = run(SECOND_COMMAND)
    report = re.sub(r" at \w+-\d+", " at orders-0", broken.stdout)  # the tutorial says that the partition may differ
    assert (broken.returncode, [part for part in REPORT if part not in report]) == (1, []), broken.stdout
    replay = re.search(r"logproof (replay .*)", broken.stdout)[1]
    assert run(replay).returncode == 1
    replica.write_text(right, encoding="utf-8")
    assert (run(SECOND_COMMAND).returncode, run(replay).returncode) == (0, 2)
