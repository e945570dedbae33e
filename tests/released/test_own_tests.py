"""The last release's own tests of the command line, the fixtures and the API, against today's code."""

import io
import os
import subprocess
import sys
import tarfile
import tomllib
from fnmatch import fnmatchcase
from xml.etree import ElementTree as ET

import pytest

from tests.released.promises import HERE

DIFFERENCES = tomllib.loads((HERE / "differences.toml").read_text())
ROOT = HERE.parents[1]
PARTS = ("checkers", "logproof", "model", "reports", "specs", "systems")
"""The folders with today's code. All other files are those of the release."""


def unpack_release(folder):
    command = ["git", "-C", str(ROOT), "archive", DIFFERENCES["release"]]
    archive = subprocess.run(command, capture_output=True, check=False)  # noqa: S603
    if archive.returncode:
        pytest.skip(f"this checkout lacks the commit {DIFFERENCES['release']}")
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
        members = [member for member in files if member.name.partition("/")[0] not in PARTS]
        files.extractall(folder, members, filter="data")
    for part in PARTS:
        (folder / part).symlink_to(ROOT / part)


@pytest.mark.deep
@pytest.mark.parametrize("tests", ["tests/cli", "tests/testing", "tests/test_api.py", "tests/test_api_examples.py"])
def test_each_difference_from_the_last_release_has_a_reason(tests, tmp_path):
    unpack_release(tmp_path)
    options = ["-n", "0", "-m", "not deep and not real", "--continue-on-collection-errors", "--junit-xml=results.xml"]
    options.append("--ignore=tests/cli/test_shown_commands.py")  # it runs the whole of `verify`
    options += "-p", "no:tests.guarantees.plugin"  # these tests don't need it, and it imports internal names
    command = [sys.executable, "-P", "-m", "pytest", "-q", "--tb=short", *options, tests]
    variables = {name: value for name, value in os.environ.items() if name not in ("COLUMNS", "LINES")}
    done = subprocess.run(command, cwd=tmp_path, env=variables, capture_output=True, text=True, check=False)  # noqa: S603
    output = done.stdout
    assert (tmp_path / "results.xml").exists(), output + done.stderr
    cases = list(ET.parse(tmp_path / "results.xml").iter("testcase"))  # noqa: S314 - pytest has written it
    failed = [
        f"{case.get('classname')}.{case.get('name')}".strip(".")
        for case in cases
        if case.find("failure") is not None or case.find("error") is not None
    ]
    assert 2 * len(failed) < len(cases), output
    prefix = tests.removesuffix(".py").replace("/", ".") + "."
    patterns = [pattern for pattern, reason in DIFFERENCES["reasons"].items() if reason and pattern.startswith(prefix)]
    assert [name for name in failed if not any(fnmatchcase(name, pattern) for pattern in patterns)] == [], output
    outdated = [pattern for pattern in patterns if not any(fnmatchcase(name, pattern) for name in failed)]
    assert outdated == [], "these tests pass again, so remove their reasons"
