"""Each form of an import makes a check depend on the imported module, also if that module was loaded before."""

import subprocess
import sys

import pytest

PROGRAM = """
from logproof.checkers.host.cache_key.used_modules import RECORD

RECORD.start()
import limits.sizes, unrelated, reader
reader.LIMIT
print(*sorted(RECORD.modules_used_by(["reader"]) & {"limits.sizes", "unrelated"}))
"""


@pytest.mark.parametrize(
    "statement",
    [
        "from limits.sizes import LIMIT",
        "lazy from limits.sizes import LIMIT",
        "lazy from limits import sizes as LIMIT",
        "lazy import limits.sizes as LIMIT",
        "__lazy_modules__ = ['limits.sizes']\nfrom limits.sizes import LIMIT",
    ],
)
def test_an_import_of_a_loaded_module_is_recorded(tmp_path, statement):
    (tmp_path / "limits").mkdir()
    for name, text in {"limits/sizes": "LIMIT = 3", "unrelated": "", "reader": statement}.items():
        (tmp_path / f"{name}.py").write_text(text)
    done = subprocess.run([sys.executable, "-c", PROGRAM], cwd=tmp_path, capture_output=True, text=True, check=True)  # noqa: S603
    assert done.stdout == "limits.sizes\n"
