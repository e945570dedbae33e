"""Simulated evidence follows from what runs have counted, and from the bugs that violate what they have counted."""

import json
from collections import Counter
from dataclasses import replace

import pytest

from logproof.checkers.reference import bugs
from logproof.checkers.reference.bugs import SavedBugRun, all_bugs
from logproof.checkers.reference.cluster.fuzzers import aimed_faults, fault_table
from logproof.checkers.reference.cluster.fuzzers.outcome import TOLERANCES, UNFOLLOWED
from logproof.checkers.reference.fuzzers import FUZZERS, LOG_BUGS
from logproof.checkers.reference.offsets.rules import COMMITS_COVER_ONLY_PROCESSED_RECORDS
from logproof.checkers.reference.replication.fuzzers.controller.reference import CONTROLLER_BUGS
from logproof.checkers.results.model_exceptions import NODES_RAISE_NO_EXCEPTION
from logproof.checkers.results.verdict import UserError
from logproof.checkers.results.violation import Property
from logproof.checkers.search.seeds import run_seeds
from logproof.checkers.search.subject import Outcome
from logproof.checkers.search.table import Seeds
from logproof.checkers.simulator.bugs import FACTS, HARMLESS, PARTS, bugs_with
from logproof.checkers.simulator.result import Result as Counts
from logproof.checkers.verify import bug_search, catalogue, fuzzing
from logproof.checkers.verify.check import Goals
from logproof.checkers.verify.results.coverage import coverage_of, coverage_without
from logproof.checkers.verify.results.runner import Backlog, Result, run_one
from logproof.checkers.verify.subjects import SUBJECTS
from logproof.cli import verify
from logproof.cli.simulate.property_names import properties_in
from logproof.specs.catalogue.guarantees import CLAUSES, GUARANTEES, Clause, Guarantee
from tests.command_line import logproof, logproof_json

TXN_8 = Guarantee("TXN-8", "TXN", "", "", frozenset("S"), clauses=(Clause("TXN-8", "A send takes one ms."),))
FAST = Property("TXN-8", "sends_are_fast", "a send takes one ms")
OTHER = Property("TXN-1", "no_duplicates", "a batch is appended once")


def add_fuzzer(monkeypatch, run):
    toy = replace(
        FUZZERS["producer"], name="toy", seeds=Seeds(4, 4, 4, 4), run=run, guarantees=frozenset({"TXN-1", "TXN-8"})
    )
    monkeypatch.setitem(FUZZERS, "toy", toy)
    return toy


def run_here(checks, _resources, _kept, *follow_ups):
    backlog = Backlog(None, follow_ups)
    yield from backlog.add(checks)
    while backlog.groups:
        yield from backlog.finish(Result(check, *run_one(check.run)) for check in backlog.groups.pop(0))


@pytest.fixture
def verify_txn_8(monkeypatch):
    """Verify a new guarantee with a fuzzer that claims it, and with bugs whose runs violate some properties."""

    def run(outcome, violated):
        toy = add_fuzzer(monkeypatch, lambda _, bug: Outcome(OTHER.violated("it is there twice")) if bug else outcome)
        monkeypatch.setitem(GUARANTEES, "TXN-8", TXN_8)
        monkeypatch.setitem(CLAUSES, "TXN-8", TXN_8.clauses[0])
        monkeypatch.setattr(fuzzing, "FUZZERS", {"toy": toy})
        monkeypatch.setattr(
            fuzzing, "all_bugs", lambda: [SavedBugRun("slow", rule.guarantee, rule.name) for rule in violated]
        )
        monkeypatch.setattr(SavedBugRun, "replay", lambda _: violated[0].violated("it takes 2 ms"))
        monkeypatch.setattr(SavedBugRun, "replay_without_bug", lambda _: None)
        monkeypatch.setattr(catalogue, "all_checks", lambda: tuple(fuzzing.checks()))
        monkeypatch.setattr(verify, "run_checks", run_here)
        code, found = logproof_json("verify", "TXN-8")
        return code, found["guarantees"][0]["verdict"]

    return run


