"""A search that was killed goes on from its checkpoint, and a checkpoint that can't be used is refused."""

from __future__ import annotations

import os
import resource
import shutil
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from pathlib import Path
from typing import Any

import numpy as np
import pytest

from logproof.checkers.compiler.llvm import entry
from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.explore.search import breadth_first as search_module
from logproof.checkers.explore.search import checkpoint
from logproof.checkers.explore.search.breadth_first import Search
from logproof.checkers.explore.search.checkpoint import Checkpoint, is_included
from logproof.checkers.explore.search.state_store import Store
from logproof.checkers.host.cache_folder import cache_folder
from logproof.checkers.host.cache_key import CacheKey
from logproof.checkers.host.load_spec import load_spec
from logproof.checkers.results.verdict import UserError, Violated
from logproof.specs.catalogue import find_spec
from logproof.specs.language import Variant, action
from logproof.specs.language.instance import at
from logproof.specs.log import log_order
from tests.checkers.explore.searches import (
    BREAKS_STRONG_ISR,
    SMALL,
    counterexample,
    figures,
    found,
    replication,
    search,
)

WRITE_PARTITION = checkpoint.write_partition
pytestmark = pytest.mark.usefixtures("saved_often")


@pytest.fixture
def saved_often(monkeypatch: pytest.MonkeyPatch) -> None:
    """Searches of many small rounds, saved after nearly each."""
    monkeypatch.setattr(checkpoint, "SAVE_AT_LEAST", 20)
    monkeypatch.setattr(checkpoint, "SAVE_AFTER", 0.0)
    monkeypatch.setattr(search_module, "CHUNK_SIZE", 8)
    monkeypatch.setattr(search_module, "CHUNKS_PER_ROUND", 2)


def in_child(work: Callable[[], object]) -> int:
    """Do some work in a process of its own; returns its exit code, or minus the signal that ended it."""
    child = os.fork()
    if not child:
        try:
            work()
            os._exit(0)
        except UserError:
            os._exit(2)
        finally:
            os._exit(3)
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1])


def die(*_: object, **__: object) -> None:
    os.kill(os.getpid(), signal.SIGKILL)


def at_call(number: int, function: Callable[..., Any]) -> Callable[..., Any]:
    """The same function, but the process is killed at its call of that number."""
    calls = 0

    def counted(*arguments: Any) -> Any:
        nonlocal calls
        calls += 1
        if calls == number:
            die()
        return function(*arguments)

    return counted


def torn(archive: Any, number: int, partition: Any) -> None:
    """Write the first part of a checkpoint only."""
    if number == 1 and partition.known > 20:
        archive.fp.flush()
        die()
    WRITE_PARTITION(archive, number, partition)


KILLED: dict[str, tuple[Any, str, Any]] = {
    "in its third round": (Search, "expand_round", at_call(3, Search.expand_round)),
    "in its fortieth round": (Search, "expand_round", at_call(40, Search.expand_round)),
    "between two saves": (Checkpoint, "save", at_call(9, Checkpoint.save)),
    "while it writes": (checkpoint, "write_partition", torn),
    "before the new file takes its place": (Path, "replace", at_call(7, Path.replace)),
    "in the middle of a store": (Store, "insert", at_call(300, Store.insert)),
}


@pytest.mark.parametrize("moment", KILLED)
@pytest.mark.parametrize("variant", ["fixed", BREAKS_STRONG_ISR])
def test_a_search_that_was_killed_ends_as_if_it_was_not(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, moment: str, variant: str
) -> None:
    path, instance = tmp_path / "saved", replication(SMALL, variant)
    search(instance, max_states=1)  # so that all is loaded before the process forks
    with monkeypatch.context() as patch:
        patch.setattr(*KILLED[moment])
        assert in_child(lambda: search(instance, checkpoint=path)) == -signal.SIGKILL
    first = moment == "in its third round"
    assert path.exists() or first
    ends_the_same(instance, path)


def ends_the_same(instance: Any, path: Path, **options: Any) -> None:
    whole, resumed = search(instance)[1], search(instance, checkpoint=path, **options)[1]
    assert figures(whole) == figures(resumed)
    if isinstance(whole.verdict, Violated) and not options:
        assert counterexample(instance, whole) == counterexample(instance, resumed)


