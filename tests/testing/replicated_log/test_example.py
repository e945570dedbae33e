"""The tests of the example that `logproof init` writes. `conftest.py` expects each of them to fail."""

from __future__ import annotations

from importlib import import_module

import pytest

from logproof.cli.init import EXAMPLE

with pytest.MonkeyPatch.context() as patch:
    patch.syspath_prepend(EXAMPLE)
    example = import_module("test_replicated_log")
globals().update({name: test for name, test in vars(example).items() if name.lower().startswith("test")})
