"""A release of logproof in a process of its own, and the differences between two of them."""

import io
import json
import os
import subprocess
import sys
import tarfile
import tomllib
from fnmatch import fnmatchcase
from pathlib import Path
from typing import NamedTuple

ROOT = Path(__file__).resolve().parents[3]
COMMITS = {"0.8": "74aa100e", "0.9": "efd21ca1", "0.10": "ce88a697"}
"""The releases with which today's code is compared."""
CORRECTIONS = tomllib.loads((ROOT / "tests/released/corrections.toml").read_text())


class MissingCommitError(Exception):
    """The checkout lacks the commit of a release."""


def unpack(commit, folder):
    """Write the files of a commit into a folder, and return the folder."""
    command = ["git", "-C", str(ROOT), "archive", commit]
    archive = subprocess.run(command, capture_output=True, check=False)  # noqa: S603
    if archive.returncode:
        reason = archive.stderr.decode().strip()
        raise MissingCommitError(f"this test needs the commit {commit}: run `git fetch --unshallow` ({reason})")
    with tarfile.open(fileobj=io.BytesIO(archive.stdout)) as files:
        files.extractall(folder, filter="data")
    return folder


class Release:
    """The code of a checkout, which runs `worker` with the libraries of this environment."""

    def __init__(self, version, checkout, cache=None):
        self.version = version
        self.checkout = checkout
        variables = os.environ | {"PYTHONPATH": str(checkout / "tools/editable"), "PYTHONHASHSEED": "0"}
        if cache is not None:
            variables["LOGPROOF_CACHE"] = str(cache)
        command = [sys.executable, str(Path(__file__).with_name("inside") / "worker.py")]
        pipe = subprocess.PIPE
        # The processes that a release starts import from their working folder first.
        self.process = subprocess.Popen(command, stdin=pipe, stdout=pipe, env=variables, cwd=checkout, text=True)  # noqa: S603
        imported = Path(self.ask("location"))
        assert imported.is_relative_to(checkout.resolve()), f"{version} has imported {imported}"

    def ask(self, function, **arguments):
        """Call a function of `worker`."""
        print(json.dumps([function, arguments], default=str), file=self.process.stdin, flush=True)
        line = self.process.stdout.readline()
        assert line, f"the process of {self.version} has ended in {function}({str(arguments)[:300]})"
        return json.loads(line)

    def close(self):
        self.process.kill()
        self.process.communicate()


class Difference(NamedTuple):
    """A case with another verdict, or with a key of the JSON output that is gone."""

    case: str
    earlier: str
    later: str
    detail: str = ""

    def __str__(self):
        return f"{self.case}: {self.earlier} -> {self.later}  {self.detail}"


class Comparison(NamedTuple):
    """The earlier release's verdict on each case, and the differences."""

    verdicts: dict
    differences: list


def compare(earlier, later, cases):
    """Give each case to both releases. What the earlier one has refused as bad input is no promise."""
    comparison = Comparison({}, [])
    for case in cases:
        name = case["name"]
        before = earlier.ask("judge", case=case)
        comparison.verdicts[name] = before["verdict"]
        if before["verdict"] == "error":
            continue
        after = later.ask("judge", case=case)
        if after["verdict"] != before["verdict"]:
            detail = after["detail"] or before["detail"]
            comparison.differences.append(Difference(name, before["verdict"], after["verdict"], detail))
        else:
            comparison.differences.extend(Difference(name, f"key {key}", "gone") for key in lost_keys(before, after))
    return comparison


def lost_keys(before, after):
    """The outermost keys that are gone. Nothing is lost below a value that is now null or an empty list."""
    kept = set(after["keys"])
    return [
        key for key in before["keys"] if key not in kept and key.rpartition("/")[0] + "/" in kept and key[-1] != "/"
    ]


def is_corrected(difference, version):
    """Whether the list of corrections names a difference from a release."""
    return any(
        version in entry["releases"]
        and any(fnmatchcase(difference.case, pattern) for pattern in entry["cases"])
        and any(fnmatchcase(f"{difference.earlier} -> {difference.later}", pattern) for pattern in entry["changes"])
        for entry in CORRECTIONS["corrected"]
    )
