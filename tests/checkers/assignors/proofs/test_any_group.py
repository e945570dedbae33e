"""The proofs of assignors by loop invariants fail for broken code, also if only a large group shows the fault."""

import importlib.util
import inspect
import re

import pytest

from logproof.checkers.assignors.proofs.any_group import controls
from logproof.checkers.assignors.proofs.any_group.proofs import NEEDS_REPAIR, PLANS, PROOFS
from logproof.checkers.assignors.proofs.any_group.subjects import SUBJECTS
from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.logic.solving import QUICK, THOROUGH, Solver
from logproof.checkers.prove.programs.containers import FIXED_ORDER
from logproof.checkers.prove.programs.verification import UNREACHABLE, conditions_of
from logproof.model.group.assignors import ownership
from logproof.model.group.assignors.assignment import Group, join_key, subscribers
from logproof.model.group.assignors.range import assign_without_racks, range_share, share_out
from logproof.model.group.assignors.round_robin import assign_round_robin, next_turn
from logproof.model.group.assignors.sticky import moving_partitions
from logproof.model.group.assignors.sticky_constrained import ConstrainedAssignmentBuilder as Builder
from logproof.model.group.assignors.sticky_constrained import keep_limit
from logproof.model.group.assignors.uniform import assign_same_subscriptions, gets_one_more
from tests.mutation.mutants import edited_source

IN_RACKS = "cooperative-sticky with racks"
MIXED = "cooperative-sticky with different subscriptions"
MUTANTS = [
    (
        "range",
        range_share,
        "members_with_extra = partitions % members",
        "members_with_extra = partitions % members if members < 1000 else 0",
    ),
    ("range", assign_without_racks, "range(first, first + count)", "range(first, min(first + count, 5000))"),
    ("range with racks", share_out, "if len(granted) > quota:", "if len(granted) > quota + 1:"),
    ("range with racks", share_out, "near and number not in taken", "near and (number > 999 or number not in taken)"),
    ("roundrobin", next_turn, "(turn + 1) % members", "(turn + 2) % members"),
    ("roundrobin", assign_round_robin, "start = turn + 1", "start = turn + 1 if turn != 77 else 0"),
    ("server-uniform", assign_same_subscriptions, "del free[:lacking]", "del free[: min(lacking, 900)]"),
    ("server-uniform", assign_same_subscriptions, "max(0, share - len(claimed))", "share"),
    ("server-uniform", gets_one_more, "surplus > 0", "surplus > 1"),
    ("server-uniform", gets_one_more, "(longer_left > 0 and", "(0 < longer_left < 300 and"),
    ("sticky", keep_limit, "longer_left > 0", "longer_left >= 0"),
    ("sticky", Builder.fill, "self.at_quota.append(self.below.pop(turn))", "self.below.pop(turn)"),
    ("sticky", Builder.fill, "self.at_quota.pop(0)", "self.at_quota[0]"),
    ("sticky", Builder.fill, "turn %= len(self.below)", "turn += 0"),
    ("sticky", Builder.count_above, "self.above += 1", "self.above += 0"),
    ("sticky", Builder.keep, "len(kept) < self.quota", "len(kept) <= self.quota"),
    ("cooperative-sticky", Builder.keep, "kept[room:], member", "kept[room + 1 :], member"),
    ("cooperative-sticky", Builder.give, "or partition in self.claims.disputed", "or self.quota > 300"),
    ("sticky", keep_limit, "longer_left > 0", "0 < longer_left < 400"),
    (IN_RACKS, Builder.give, " or partition in self.claims.disputed", ""),
    (IN_RACKS, Builder.keep, "dict.fromkeys(far, member)", "dict.fromkeys([], member)"),
    (IN_RACKS, Builder.give_to_one_at_quota, "pop(index))\n        self.count_above()", "pop(index))"),
    (MIXED, moving_partitions, "if partition in claimed}", "if partition in claimed and len(members) < 300}"),
]


