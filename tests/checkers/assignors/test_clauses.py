"""Each clause about assignors is examined on its own kind of group, and only the proved ones get the letter P."""

import pytest

from logproof.checkers.assignors.clauses import SCOPES
from logproof.checkers.assignors.injected_bugs import last_partitions_dropped, owners_ignored
from logproof.checkers.assignors.proofs.any_group.claims import NO_TIES
from logproof.checkers.assignors.proofs.any_group.proofs import PLANS
from logproof.checkers.assignors.proofs.any_group.subjects import SUBJECTS
from logproof.checkers.assignors.quality import has_equal_subscriptions, ownership_faults
from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.verify.assignors import try_clause, try_control
from logproof.model.group.assignors.assignment import Group, Member, Topic
from logproof.model.group.assignors.catalogue import CATALOGUE
from logproof.specs.catalogue.guarantees import CLAUSES


def test_each_clause_about_assignors_has_a_scope():
    assert {clause for clause in CLAUSES if clause.startswith("ASSIGN")} == {*SCOPES, "ASSIGN-5.protocol"}


def test_no_proof_is_evidence_for_groups_that_it_excludes():
    proved = {clause for proof in proofs().values() for clause in proof.clauses if clause in SCOPES}
    assert SCOPES.keys() - proved == {"ASSIGN-1.mixed", "ASSIGN-2.mixed", "ASSIGN-4.others"}


def test_the_proofs_cover_each_assignor_of_a_clause_that_they_name():
    plans = PLANS.values()
    subjects = [SUBJECTS[name] for plan in plans for name in plan.subjects]
    for clause in {clause for plan in plans for clause in plan.clauses}:
        covered = {subject.assignor for subject in subjects if covers(subject, clause)}
        assert covered >= SCOPES[clause].rules.keys(), clause


def covers(subject, clause):
    group = subject.program.inputs
    guarantee, kind = clause.split(".")
    if kind == "stale":
        return group.may_be_stale and (guarantee == "ASSIGN-3" or NO_TIES not in subject.contract.facts)
    needs = {
        "racks": group.may_have_racks,
        "mixed": not group.has_equal_subscriptions,
        "sorted": subject.contract.ignores_order,
    }
    return needs.get(kind, True)


@pytest.mark.parametrize("clause", SCOPES)
def test_a_control_violates_its_clause_with_each_assignor(clause):
    outcome = try_control(clause)
    assert (outcome.verdict, outcome.problem) == ("violated", None)


@pytest.mark.parametrize(
    ("kind", "is_affected"),
    [
        ("racks", lambda group: any(member.rack for member in group.members)),
        ("mixed", lambda group: not has_equal_subscriptions(group)),
        ("stale", lambda group: "t0" not in [topic.name for topic in group.topics]),
    ],
)
def test_a_bug_in_one_kind_of_group_violates_only_that_clause(kind, is_affected, monkeypatch):
    entry = CATALOGUE["cooperative-sticky"]

    def assign(group):
        return owners_ignored(entry.assign, group) if is_affected(group) else entry.assign(group)

    monkeypatch.setitem(CATALOGUE, "cooperative-sticky", entry._replace(assign=assign))
    clauses = [clause for clause in SCOPES if clause.startswith("ASSIGN-5")]
    assert [clause for clause in clauses if try_clause(clause).verdict != "holds"] == [f"ASSIGN-5.{kind}"]


def test_a_rule_that_applies_to_no_group_is_unknown(monkeypatch):
    scope = SCOPES["ASSIGN-3.uniform"]._replace(groups=SCOPES["ASSIGN-1.racks"].groups)
    monkeypatch.setitem(SCOPES, "ASSIGN-3.uniform", scope)
    assert try_clause("ASSIGN-3.uniform").verdict == "unknown"


def test_a_control_that_breaks_another_rule_does_not_count(monkeypatch):
    scope = SCOPES["ASSIGN-3.uniform"]._replace(control=last_partitions_dropped)
    monkeypatch.setitem(SCOPES, "ASSIGN-3.uniform", scope)
    assert try_control("ASSIGN-3.uniform").problem is not None


@pytest.mark.parametrize("name", CATALOGUE)
@pytest.mark.parametrize("other", [("t", "t"), ("t",), ("u", "t", "u")])
def test_a_subscription_may_name_a_topic_twice(name, other):
    group = Group((Member("a", ("t", "t")), Member("b", other)), (Topic("t", 3), Topic("u", 1, uuid=1)))
    assert not ownership_faults(group, CATALOGUE[name].assign(group))


@pytest.mark.parametrize("name", SCOPES["ASSIGN-4.sorted"].rules)
def test_the_order_does_not_matter_for_two_members_with_one_instance_id(name):
    members = Member("a", ("t",), instance="i"), Member("b", ("t",), instance="i")
    assign = CATALOGUE[name].assign
    assert assign(Group(members, (Topic("t", 1),))) == assign(Group(members[::-1], (Topic("t", 1),)))
