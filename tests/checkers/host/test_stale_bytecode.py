"""An edit that Python misses gives no verdict."""

import os
import py_compile
from pathlib import Path

import pytest

from logproof.checkers.host.cache_key import source_tree
from logproof.checkers.results.verdict import UserError


@pytest.mark.parametrize("has_earlier_run", [True, False])
@pytest.mark.parametrize(("edited", "is_missed"), [("f = max", True), ("f = min", False), ("f = sorted", False)])
def test_an_edit_that_keeps_the_size_and_the_time(tmp_path, monkeypatch, edited, is_missed, has_earlier_run):
    file = tmp_path / "replica.py"
    copies = tmp_path / "copies"
    monkeypatch.setattr(source_tree, "paths_by_name", lambda: {"model/replica.py": file})
    file.write_text("f = min")
    before = file.stat()
    bytecode = Path(py_compile.compile(file, invalidation_mode=py_compile.PycInvalidationMode.TIMESTAMP))
    if has_earlier_run:
        source_tree.SourceTree(copies)
    file.write_text(edited)
    os.utime(file, ns=(before.st_atime_ns, before.st_mtime_ns))
    if is_missed:
        for _ in range(2):
            with pytest.raises(UserError, match=f"missed an edit.*{bytecode.name}"):
                source_tree.SourceTree(copies)
        bytecode.unlink()
    assert source_tree.SourceTree(copies).copies["model/replica.py"].source == edited.encode()
