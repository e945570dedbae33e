"""An edit of code that the proofs of assignors summarise is either proved harmless, or voids these proofs."""

import pytest

from logproof.checkers.assignors.proofs.any_group import summaries
from logproof.checkers.assignors.proofs.any_group.proofs import PLANS, PROOFS, prove_assignors
from logproof.checkers.assignors.proofs.any_group.subjects import LEMMAS
from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.logic.solving import QUICK, Solver
from logproof.checkers.prove.programs.verification import conditions_of
from logproof.model.group.assignors import assignment, by_sets, java_hash_order
from logproof.model.group.assignors.assignment import Assignment, Group, Member, TopicPartition
from logproof.model.group.assignors.java_hash_order import hash_order
from logproof.model.group.assignors.ownership import generation_of, resolve_claim, resolve_claims
from logproof.model.group.assignors.racks import Racks
from tests.checkers.assignors.proofs.test_any_group import mutant_of

TRUSTED = {one.code: one for plan in PLANS.values() for one in plan.all_trusted}


@pytest.mark.parametrize("plan", PLANS.values(), ids=PLANS)
def test_each_summary_is_proved_or_has_the_fingerprint_of_its_code(plan):
    assert plan.unfounded_summaries() == []
    assert list(summaries.edits_of(plan.all_trusted)) == []


def test_a_summary_without_a_lemma_or_a_fingerprint_voids_the_proof():
    result = prove_assignors(PLANS["range_any_group"]._replace(trusted=()), deep=False)
    assert (result.verdict, result.detail.partition(":")[0]) == ("unknown", "nothing proves the summary of RackRound")


def test_a_lemma_does_not_prove_itself(monkeypatch):
    program = LEMMAS[resolve_claims].program
    circular = program._replace(summaries={**program.summaries, resolve_claims: None})
    monkeypatch.setitem(LEMMAS, resolve_claims, LEMMAS[resolve_claims]._replace(program=circular))
    assert PLANS["sticky_any_group"].unfounded_summaries() == ["resolve_claims"]


@pytest.mark.parametrize(
    ("old", "new", "is_void"),
    [
        ("inserted = list(keys)", "inserted = list(keys)[:500]", True),
        ("size *= 2", "size *= 1", True),
        ("SMALLEST_TABLE = 16", "SMALLEST_TABLE = None", True),
        ("inserted = list(keys)", "inserted = list( keys )  # a copy", False),
        ("They must be given in", "Give them in", False),
        ("self._largest_size = 0", "self._largest_size = 1", False),
    ],
)
def test_a_fingerprint_covers_the_code_that_runs_and_nothing_else(old, new, is_void, tmp_path):
    edited = TRUSTED[hash_order]._replace(code=mutant_of(hash_order, old, new, tmp_path))
    assert any(summaries.edits_of([edited])) == is_void


def short_name(number):
    return f"{number % 256:04}"


def drop_members(group):
    object.__setattr__(group, "members", group.members[:256])


def has_same_low_bits(one, other):
    return (one.topic, one.partition % 1024) == (other.topic, other.partition % 1024)


@pytest.mark.parametrize("proof", PROOFS, ids=lambda proof: proof.name)
def test_an_edit_on_the_way_from_a_group_to_its_assignor_voids_the_proof(proof, monkeypatch):
    monkeypatch.setattr(by_sets, "name_of", short_name)
    result = proof.run(deep=False)
    assert result.verdict == "unknown"
    assert result.detail.startswith("`by_sets.assign`, or code that it uses, has changed.")


def test_a_new_assignor_voids_no_proof(monkeypatch):
    monkeypatch.setitem(by_sets.CATALOGUE, "another", by_sets.CATALOGUE["range"])
    assert not any(summaries.edits_of([summaries.TRUSTED_CALLER]))


@pytest.mark.parametrize(
    ("owner", "name", "value"),
    [
        (Group, "__post_init__", drop_members),
        (TopicPartition, "__eq__", has_same_low_bits),
        (Member, "id", property(short_name)),
        (assignment, "len", short_name),
    ],
)
def test_the_fingerprint_of_a_class_covers_code_outside_its_definition(owner, name, value, monkeypatch):
    monkeypatch.setattr(owner, name, value, raising=False)
    assert any(summaries.edits_of(summaries.TRUSTED_RECORDS))


def test_a_void_proof_names_what_it_trusts(monkeypatch):
    monkeypatch.setattr(java_hash_order, "WORD", 0)
    result = proofs()["sticky_any_group"].run(deep=False)
    assert result.verdict == "unknown"
    assert result.detail.startswith("`string_hash`, or code that it uses, has changed. The proof trusts that it")


@pytest.mark.parametrize(
    ("function", "old", "new", "is_proved"),
    [
        (Assignment.of, "in sorted(owned))", "in sorted(owned)[:300])", False),
        (Assignment.of, "sorted(owned[member])", "sorted(owned[member])[:5000]", False),
        (Assignment.of, "sorted(owned[member])", "sorted(list(owned[member]))", True),
        (generation_of, "else member.generation", "else None", False),
        (generation_of, "else member.generation", "else member.generation % 1000", False),
        (Racks.next_member_near, "return index", "return index + 1", False),
        (Racks.next_member_near, "return index", "members.pop()\n                return 0 if members else None", False),
        (Racks.next_member_near, "return index", "return step", True),
        (
            Racks.sort_by_members_near,
            "return sorted(partitions, key",
            "return partitions or sorted(partitions, key",
            False,
        ),
        (Racks.sort_by_members_near, "return sorted(partitions, key", "return sorted(set(partitions), key", False),
        (Racks.far_from, "{partition for partition in partitions if", "{member for partition in partitions if", False),
    ],
)
def test_a_lemma_follows_the_code_of_its_function(function, old, new, is_proved, tmp_path):
    mutant = mutant_of(function, old, new, tmp_path)
    mutant.__globals__["Assignment"] = Assignment
    program, contract, _ = LEMMAS[function]
    conditions = conditions_of(program._replace(replacements={function: mutant}), contract)
    assert any(conditions.unproved(Solver(), QUICK)) != is_proved


def test_the_lemma_about_claims_notices_that_an_older_claim_wins(tmp_path):
    mutant = mutant_of(resolve_claim, "generation_of(member) < generation_of(other)", "False", tmp_path)
    mutant.__globals__["generation_of"] = generation_of
    program, contract, _ = LEMMAS[resolve_claims]
    conditions = conditions_of(program._replace(replacements={resolve_claim: mutant}), contract)
    assert conditions.first_unproved("newer than the best", QUICK)
