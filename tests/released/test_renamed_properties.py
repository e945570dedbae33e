"""Each stored format that has names of properties opens with each old name."""

import json
import shutil
from pathlib import Path

import numpy as np
import pytest

import logproof
from logproof.checkers.counterexample.file_format import from_violation, load, save
from logproof.checkers.counterexample.spec_changes import RENAMED_PROPERTIES as PROPERTIES
from logproof.checkers.counterexample.validation import instance_of, violation_of
from logproof.checkers.results.verdict import Trace, UserError, Violated
from logproof.specs.catalogue import find_spec
from logproof.specs.language.instance import at

CHECKPOINTS = sorted((Path(__file__).parent / "checkpoints").glob("*.npz"))


def properties_in(path):
    with np.load(path) as file:
        return json.loads(bytes(file["header"]))["properties"]


def resume(spec, path, tmp_path):
    copy = Path(shutil.copy(path, tmp_path))
    return logproof.explore(spec, options=logproof.SearchOptions(checkpoint=copy, max_states=3_000))


def test_the_checkpoints_have_every_old_name():
    assert {name for path in CHECKPOINTS for name in properties_in(path)} >= set(PROPERTIES)


@pytest.mark.parametrize("path", CHECKPOINTS, ids=lambda path: path.stem)
def test_a_checkpoint_of_a_release_opens(path, tmp_path):
    found = resume(path.stem.partition("-")[2], path, tmp_path)
    assert any("searched again" in note for note in found.notes)


def test_it_is_still_refused_for_another_spec(tmp_path):
    with pytest.raises(UserError, match="the file is unchanged"):
        resume("transactions", CHECKPOINTS[0], tmp_path)


@pytest.mark.parametrize("name", PROPERTIES)
def test_a_counterexample_is_read_with_an_old_name(name, tmp_path):
    """A trace of its spec without steps gets the name, since the releases have stored no violation of most."""
    instance = at(find_spec(next(path for path in CHECKPOINTS if name in properties_in(path)).stem.partition("-")[2]))
    save(from_violation(instance, Violated(name, Trace(instance.struct.default(), ()))), tmp_path / "old.json")
    counterexample = load(tmp_path / "old.json")
    assert violation_of(counterexample, instance_of(counterexample)).broken == PROPERTIES[name]
