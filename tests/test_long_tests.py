"""`pytest --long` runs the most urgent tests first, keeps to its time, and records outside of the repository."""

import json
import os
import re
import runpy
import subprocess
import sys
from collections import Counter

import pytest

from tests.long_tests import UNPORTED, read_results
from tests.tree import ROOT

HEAD = "import os, time, pytest\npytestmark = pytest.mark.deep\n"
TABLE = runpy.run_path(str(ROOT / "tools" / "release_table.py"))
GIT = "git", "-c", "user.name=test", "-c", "user.email=test@example.com"


@pytest.fixture
def project(tmp_path):
    root = tmp_path / "project"
    for area in "abc":
        for folder in root / "specs" / area, root / "tests" / "specs" / area:
            folder.mkdir(parents=True)
        (root / "specs" / area / "rules.py").touch()
        test = f"{HEAD}def test_{area}(): assert 'FAIL_{area}' not in os.environ\n"
        (root / "tests" / "specs" / area / f"test_{area}.py").write_text(test)
    (root / ".gitignore").write_text(".pytest_cache/\n__pycache__/\n")
    (root / "pytest.ini").write_text("[pytest]\nmarkers = deep\n  slow\n  real\n  derived\n  in_verify\n")
    for words in ("init",), ("add", "."), ("commit", "-m", "First"):
        subprocess.run([*GIT, *words], cwd=root, check=True, capture_output=True)  # noqa: S603
    return root


