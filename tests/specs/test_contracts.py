"""The detailed specs refine the contracts, and the contracts refuse their bugs."""

import json

import pytest

import logproof
from tests.command_line import logproof as run
from tests.specs import with_contracts
from tests.tree import ROOT

SMALL = {"log_size": 1, "max_records": 2, "max_leader_epoch": 2}
CASES = {
    "log": (with_contracts.LOG, {}, ()),
    "replication": (
        with_contracts.REPLICATION,
        SMALL,
        ("truncate_to_own_high_watermark", "unfenced_high_watermark_advance", "unfenced_isr_expand"),
    ),
    "offsets": (with_contracts.OFFSETS, {"max_coordinator_epoch": 1}, ("unfenced_commit",)),
    "group": (with_contracts.GROUP, {"members": 2, "max_generation": 3}, ("assigned_at_once",)),
}


@pytest.mark.parametrize(("spec", "bounds", "bugs"), CASES.values(), ids=CASES)
def test_a_detailed_spec_refines_its_contract_unless_it_has_a_bug(spec, bounds, bugs):
    assert logproof.explore(spec, **bounds).verdict.verdict == "holds"
    for bug in bugs:
        assert getattr(logproof.explore(spec, ablations=[bug], **bounds).verdict, "broken", "") == "assertion", bug


@pytest.mark.parametrize(
    ("name", "bounds"),
    [
        ("isr_contract", {"replicas": 2, "log_size": 2, "max_records": 1, "max_details": 2}),
        ("majority_contract", {"replicas": 1, "log_size": 3, "max_details": 3}),
        ("majority_contract", {"replicas": 2, "max_records": 1, "max_details": 2}),
        pytest.param("majority_contract", {"max_records": 1, "max_details": 2}, marks=pytest.mark.deep),
    ],
)
def test_a_contract_keeps_its_properties_with_several_epochs_digests_and_changes_of_voters(name, bounds):
    assert logproof.explore(name, **bounds).verdict.verdict == "holds"


@pytest.mark.parametrize(("name", "initial"), [("isr_contract", {"isr": 7}), ("majority_contract", {})])
def test_a_counterexample_from_before_snapshots_and_voters_replays(name, initial, tmp_path):
    (current,) = (ROOT / "reports" / "gallery").glob(f"{name}-any_replica_is_elected-*.json")
    saved = json.loads(current.read_bytes()) | {"initial": initial}
    del saved["bounds"]["max_details"]
    (tmp_path / "saved.json").write_text(json.dumps(saved))
    assert run("replay", str(tmp_path / "saved.json"))[0] == run("replay", str(current))[0] != 2


@pytest.mark.deep
@pytest.mark.parametrize(
    ("spec", "bounds"),
    [
        (with_contracts.REPLICATION, {}),
        (with_contracts.OFFSETS, {"max_records": 2}),
        (with_contracts.GROUP, {"max_generation": 3}),
    ],
    ids=["replication", "offsets", "group"],
)
def test_it_also_does_at_larger_bounds(spec, bounds):
    assert logproof.explore(spec, **bounds).verdict.verdict == "holds"
