"""Runs import-linter with the contracts in pyproject.toml, on copies of the sources as the wheel has them."""

import os
import sys

from importlinter.cli import lint_imports
from mypy_sources import COPIES, ROOT, copy_sources

copy_sources()
os.chdir(COPIES)  # import-linter looks here first
sys.exit(lint_imports(str(ROOT / "pyproject.toml"), no_cache=True))