def run(project, *options, **variables):
    program = f"import sys, pytest; sys.path.append({str(ROOT / 'tests')!r}); print('exit code', int(pytest.main()))"
    command = [sys.executable, "-c", program]
    command += ["-p", "long_tests", "--long", "-v", *options]
    environment = {**os.environ, "XDG_CACHE_HOME": str(project.parent), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    done = subprocess.run(  # noqa: S603
        command, cwd=project, env=environment | variables, capture_output=True, text=True, check=False
    )
    return done.stdout + done.stderr


def order_in(output):
    return "".join(re.findall(r"::test_(\w) (?:PASSED|FAILED)", output))


def test_failures_come_first_then_changed_areas_then_the_oldest(project):
    assert order_in(run(project, FAIL_c="1")) == "abc"
    (project / "specs/b/rules.py").write_text("CHANGED = True")
    assert order_in(run(project)) == "cba"
    (project / "specs/b/rules.py").write_text("")
    output = run(project)
    assert (order_in(output), "3 of 3 long tests passed" in output) == ("cba", True)
    result = json.loads((project.parent / "logproof/long-tests.jsonl").read_text().splitlines()[-1])
    assert (result["test"], result["outcome"], len(result["commit"])) == (
        "tests/specs/a/test_a.py::test_a",
        "passed",
        40,
    )


def test_a_run_that_ends_early_goes_on_and_a_skip_is_no_pass(project):
    dying = "def test_dies():\n    if 'DIE' in os.environ: os._exit(1)\ndef test_skips(): pytest.skip()\n"
    (project / "tests/test_z.py").write_text(HEAD + dying)
    output = run(project, "--minutes", "0.000001")
    assert (order_in(output), "tests/test_z.py: 2 not run" in output) == ("", True)
    run(project, DIE="1")
    output = run(project)
    assert output.index("test_dies PASSED") < output.index("test_a PASSED")
    assert "4 of 5 long tests passed" in output
    assert "tests/test_z.py: 1 skipped" in output
    assert "exit code 5" in run(project, "-k", "test_skips")


def test_the_first_pass_has_one_case_of_each_function_and_the_cases_take_turns(project):
    cases = "@pytest.mark.parametrize('n', [1, 2])\ndef test_x(n): assert n\ndef test_y(): assert os\n"
    (project / "tests/test_z.py").write_text(HEAD + cases)

    def cases_run(*options):
        return re.findall(r"::test_(\S+) PASSED", run(project, "tests/test_z.py", *options))

    assert cases_run("--first-pass") == ["x[1]", "y"]
    assert cases_run() == ["x[2]", "y", "x[1]"]


def test_the_first_pass_has_every_slow_case(project):
    cases = "@pytest.mark.slow\n@pytest.mark.parametrize('n', [1, 2])\ndef test_x(n): assert n\n"
    (project / "tests/test_z.py").write_text(f"import pytest\n{cases}")
    assert re.findall(r"::test_(\S+) PASSED", run(project, "tests/test_z.py", "--first-pass")) == ["x[1]", "x[2]"]


def test_a_release_leaves_the_deep_tests_to_the_night(project):
    tests = (
        f"@pytest.mark.{marker}\ndef test_{marker}(): assert os\n" for marker in ("slow", "deep", "real", "derived")
    )
    (project / "tests/test_z.py").write_text(f"import os, pytest\n{''.join(tests)}")
    output = run(project, "tests/test_z.py", "--release")
    assert re.findall(r"::test_(\S+) PASSED", output) == ["slow", "real", "derived"]


def test_touched_imports_and_runs_only_the_areas_of_a_diff(project):
    (project / "tests/specs/a/test_broken.py").write_text("raise ImportError")
    (project / "specs/b/rules.py").write_text("CHANGED = True")
    assert order_in(run(project, "--touched", "HEAD")) == "b"
    assert "--touched nowhere: must be a commit" in run(project, "--touched", "nowhere")


def test_shards_and_resumed_runs_give_one_table(project):
    cases = "@pytest.mark.parametrize('n', [1, 2])\ndef test_x(n): assert n\ndef test_skips(): pytest.skip('no Java')\n"
    (project / "tests/test_z.py").write_text(HEAD + cases)
    folder = project.parent / "release"

    def run_shard(number, **variables):
        options = "--first-pass", "--resume", "--shard", f"{number}/2", f"--results={folder}/tests-{number}.jsonl"
        return re.findall(r"::test_(\S+) (?:PASSED|FAILED|SKIPPED)", run(project, *options, **variables))

    def counts():
        return Counter(case.outcome for case in TABLE["cases_of_tests"](folder))

    first = run_shard(1, FAIL_a="1", FAIL_b="1", FAIL_c="1")
    assert counts()["not run"] == 5 - len(first) > 0
    second = run_shard(2, FAIL_a="1", FAIL_b="1", FAIL_c="1")
    assert sorted(first + second) == ["a", "b", "c", "skips", "x[1]"]
    assert counts() == {"failed": 3, "passed": 1, "skipped": 1}
    assert sorted(run_shard(1) + run_shard(2)) == ["a", "b", "c"]
    assert counts() == {"passed": 4, "skipped": 1}
    text = "\n".join(TABLE["table_lines"]({"tests": TABLE["cases_of_tests"](folder)}))
    assert re.search(r"tests +4 +0 +1 +0\n(?s:.*)no Java", text), text
    (project / "tests/test_broken.py").write_text("raise ImportError")
    run_shard(1)
    assert counts()["failed"] == 1


def test_a_test_that_waits_to_be_ported_fails_the_release(project):
    (project / "tests/test_z.py").write_text(f"{HEAD}def test_quotes(): pytest.skip({UNPORTED!r})\n")
    run(project, "--results=release/tests-1.jsonl")
    assert [case.name for case in TABLE["cases_of_tests"](project / "release") if case.outcome == "failed"] == [
        "tests/test_z.py::test_quotes"
    ]


def test_several_workers_record_each_result_once_and_a_crash_is_a_failure(project):
    (project / "tests/test_z.py").write_text(f"{HEAD}def test_dies(): os._exit(1)\ndef test_skips(): pytest.skip()\n")
    output = run(project, "-p", "xdist.plugin", "-n", "2", FAIL_b="1")
    results = read_results(project.parent / "logproof/long-tests.jsonl")
    outcomes = sorted((result["test"].partition("::test_")[2], result["outcome"]) for result in results)
    assert outcomes == [("a", "passed"), ("b", "failed"), ("c", "passed"), ("dies", "failed"), ("skips", "skipped")]
    assert "2 of 5 long tests passed" in output
    assert "tests/test_z.py::test_skips: skipped" in output
    assert "exit code 1" in output
    assert "exit code 5" in run(project, "-p", "xdist.plugin", "-n", "2", "--minutes", "0.000001")


def test_a_case_that_loops_over_nothing_fails(project):
    cases = "@pytest.mark.parametrize('n', [0, 1])\n"
    loop = "    for i in range(n):\n        assert i == 0\n"
    tests = f"{cases}def test_x(n):\n{loop}{cases}def test_y(n):\n{loop}    assert os\n"
    (project / "tests/test_z.py").write_text(HEAD + tests)
    output = run(project, "-p", "empty_loops", "tests/test_z.py")
    assert re.findall(r"::test_(\S+) FAILED", output) == ["x[0]"]
    assert "this case has examined nothing" in output