def mutant_of(function, old, new, folder):
    """The function from a copy of its module in which some text is changed."""
    text = inspect.getsource(inspect.getmodule(function))
    path = folder / "mutant.py"
    path.write_text(edited_source(text, old, new))
    spec = importlib.util.spec_from_file_location(function.__module__, path)
    changed = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(changed)
    for name in function.__qualname__.split("."):
        changed = getattr(changed, name)
    return changed


@pytest.mark.parametrize(
    ("name", "function", "old", "new"),
    [pytest.param(*row, marks=pytest.mark.deep if "sticky" in row[0] else (), id=row[3]) for row in MUTANTS],
)
def test_a_mutant_is_not_proved(name, function, old, new, tmp_path):
    program, contract, _ = subject_with(name, function, old, new, tmp_path)
    assert UNREACHABLE not in next(conditions_of(program, contract).unproved(Solver(), (*QUICK, 100_000)))


def subject_with(name, function, old, new, folder):
    subject = SUBJECTS[name]
    mutant = mutant_of(function, old, new, folder)
    invariants = {
        (mutant if owner is function else owner, loop): one for (owner, loop), one in subject.program.invariants.items()
    }
    return subject._replace(program=subject.program._replace(replacements={function: mutant}, invariants=invariants))


@pytest.mark.parametrize(
    ("function", "old", "new", "goal"),
    [
        (join_key, "(0, member.instance, member.id)", '(0, member.instance, "")', "the same key"),
        (Group.subscribed_topics, "lambda topic: topic.name", "lambda topic: topic.partitions", "the same key"),
        (assign_round_robin, "in group.subscribed_topics()", "in set(group.subscribed_topics())", FIXED_ORDER),
        (assign_round_robin, "for member in ordered]", "for member in group.members]", FIXED_ORDER),
    ],
)
def test_code_that_depends_on_the_order_of_the_group_is_not_proved(function, old, new, goal, tmp_path):
    program, contract, _ = subject_with("roundrobin", function, old, new, tmp_path)
    assert conditions_of(program, contract).first_unproved(goal, QUICK)


@pytest.mark.parametrize(
    "new",
    [
        "topic in member.topics]",
        "member.id in member.topics]",
        "topic.name.name in member.topics]",
        "topic == topic.name]",
    ],
)
def test_a_record_is_not_its_name(new, tmp_path):
    program, contract, _ = SUBJECTS["server-range"]
    mutant = mutant_of(subscribers, "topic.name in member.topics]", new, tmp_path)
    conditions = conditions_of(program._replace(replacements={subscribers: mutant}), contract)
    assert any(UNREACHABLE in name for name in conditions.unproved(Solver(), QUICK))


@pytest.mark.deep
@pytest.mark.parametrize("control", [one for plan in PLANS.values() for one in plan.deep_controls])
def test_each_further_control_breaks_its_proof_and_a_small_group(control):
    assert controls.run_control(control).failed


@pytest.mark.deep
@pytest.mark.parametrize("seed", range(1, 6))
@pytest.mark.parametrize("proof", PROOFS, ids=lambda proof: proof.name)
def test_a_proof_passes_with_any_seed(proof, seed):
    result = proof.run(deep=False, seed=seed)
    assert (result.verdict, result.detail, result.is_sound) == ("holds", "", True)


def test_the_assumptions_are_printed_with_the_verdict():
    scope = proofs()["sticky_any_group"].scope(deep=False)
    assert scope.startswith("for every size, if all members subscribe to the same topics, and ")
    assert "no two claims of a partition are from the same generation" in scope


