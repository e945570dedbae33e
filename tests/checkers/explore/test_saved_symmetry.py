"""A saved search continues with the symmetry that it has, unless that can't be relied on."""

import json

import numpy as np
import pytest

from logproof.checkers.explore.search import checkpoint
from logproof.checkers.results.verdict import UserError
from tests.checkers.explore.searches import SMALL, figures, found, replication, search
from tests.checkers.explore.symmetry.test_reordered_bags import LOOKS, ballot

NOTE = "symmetry is off for ids of kind replica, to continue a search that was saved without it"


@pytest.fixture(autouse=True)
def saved_often(monkeypatch):
    monkeypatch.setattr(checkpoint, "SAVE_AT_LEAST", 1)


def edit_header(path, edit):
    with np.load(path) as file:
        arrays = dict(file)
    header = edit(json.loads(bytes(arrays["header"])))
    arrays["header"] = np.frombuffer(json.dumps(header).encode(), np.uint8)
    np.savez(path, **arrays)


@pytest.mark.parametrize(("version", "hash_bits"), [(1, 0), (1, 64), (2, 0)])
def test_a_checkpoint_continues_without_symmetry(tmp_path, version, hash_bits):
    path = tmp_path / "saved.npz"
    stopped = search(replication(), checkpoint=path, hash_bits=hash_bits, max_states=400)[1]
    if version == 1:
        options = dict(
            zip(checkpoint.VERSION_1_OPTIONS, ("fixed", [], stopped.properties, False, hash_bits), strict=True)
        )
        edit_header(path, lambda old: {"format": old["format"], "version": 1, "depth": old["depth"], **options})
    result = search(replication(), checkpoint=path, hash_bits=hash_bits, symmetric=None)[1]
    assert figures(result) == figures(found(SMALL))
    assert NOTE in result.notes


def test_states_whose_symmetry_was_not_checked_are_neither_trusted_nor_deleted(tmp_path):
    path = tmp_path / "saved"
    instance = ballot(tmp_path, LOOKS["assigned"], bad=2)
    assert search(instance, checkpoint=path, symmetric=True)[1].verdict.verdict == "holds"
    before = path.read_bytes()
    result = search(instance, checkpoint=path, symmetric=None)[1]
    assert result.verdict.verdict == "violated"
    assert "the symmetry has changed since" in result.notes[-1]
    assert path.read_bytes() == before


def test_a_cache_key_with_a_part_of_a_later_release_is_refused(tmp_path):
    path = tmp_path / "saved.npz"
    instance = ballot(tmp_path, "s.seen = 1")
    search(instance, checkpoint=path)
    edit_header(path, lambda header: header | {"question": header["question"] | {"a later part": "on"}})
    with pytest.raises(UserError, match="differs in: a later part"):
        search(instance, checkpoint=path)