@pytest.mark.parametrize("options", [{}, {"hash_bits": 64}, {"hash_bits": 128}], ids=str)
def test_a_search_that_is_killed_again_and_again_comes_to_its_end(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, options: dict[str, Any]
) -> None:
    # A compact search that finds something would be killed again while it searches backwards, which is not saved.
    variant = "fixed" if options else BREAKS_STRONG_ISR
    path, instance = tmp_path / "saved", replication(SMALL, variant)
    search(instance, max_states=1, **options)
    ends: list[int] = []
    with monkeypatch.context() as patch:
        patch.setattr(Search, "expand_round", at_call(12, Search.expand_round))
        while len(ends) < 40 and (not ends or ends[-1] == -signal.SIGKILL):
            ends.append(in_child(lambda: search(instance, checkpoint=path, **options)))
    assert len(ends) > 3
    assert ends[-1] == 0
    ends_the_same(instance, path, **options)


@pytest.mark.parametrize("workers", [1, 3])
def test_another_number_of_workers_may_go_on(tmp_path: Path, workers: int) -> None:
    path = tmp_path / "saved"
    search(replication(), checkpoint=path, max_states=400)
    assert figures(found(SMALL)) == figures(search(replication(), checkpoint=path, workers=workers)[1])


def test_a_search_that_was_stopped_by_its_limit_goes_on(tmp_path: Path) -> None:
    path = tmp_path / "saved"
    stopped = search(replication(), checkpoint=path, max_states=400)[1]
    assert stopped.verdict.verdict == "unknown"
    before = path.stat().st_size
    assert figures(found(SMALL)) == figures(search(replication(), checkpoint=path)[1])
    assert path.stat().st_size > before
    assert figures(found(SMALL)) == figures(search(replication(), checkpoint=path)[1])