QUOTA = "quota = partitions // members\n    members_with_extra = partitions % members\n"
SHARES = """    if position < members_with_extra:
        return position * (quota + 1), quota + 1
    return position * quota + members_with_extra, quota
"""
WITH_MIN = """quota, extra = divmod(partitions, members)
    return position * quota + min(position, extra), quota + (position < extra)
"""
EXTRAS_LAST = """    plain = members - members_with_extra
    return position * quota + max(position - plain, 0), quota + (position >= plain)
"""
GENERATOR = "owned[member.id] += (TopicPartition(topic.name, number) for number in range(first, first + count))"
LOOP = """for number in range(first, first + count):
                owned[member.id].append(TopicPartition(topic.name, number))"""
TOPICS = f"""for topic in group.subscribed_topics():
        for member, first, count in topic_ranges(subscribers(group, topic), topic.partitions):
            {GENERATOR}"""
RENAMED = "there is no `topic`; the variables are group, owned, one. Edit `between_subscribers` ("


@pytest.mark.parametrize(
    ("old", "new"), [(QUOTA, "quota, members_with_extra = divmod(partitions, members)\n"), (QUOTA + SHARES, WITH_MIN)]
)
def test_the_proof_survives_other_arithmetic(old, new, tmp_path):
    program, contract, _ = subject_with("range", range_share, old, new, tmp_path)
    assert not any(conditions_of(program, contract).unproved(Solver(), THOROUGH))


@pytest.mark.parametrize("subject", ["range", "range with racks"])
def test_the_proof_holds_whichever_members_get_the_extra_partitions(subject, tmp_path):
    program, contract, _ = subject_with(subject, range_share, SHARES, EXTRAS_LAST, tmp_path)
    assert not any(conditions_of(program, contract).unproved(Solver(), THOROUGH))


@pytest.mark.parametrize(
    ("old", "new", "advice"),
    [
        (GENERATOR, LOOP, "assign_without_racks, loop 2 has no invariant"),
        (TOPICS, TOPICS.replace("topic in", "one in").replace("topic)", "one)").replace("topic.", "one."), RENAMED),
    ],
)
def test_a_harmless_edit_is_told_what_to_repair(old, new, advice, tmp_path, monkeypatch):
    monkeypatch.setitem(SUBJECTS, "range", subject_with("range", assign_without_racks, old, new, tmp_path))
    result = proofs()["range_any_group"].run(deep=False)
    assert result.verdict == "unknown"
    assert NEEDS_REPAIR in result.detail
    assert advice in result.detail


def test_code_that_the_prover_can_not_read_is_named_with_its_line(tmp_path, monkeypatch):
    edit = "start = turn + 1", "start = next(iter((turn + 1,)))"
    monkeypatch.setitem(SUBJECTS, "roundrobin", subject_with("roundrobin", assign_round_robin, *edit, tmp_path))
    result = proofs()["round_robin_any_group"].run(deep=False)
    assert result.verdict == "unknown"
    assert re.search(r"the prover can't read the code at \w+\.py:\d+", result.detail)
    assert NEEDS_REPAIR not in result.detail


def test_the_fuzzer_finds_a_fault_that_needs_three_claims_of_one_partition(tmp_path, monkeypatch):
    edit = "claimant[partition] = member", "claimant.setdefault(partition, member)"
    monkeypatch.setattr(ownership, "resolve_claim", mutant_of(ownership.resolve_claim, *edit, tmp_path))
    violation = controls.first_violation([SUBJECTS["sticky"]], PLANS["sticky_any_group"].clauses)
    assert violation.startswith("violated: ASSIGN-1")


def test_a_bug_that_a_small_group_shows_violates_the_proof(tmp_path, monkeypatch):
    edit = "start = turn + 1", "start = turn"
    monkeypatch.setitem(SUBJECTS, "roundrobin", subject_with("roundrobin", assign_round_robin, *edit, tmp_path))
    monkeypatch.setattr(controls, "ASSIGNORS", {"roundrobin": mutant_of(assign_round_robin, *edit, tmp_path)})
    result = proofs()["round_robin_any_group"].run(deep=False)
    assert result.verdict == "violated"
    assert "roundrobin violates ASSIGN-2.simple: loads are (0, 2)" in result.detail