@pytest.mark.parametrize(
    ("examined", "violated"),
    [
        pytest.param({OTHER: 5}, [], id="no check at all"),
        pytest.param({OTHER: 5}, [FAST], id="never examined"),
        pytest.param({OTHER: 5, FAST: 0}, [FAST], id="no case"),
        pytest.param({FAST: 5}, [], id="no bug"),
        pytest.param({FAST: 5, OTHER: 5}, [OTHER], id="a bug of another guarantee"),
        pytest.param({FAST: 5}, [replace(FAST, name="another")], id="a bug of an unexamined property"),
    ],
)
def test_a_guarantee_is_unknown_without_cases_or_without_a_bug(examined, violated, verify_txn_8):
    assert verify_txn_8(Outcome(examined=examined), violated) == (2, "unknown")


def test_it_holds_with_both_and_says_how_often_it_was_examined(verify_txn_8):
    assert verify_txn_8(Outcome(examined={FAST: 5, OTHER: 1}), [FAST]) == (0, "holds")
    lines = logproof("verify", "TXN-8", "--verbose")[1]
    assert [line.strip() for line in lines if " S reference" in line] == [
        "S reference.sends_are_fast: examined 20 times; catches slow"
    ]


@pytest.mark.parametrize(("goal", "code"), [("a rare state", 2), ("a EndTxnRequest", 2), ("a JoinGroupRequest", 0)])
def test_a_goal_of_its_area_that_no_run_reaches_leaves_it_unknown(goal, code, verify_txn_8):
    assert verify_txn_8(Outcome(examined={FAST: 5}, goals=frozenset({goal})), [FAST])[0] == code


def test_a_missed_goal_concerns_only_the_guarantees_of_its_area(monkeypatch):
    add_fuzzer(monkeypatch, lambda *_: Outcome(reached=frozenset({"a EndTxnRequest"})))
    check = fuzzing.check_of_goals([Goals("toy", (), ("a EndTxnRequest", "a JoinGroupRequest"))])
    result = Result(check, check.run())
    assert {name for name in GUARANTEES if result.concerns(name)} == {name for name in GUARANTEES if "GRP" in name}


@pytest.mark.parametrize(
    "left_out",
    [
        {"account": Counts(runs=1, events=9, stalled_runs=1, stalls=Counter(["no broker is left"]))},
        {"not_examined": (UNFOLLOWED,), "tolerances": TOLERANCES},
    ],
    ids=["stalled", "unfollowed"],
)
def test_runs_that_mostly_leave_something_out_give_no_verdict(left_out, verify_txn_8):
    assert verify_txn_8(Outcome(examined={FAST: 5}, **left_out), [FAST]) == (2, "unknown")


def test_a_few_runs_with_nothing_to_examine_are_a_skip_and_many_are_unknown(monkeypatch):
    add_fuzzer(monkeypatch, lambda *_: Outcome())
    few = fuzzing.fuzz("toy", range(2))
    assert (few.verdict, few.figures, few.examined) == ("unknown", {"is_skipped": True}, ())
    assert fuzzing.fuzz("toy", range(9)).problem == "9 of 9 runs: there was nothing to examine"


def test_more_seeds_run_only_for_the_goals_that_all_checks_have_missed(monkeypatch):
    add_fuzzer(monkeypatch, lambda choices, _: Outcome(reached=frozenset({f"goal {choices.seed() % 10}"})))
    goals = Goals("toy", ("goal 9",), ("goal 2", "goal 8")), Goals("toy", ("goal 8",), ("goal 2", "goal 9"))
    assert fuzzing.check_of_goals(goals).run().summary == "all 3 goals are reached, with 3 more runs"


def test_a_bug_counts_only_for_the_property_that_it_violates():
    bug = next(bug for bug in all_bugs() if bug.name == "former_leader_keeps_leading")
    assert (bug.guarantee, fuzzing.catch_bug(bug).problem) == ("REP-7", None)
    assert fuzzing.catch_bug(replace(bug, guarantee="REP-6")).violated == ("REP-7", bug.breaks)


