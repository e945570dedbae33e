"""`pytest --long` runs what has not passed for the tree, and costly default tests are listed."""

import os
import shutil
import subprocess
import sys

import pytest

from tests.tree import ROOT

pytestmark = pytest.mark.slow
HEAD = "import os, time, pytest\npytestmark = pytest.mark.deep\n"


@pytest.fixture
def project(tmp_path):
    (tmp_path / "tests").mkdir()
    (tmp_path / ".gitignore").write_text(".pytest_cache/\n__pycache__/\n")
    (tmp_path / "pytest.ini").write_text("[pytest]\nmarkers = deep\n  in_verify\n")
    (tmp_path / "tests/test_a.py").write_text(f"{HEAD}def test_one(): pass\n")
    (tmp_path / "tests/test_c.py").write_text(f"{HEAD}def test_two(): pass\n")
    return tmp_path


def run(project, *options, **variables):
    command = [sys.executable, "-m", "pytest", "-p", "tests.long_tests", "-p", "tests.costly_tests", *options]
    environment = {**os.environ, "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1", **variables}
    done = subprocess.run(command, cwd=project, env=environment, capture_output=True, text=True, check=False)  # noqa: S603
    return done.stdout + done.stderr


def test_a_run_that_was_killed_goes_on_and_a_skip_is_no_pass(project):
    dying = "def test_dies():\n    if 'DIE' in os.environ: os._exit(1)\ndef test_skips(): pytest.skip()\n"
    (project / "tests/test_z.py").write_text(HEAD + dying)
    run(project, "--long", DIE="1")
    output = run(project, "--long")
    assert "1 passed, 1 skipped, 2 deselected" in output
    assert "3 of 4 long tests have passed" in output
    assert "tests/test_z.py: 1 skipped" in output


def test_shards_add_up_and_a_change_voids_what_depends_on_it(project):
    assert "1 of 2 long tests" in run(project, "--long", "--shard", "1/2")
    assert "2 of 2 long tests" in run(project, "--long", "--shard", "2/2")
    (project / "tests/test_a.py").write_text(f"{HEAD}def test_one(): assert False\n")
    assert "1 failed, 1 deselected" in run(project, "--long")
    (project / "source.py").write_text("")
    assert "0 of 2 long tests" in run(project, "--long", "--co")
    assert "--shard 3/2: must be K/N" in run(project, "--long", "--shard", "3/2")


def test_results_in_the_tree_count_in_a_copy_with_another_version(project, tmp_path_factory):
    (project / "pyproject.toml").write_text('[project]\nversion = "0.1"\ndependencies = []\n')
    assert "1 of 2 long tests" in run(project, "--long", "--shard", "1/2", "--results=tests/results")
    assert f"pytest=={pytest.__version__}" in (project / "tests/results/packages.txt").read_text().split()
    copy = shutil.copytree(project, tmp_path_factory.mktemp("other") / "copy")
    (copy / "pyproject.toml").write_text('[project]\nversion = "0.2"\ndependencies = []\n')
    assert "1 of 2 long tests" in run(copy, "--long", "--co", "--results=tests/results")
    (copy / "pyproject.toml").write_text('[project]\nversion = "0.2"\ndependencies = ["numpy"]\n')
    assert "0 of 2 long tests" in run(copy, "--long", "--co", "--results=tests/results")


def test_a_check_of_verify_is_not_repeated(project):
    (project / "tests/test_z.py").write_text(f"{HEAD}@pytest.mark.in_verify\ndef test_check(): pass\n")
    assert "2 of 2 long tests" in run(project, "--long")


def test_only_a_costly_default_test_is_listed(project):
    busy = "def test_busy():\n    end = time.process_time() + 1.1\n    while time.process_time() < end: pass\n"
    (project / "tests/test_z.py").write_text(f"import time\n{busy}def test_quick(): pass\n")
    output = run(project)
    assert " s  tests/test_z.py::test_busy" in output
    assert "test_quick" not in output
