"""Earlier releases, which benchmarks run beside this tree. They come from git."""

import subprocess

import pytest

from tests.tree import ROOT

RELEASE_0_3 = "3793b38"
RELEASE_0_10 = "ce88a697"


def clone(commit, folder):
    """A fresh clone at a commit."""
    for words in (["clone", "--no-checkout", ROOT, folder], ["-C", folder, "checkout", commit]):
        if subprocess.run(["git", *words], capture_output=True, check=False).returncode:  # noqa: S603, S607
            pytest.skip(f"git does not have {commit}")
    return folder
