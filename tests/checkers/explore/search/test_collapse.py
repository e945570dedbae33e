"""Collapsed states, and rounds that work ahead: the same states, in the same order, as without them."""

import gc
import mmap
import sys
from pathlib import Path

import numpy as np
import pytest

from logproof import Array, Int, Record, Spec, action
from logproof.checkers.compiler.llvm.entry import data_address
from logproof.checkers.compiler.specs import collapse
from logproof.checkers.explore.liveness.state_graph import state_graph
from logproof.checkers.explore.search import breadth_first, checkpoint, optimisation, state_store
from logproof.specs.language.instance import at
from tests.checkers.explore.searches import counterexample, figures, search

TOP, PLACES = 4, (7, 8, 12, 19)
"""The places are in the first block, in the second, where the last one overlaps it, and in the last."""
STATES = (TOP + 1) ** len(PLACES)


class Wide(Record):
    """Twenty words."""

    words = Array(Int(0, 1 << 40), 20)


@action(k=Int(0, 3))
def up(s, k):
    if s.words[PLACES[k]] == TOP:
        return False
    s.words[PLACES[k]] += 1
    return True


def is_not_full(s):
    return any(s.words[PLACES[k]] < TOP for k in range(4))


WIDE = Spec("collapsed", "Counters.", Wide, lambda _: None, (up,), (is_not_full,))


def stored(engine):
    return engine.store.all_states().tolist(), [p.parents[: p.known].tolist() for p in engine.store.partitions]


@pytest.fixture
def small_rounds(monkeypatch):
    monkeypatch.setattr(breadth_first, "CHUNK_SIZE", 3)
    monkeypatch.setattr(breadth_first, "SPARE_SHARE", 0)
    monkeypatch.setattr(state_store, "FIRST_LENGTH", 8)


@pytest.mark.usefixtures("small_rounds")
def test_threads_store_what_one_thread_stores_whole(monkeypatch):
    engine, result = search(at(WIDE), workers=4)
    assert (engine.store.pool is not None, engine.works_ahead) == (True, True)
    assert (result.distinct_states, result.verdict.trace.depth) == (STATES, TOP * len(PLACES))
    assert {tuple(row[k] for k in PLACES) for row in stored(engine)[0]} == set(np.ndindex(*[TOP + 1] * len(PLACES)))
    monkeypatch.setattr(collapse, "WHOLE_WORDS_MAX", 20)
    whole, expected = search(at(WIDE), workers=1)
    assert whole.store.pool is None
    assert (stored(engine), figures(result)) == (stored(whole), figures(expected))
    assert counterexample(at(WIDE), result) == counterexample(at(WIDE), expected)


@pytest.mark.usefixtures("small_rounds")
@pytest.mark.parametrize("collapsing", [(16, 16), (20, 16), (16, 20)])
def test_a_checkpoint_has_whole_states(monkeypatch, tmp_path, collapsing):
    monkeypatch.setattr(checkpoint, "SAVE_AT_LEAST", 100)
    for words, limit in zip(collapsing, (300, None), strict=True):
        monkeypatch.setattr(collapse, "WHOLE_WORDS_MAX", words)
        engine, result = search(at(WIDE), checkpoint=tmp_path / "saved", max_states=limit)
        with np.load(tmp_path / "saved") as file:
            assert file["states0"].shape[1] == 20
    plain = search(at(WIDE), workers=1)
    assert (stored(engine), figures(result)) == (stored(plain[0]), figures(plain[1]))


def test_thin_levels_the_graph_and_the_disk_get_whole_states(monkeypatch, tmp_path):
    plain, expected = search(at(WIDE), properties=())
    assert state_graph(plain).graph.edges == expected.transitions
    monkeypatch.setattr(breadth_first, "THIN_DEPTH_MIN", 0)
    thin, result = search(at(WIDE), properties=())
    assert (sorted(stored(thin)[0]), figures(result)) == (sorted(stored(plain)[0]), figures(expected))
    memory = plain.buffers.bytes + plain.store.pool.bytes + sum(p.table.nbytes for p in plain.store.partitions) + 8_000
    result = search(at(WIDE), spill=tmp_path, memory_bytes=memory)[1]
    assert "continued on disk" in result.notes[-1]
    assert result.verdict.trace.depth == TOP * len(PLACES)


@action(k=Int(0, 5))
def up_in_one_block(s, k):
    if s.words[k] == 7:
        return False
    s.words[k] += 1
    return True


@pytest.mark.deep
@pytest.mark.parametrize("workers", [2, 8])
def test_threads_that_add_the_same_blocks_at_once_count_each_state_once(workers):
    spec = Spec("racing", "Each state has a new block.", Wide, lambda _: None, (up_in_one_block,))
    for _ in range(3):
        engine, result = search(at(spec), workers=workers, memory_bytes=1 << 30)
        assert (engine.works_ahead, result.distinct_states, result.transitions) == (True, 8**6, 6 * 7 * 8**5)


def test_the_address_of_an_array_is_that_of_numpy():
    arrays = [np.zeros(3, np.uint8)[1:], np.zeros((2, 2), [("a", "i2", (3,))]), np.zeros(0)]
    assert [data_address(array) for array in arrays] == [array.ctypes.data for array in arrays]


@action(k=Int(0, 19))
def up_anywhere(s, k):
    s.words[k] += 1
    return True


@pytest.mark.skipif(sys.platform != "linux", reason="reads /proc")
def test_a_search_takes_no_more_memory_than_its_limit(monkeypatch):
    def resident():
        return int(Path("/proc/self/statm").read_text(encoding="ascii").split()[1]) * mmap.PAGESIZE

    monkeypatch.setattr(breadth_first, "SPARE_SHARE", 0)
    monkeypatch.setattr(optimisation, "USUAL_SECONDS_PER_BYTE", 1)  # LLVM's memory does not count
    monkeypatch.setattr(optimisation, "THOROUGH_SECONDS_PER_BYTE", 1)
    endless, limit, seen = at(Spec("endless", "Counters.", Wide, lambda _: None, (up_anywhere,))), 48 << 20, []
    search(endless, max_states=50_000)
    gc.collect()
    before = resident()
    result = search(endless, workers=2, memory_bytes=limit, progress=lambda _: seen.append(resident()))[1]
    assert result.verdict.reason.startswith("out of memory")
    assert limit / 2 < max(seen) - before < limit + (1 << 20)