@pytest.mark.deep
def test_the_program_itself_may_be_killed_at_any_moment(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.undo()  # rounds and saves as they are
    path = tmp_path / "saved"
    bounds = (3, 2, 2, 2)
    command = [sys.executable, "-m", "logproof.cli.program", "explore", "replication", "--no-symmetry"]
    command += ["--set", "max_leader_epoch=2", "--checkpoint", str(path), "--json"]
    whole = search(replication(bounds), memory_bytes=None)[1]
    environment = os.environ | {"LOGPROOF_CACHE": str(cache_folder())}
    for size in (1, 3_000_000, 9_000_000):
        child = subprocess.Popen(command, cwd=Path(__file__).parents[4], env=environment, stdout=subprocess.DEVNULL)  # noqa: S603
        while child.poll() is None and not (path.exists() and path.stat().st_size >= size):
            os.sched_yield()
        child.kill()
        assert child.wait() == -signal.SIGKILL
    resumed = search(replication(bounds), checkpoint=path, memory_bytes=None)[1]
    assert figures(whole) == figures(resumed)


# ----------------------------------------------------------------------------------------------- what can't be used


@pytest.fixture(scope="module")
def saved(tmp_path_factory: pytest.TempPathFactory) -> bytes:
    """A checkpoint of replication, half-way."""
    path = tmp_path_factory.mktemp("checkpoint") / "saved"
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(checkpoint, "SAVE_AT_LEAST", 20)
        patch.setattr(search_module, "CHUNK_SIZE", 8)
        patch.setattr(search_module, "CHUNKS_PER_ROUND", 2)
        search(replication(), checkpoint=path, max_states=200)
    return path.read_bytes()


def refused(path: Path, variant: str = "fixed", **options: Any) -> str:
    """What is said about a checkpoint, which stays as it is."""
    before = path.read_bytes()
    with pytest.raises(UserError) as caught:
        search(replication(SMALL, variant), checkpoint=path, **options)
    assert before == path.read_bytes()
    return str(caught.value)


def array_file() -> bytes:
    return b"\x93NUMPY\x01\x00v\x00{'descr': '<i8', 'fortran_order': False, 'shape': (0,), }".ljust(127) + b"\n"


@pytest.mark.parametrize(
    "content",
    [
        b"",
        b"\n",
        b"not a checkpoint",
        b'{"format": "logproof-counterexample"}',
        b"PK\x05\x06" + bytes(18),
        array_file(),
    ],
    ids=["empty", "a line", "text", "json", "an empty zip", "an array"],
)
def test_what_is_no_checkpoint_is_refused(tmp_path: Path, content: bytes) -> None:
    path = tmp_path / "saved"
    path.write_bytes(content)
    assert refused(path).startswith(f"--checkpoint {path}: not a checkpoint, or damaged (")
    assert refused(path).endswith("); name another file, or delete this one to start again")


@pytest.mark.parametrize("share", [0.1, 0.5, 0.9, 0.999])
def test_a_part_of_a_checkpoint_is_refused(tmp_path: Path, saved: bytes, share: float) -> None:
    path = tmp_path / "saved"
    path.write_bytes(saved[: int(len(saved) * share)])
    assert "not a checkpoint, or damaged (" in refused(path)


def test_a_damaged_checkpoint_is_refused_or_makes_no_difference(tmp_path: Path, saved: bytes) -> None:
    path = tmp_path / "saved"
    engine = search(replication(), max_states=1)[0]
    path.write_bytes(saved)
    whole = Search(engine.properties, engine.compiled, engine.options)
    Checkpoint(whole, path).attach()
    known, damaged = [p.known for p in whole.store.partitions], 0
    for position in range(0, len(saved), len(saved) // 150):
        path.write_bytes(saved[:position] + bytes([saved[position] ^ 0x55]) + saved[position + 1 :])
        fresh = Search(engine.properties, engine.compiled, engine.options)
        try:
            Checkpoint(fresh, path).attach()
        except UserError:
            damaged += 1
        else:
            assert [p.known for p in fresh.store.partitions] == known
    assert damaged > 120


@pytest.mark.parametrize(
    ("variant", "options", "message"),
    [
        (BREAKS_STRONG_ISR, {}, f"variant (fixed there, {BREAKS_STRONG_ISR} here)"),
        ("fixed", {"properties": ("weak_isr",)}, "checked properties ("),
        ("fixed", {"deadlock": True}, "--deadlock (none there, on here)"),
        ("fixed", {"hash_bits": 64}, "--compact (none there, 64 here)"),
    ],
    ids=["variant", "properties", "deadlock", "hash_bits"],
)
def test_a_checkpoint_of_another_search_is_refused(
    tmp_path: Path, saved: bytes, variant: str, options: dict[str, Any], message: str
) -> None:
    path = tmp_path / "saved"
    path.write_bytes(saved)
    said = refused(path, variant, **options)
    assert said.startswith(f"--checkpoint {path}: its search differs in: ")
    assert message in said
    assert said.endswith("; use the same spec and arguments, or another file; the file is unchanged")


def test_an_included_spec_that_has_changed_is_searched_anew(tmp_path, saved, monkeypatch):
    path = tmp_path / "saved"
    path.write_bytes(saved)
    cache_key = checkpoint.cache_key_of
    monkeypatch.setattr(checkpoint, "cache_key_of", lambda instance: cache_key(instance) | {"actions": "edited"})
    result = explore(replication(), SearchOptions(checkpoint=path))
    assert (result.verdict.verdict, result.distinct_states) == ("holds", explore(replication()).distinct_states)
    assert any("the spec has changed since" in note for note in result.notes)
    assert path.read_bytes() == saved
    assert "--deadlock (none there, on here)" in refused(path, "fixed", deadlock=True)


def test_a_checkpoint_with_other_bounds_names_the_option_that_opens_it(tmp_path, saved):
    path = tmp_path / "saved"
    path.write_bytes(saved)
    bounds = replication().bounds
    other = at(replication().spec, **{**bounds, "max_records": bounds["max_records"] + 1})
    with pytest.raises(UserError, match=f"; use --set max_records={bounds['max_records']}, or another file"):
        explore(other, SearchOptions(checkpoint=path))


def test_a_checkpoint_of_another_spec_is_refused(tmp_path: Path, saved: bytes) -> None:
    path = tmp_path / "saved"
    path.write_bytes(saved)
    with pytest.raises(UserError, match=r"differs in: spec \(replication there, log_order here\); use"):
        search(at(log_order.SPEC), checkpoint=path)
    assert saved == path.read_bytes()


@pytest.mark.parametrize("options", [{}, {"hash_bits": 64}], ids=str)
def test_a_checkpoint_that_does_not_fit_into_memory_is_not_called_damaged(tmp_path, options):
    path = tmp_path / "saved"
    search(replication(), checkpoint=path, max_states=200, **options)
    assert "states need more memory than there is; raise --max-memory" in refused(path, memory_bytes=1, **options)


def test_another_processor_or_library_may_go_on(tmp_path, saved, monkeypatch):
    path = tmp_path / "saved"
    path.write_bytes(saved)
    monkeypatch.setattr(entry, "toolchain", lambda: CacheKey({"target": "another"}))
    monkeypatch.setattr(np, "__version__", "99")
    monkeypatch.setattr("sys.version", "3.99")
    engine = search(replication(), max_states=1)[0]
    fresh = Search(engine.properties, engine.compiled, engine.options)
    Checkpoint(fresh, path).attach()
    assert fresh.store.count > 150


# ----------------------------------------------------------------------------------------------------- version 1

OLD = Path(__file__).parent / "version_1"
"""A spec, and what the release 5e26a40 saved of its search, exact and compact, after about 200 of its 648 states."""


def beans(**bounds):
    return at(load_spec(f"{OLD / 'beans.py'}:SPEC"), **bounds)


@pytest.mark.parametrize("hash_bits", [0, 64])
def test_a_checkpoint_of_version_1_is_validated_and_then_replaced(tmp_path, hash_bits):
    path = Path(shutil.copy(OLD / f"beans-{hash_bits}.npz", tmp_path))
    before = path.read_bytes()
    search(beans(), checkpoint=path, hash_bits=hash_bits, max_states=100)
    assert path.read_bytes() == before
    result = search(beans(), checkpoint=path, hash_bits=hash_bits)[1]
    assert (result.verdict.verdict, result.distinct_states) == ("holds", 648)
    assert "so its states are searched again" in result.notes[0]
    assert search(beans(), checkpoint=path, hash_bits=hash_bits)[1].notes == ()


@pytest.mark.parametrize("hash_bits", [0, 64])
def test_a_checkpoint_of_version_1_serves_no_other_cache_key(tmp_path, hash_bits):
    path = Path(shutil.copy(OLD / f"beans-{hash_bits}.npz", tmp_path))
    before = path.read_bytes()
    assert search(beans(start=9), checkpoint=path, hash_bits=hash_bits)[1].verdict.verdict == "violated"
    for start in (2, 8):  # the search goes past the checkpoint's depth, or ends before
        with pytest.raises(UserError, match="this search does not reach all of its states"):
            search(beans(start=start), checkpoint=path, hash_bits=hash_bits)
    with pytest.raises(UserError, match="its deadlock is False, this search's is True"):
        search(beans(), checkpoint=path, hash_bits=hash_bits, deadlock=True)
    assert path.read_bytes() == before


# ------------------------------------------------------------------------------------------------ what can't be written


def test_a_folder_that_does_not_exist_is_refused(tmp_path: Path) -> None:
    path = tmp_path / "gone" / "saved"
    with pytest.raises(UserError, match=f"--checkpoint {path}: the directory {path.parent} does not exist"):
        search(replication(), checkpoint=path)


def test_a_folder_is_no_checkpoint(tmp_path: Path) -> None:
    with pytest.raises(UserError, match=f"{tmp_path}: .*[Dd]irectory"):
        search(replication(), checkpoint=tmp_path)


@contextmanager
def files_no_larger_than(size: int) -> Iterator[None]:
    """As on a disk that is full: the system refuses to make a file larger."""
    soft, hard = resource.getrlimit(resource.RLIMIT_FSIZE)
    resource.setrlimit(resource.RLIMIT_FSIZE, (size, hard))
    try:
        yield
    finally:
        resource.setrlimit(resource.RLIMIT_FSIZE, (soft, hard))


@pytest.mark.parametrize("room", [0, 0.5, 0.99])
def test_a_disk_that_is_full_leaves_the_last_checkpoint(tmp_path: Path, saved: bytes, room: float) -> None:
    path = tmp_path / "saved"
    path.write_bytes(saved)
    with pytest.raises(UserError) as caught, files_no_larger_than(int(len(saved) * room)):
        search(replication(), checkpoint=path)
    assert str(caught.value).startswith(f"--checkpoint {path}: can't be written (File too large")
    assert saved == path.read_bytes()
    assert [path] == list(tmp_path.iterdir())
    assert figures(found(SMALL)) == figures(search(replication(), checkpoint=path)[1])


def test_a_variant_with_an_action_of_the_user_is_not_included():
    @action()
    def own(_s):
        return False

    spec = find_spec("log_order")
    extended = replace(spec, variants=(Variant("mine", "has an action of the user", adds=(own,)),))
    assert is_included(at(spec))
    assert not is_included(at(extended, "mine"))