def test_a_bug_whose_saved_run_no_longer_fits_is_found_anew(tmp_path, monkeypatch):
    saved = json.loads((bugs.KNOWN_RUNS / "high_watermark_is_furthest.json").read_text())
    monkeypatch.setattr(bugs, "KNOWN_RUNS", tmp_path)
    bug = SavedBugRun("high_watermark_is_furthest", saved["violation"]["guarantee"], saved["property"])
    monkeypatch.setattr(bugs, "all_bugs", lambda: (bug,))
    for events, origin in (([saved["events"][-1], *saved["events"]], "its saved events"), ([], "seed")):
        bug.path.write_text(json.dumps(saved | {"events": events}))
        outcome = fuzzing.catch_bug(bug)
        assert (outcome.problem, origin in outcome.summary, "refresh_known_runs" in outcome.advice) == (
            None,
            True,
            True,
        )
    monkeypatch.setattr(bugs, "ROUNDS_MAX", 0)
    assert fuzzing.catch_bug(bug).is_unknown


def test_a_fuzzer_that_does_not_find_its_control_gives_no_verdict(verify_txn_8, monkeypatch):
    run_seeds_of = fuzzing.fuzz
    monkeypatch.setattr(fuzzing, "fuzz", lambda name, seeds, _bug=None: run_seeds_of(name, seeds))
    assert verify_txn_8(Outcome(examined={FAST: 5}), [FAST]) == (2, "unknown")


def test_a_fuzzer_cannot_be_registered_without_a_control():
    with pytest.raises(ValueError, match="its control '' must be a bug that it can inject"):
        replace(FUZZERS["producer"], control="")


@pytest.mark.parametrize("guarantee", ["LOG-8", "PART-4", "GRP-3"])
def test_with_the_assertions_switched_off_there_is_no_verdict(guarantee, monkeypatch):
    monkeypatch.setattr(Property, "require", lambda rule, *_, **_named: rule.count())
    monkeypatch.setattr(Property, "require_equal", lambda rule, *_: rule.count())
    monkeypatch.setattr(fuzzing, "CONTROL_SEEDS", range(2))
    quick_checks = (check for check in fuzzing.checks() if check.effort == "quick")
    checks = tuple(check for check in quick_checks if check.family != fuzzing.FAMILY)
    monkeypatch.setattr(catalogue, "all_checks", lambda: checks)
    monkeypatch.setattr(verify, "run_checks", run_here)
    code, lines = logproof("verify", guarantee)
    assert (code, "does not find its control" in " ".join(lines)) == (2, True)


def test_a_fuzzer_finds_each_bug_without_a_saved_run():
    exempt = {bug.name for bug in all_bugs()} | HARMLESS | bugs_with("needs_another_bug").keys()
    for bug in sorted({*PARTS, *LOG_BUGS, *CONTROLLER_BUGS} - exempt):
        clause, part_of_name = (FACTS[bug].get(fact, "") for fact in ("breaks", "violates"))
        assert bug_search.find_from_seeds(bug, clause, part_of_name).problem is None


@pytest.fixture
def check_without_saved_run(monkeypatch):
    def check_for(bug, clause):
        monkeypatch.setattr(bug_search, "all_bugs", tuple)
        monkeypatch.setitem(FACTS, bug, FACTS[bug] | {"breaks": clause})
        return next(check for check in bug_search.checks() if check.name == f"bug-{bug}")

    return check_for


def test_a_bug_without_a_saved_run_is_the_control_of_its_clause(check_without_saved_run):
    check = check_without_saved_run("answered_before_commit", "OFF-1.kept")
    control = Result(check, check.run())
    runs = Result(fuzzing.check_of_seeds("groups", [0, 1]), fuzzing.fuzz("groups", [0, 1]))

    def has_evidence(covered):
        return any(piece.clause == "OFF-1.kept" for one in covered for piece in one.evidence)

    assert (control.outcome.caught, control.outcome.violated[0]) == ("answered_before_commit", "OFF-1.kept")
    assert (has_evidence(coverage_of([runs])), has_evidence(coverage_of([runs, control]))) == (False, True)
    assert has_evidence(coverage_without([check], [runs]))  # as with --quick


def test_replay_searches_for_the_clause_that_a_bug_names(monkeypatch):
    bug = "reassignment_keeps_old_lists"
    monkeypatch.setitem(SUBJECTS, "elections", replace(SUBJECTS["elections"], seeds=Seeds(0, 0, 0, 200)))
    assert bug_search.save_run_of(bug).exists()
    monkeypatch.setitem(FACTS, bug, FACTS[bug] | {"breaks": "OFF-1.kept"})
    with pytest.raises(UserError, match="no seed shows this bug"):
        bug_search.save_run_of(bug)


def test_a_bug_must_name_a_clause_that_exists(check_without_saved_run):
    with pytest.raises(UserError, match=r"the bug unfenced_commit has breaks='OFF-1\.fence'; that must be the id of"):
        check_without_saved_run("unfenced_commit", "OFF-1.fence")


def test_a_bug_that_violates_only_other_clauses_is_no_control(check_without_saved_run, monkeypatch):
    monkeypatch.setitem(SUBJECTS, "elections", replace(SUBJECTS["elections"], seeds=Seeds(0, 0, 0, 200)))
    assert bug_search.find_from_seeds("reassignment_keeps_old_lists").problem is None
    outcome = check_without_saved_run("reassignment_keeps_old_lists", "OFF-1.kept").run()
    assert (outcome.is_unknown, "no seed of elections violates OFF-1.kept" in outcome.problem) == (True, True)


@pytest.mark.parametrize("name", FUZZERS)
def test_a_fuzzer_repeats_and_is_selected_for_all_that_it_examines(name):
    first, second = (run_seeds(FUZZERS[name].with_bug(), range(1, 3)) for _ in range(2))
    assert first == second
    assert set() < {rule.guarantee for rule in first.examined} <= FUZZERS[name].guarantees


@pytest.mark.deep
def test_the_gate_examines_every_property():
    packages = (f"logproof.checkers.{name}" for name in ("simulator", "oracle", "reference"))
    # A schedule comes from the spec, so no random run has one.
    due = {rule for rule in properties_in(*packages) if rule.check != "schedule"}
    due.discard(NODES_RAISE_NO_EXCEPTION)  # it only names a crash of the model, and is evidence for no clause
    due.remove(COMMITS_COVER_ONLY_PROCESSED_RECORDS)  # only a scenario can commit before it processes
    for seed, name in sorted((seed, name) for name, fuzzer in FUZZERS.items() for seed in range(fuzzer.seeds.gate)):
        if any(rule.guarantee in FUZZERS[name].guarantees for rule in due):
            examined = run_seeds(FUZZERS[name].with_bug(), range(seed, seed + 1)).examined
            due -= {rule for rule, count in examined.items() if count}
    assert due == set()


def test_a_missed_pair_of_the_fault_table_gets_a_run_of_its_own():
    outcome = fuzzing.reach_goals({"aimed-faults": ["a crash after a request DeleteRecords"]}, reached_count=0)
    assert outcome.verdict == "holds"
    assert outcome.figures["runs"] <= 5


def test_a_fault_at_a_message_that_can_no_longer_arrive_reaches_no_goal(monkeypatch):
    def reached_pairs():
        return run_seeds(FUZZERS["aimed-faults"].with_bug(), [1]).reached & set(fault_table.GOALS)

    assert reached_pairs()
    monkeypatch.setattr(aimed_faults, "packet_of", lambda _run, _event: None)
    assert not reached_pairs()


def test_only_fuzzers_that_can_inject_a_bug_look_for_it():
    pairs = [(bug, name) for bug in bugs.PARTS for name in bugs.fuzzers_for(bug)]
    assert [(bug, name) for bug, name in pairs if bug not in FUZZERS[name].bugs] == []


def test_a_fuzzer_that_examines_more_than_its_entry_says_gives_no_verdict(monkeypatch):
    add_fuzzer(monkeypatch, lambda *_: Outcome(examined={FAST.about("REP-1"): 1}))
    assert "examines REP-1; add that to its entry" in fuzzing.fuzz("toy", range(3)).problem


def test_a_bug_that_no_seed_shows_has_a_saved_run_in_place_of_a_search():
    searched = {check.name for check in bug_search.checks()}
    unsearched = {bug.name for bug in bugs.all_bugs() if f"bug-{bug.name}-from-seeds" not in searched}
    assert unsearched == bugs_with("missed_by_seeds").keys()
