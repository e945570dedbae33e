"""The fast rules on commits agree with their definition in `correct_group`, in every form of recording."""

from dataclasses import replace
from random import Random  # noqa: TID251 - always with a seed

import pytest

from logproof import check_history
from tests.checkers.history.anomalies.groups.correct_group import is_explained
from tests.checkers.history.anomalies.groups.forms import GROUP, Form, draw_form, history_files, record
from tests.checkers.history.anomalies.groups.short_runs import KEY, WRONG_STEPS, generate


def events_for_the_search(run, form):
    """What a form shows of the group. Rows say the same as events, and a verifiable consumer reports its commits."""
    if form.is_tool:
        form = Form(commits="alone", has_generations=False, has_one_file=False)
        run = replace(run, steps=[step for step in run.steps if step.action != "fetch"])
    files = history_files(run, replace(form, layout="events", processing="none"))
    return {name: [event for event in events if event.get("group") == GROUP] for name, events in files.items()}


def compare(seed, wrong_step, folder, left_out=(), **choices):
    """The form and the run of a seed, the result of `check`, and whether the search explains the recording."""
    form = replace(draw_form(Random(f"{seed} {wrong_step}")), processing="none", **choices)  # noqa: S311 - seeded
    is_blind = form.is_tool or form.commits == "unrecorded"
    left_out += ("seek", "time_out") if form.is_tool else ("time_out",) * is_blind
    run = generate(seed, wrong_step, left_out=left_out, long_wait_ms=10 if form.commits == "late callback" else 200_000)
    recording = record(run, form, folder)
    result = check_history(recording.paths, **recording.options, ends_early=True)
    unrecorded = ("commits",) if form.commits == "unrecorded" and not form.is_tool else ()
    return form, run, result, is_explained(events_for_the_search(run, form), KEY, unrecorded)


def seeds(few, many):
    return pytest.mark.parametrize(
        "seeds", [range(few), pytest.param(range(few, many), marks=pytest.mark.deep)], ids=["few", "many"]
    )


@seeds(40, 1000)
def test_a_correct_run_is_explained_and_holds_in_any_form(seeds, tmp_path):
    for seed in seeds:
        form, _, result, has_explanation = compare(seed, None, tmp_path)
        assert (has_explanation, result.verdict) == (True, "holds"), (seed, form, result.scope.gaps)


def disagreements(seeds, wrong_step, folder, **choices):
    """The seeds that hold without an explanation, those that don't hold with one, and the number without one.

    An observer whose events are not declared may have missed any rebalance, so the listener is the member's own.
    """
    passed, accused, unexplained = [], [], 0
    for seed in seeds:
        listener = "observer" if choices.get("is_declared") else ("alone", "within poll")[seed % 2]
        _, _, result, has_explanation = compare(
            seed, wrong_step, folder, is_partial=False, listener=listener, **choices
        )
        unexplained += not has_explanation
        if has_explanation != (result.verdict == "holds"):
            (accused if has_explanation else passed).append(seed)
    return passed, accused, unexplained


@seeds(12, 200)
@pytest.mark.parametrize("wrong_step", WRONG_STEPS)
def test_one_file_holds_if_and_only_if_it_is_explained(wrong_step, seeds, tmp_path):
    """Up to one run in fifty may differ. Those seen have an expelled member, and lack its commits or generations."""
    outcomes = [
        disagreements(seeds[::2], wrong_step, tmp_path, has_one_file=True, layout="events"),
        disagreements(seeds[1::2], wrong_step, tmp_path, has_one_file=True, layout="rows", is_declared=True),
    ]
    different = [seed for passed, accused, _ in outcomes for seed in (*passed, *accused)]
    assert len(different) <= len(seeds) // 50, different
    assert sum(unexplained for _, _, unexplained in outcomes)


@seeds(12, 300)
def test_a_reset_of_the_empty_group_is_explained_and_holds(seeds, tmp_path):
    for seed in seeds:
        layout = ("events", "rows")[seed % 2]
        form, _, result, has_explanation = compare(seed, "reset_empty_group", tmp_path, layout=layout)
        lacks_commits = form.commits == "unrecorded" and "use --missing commits" in str(result.scope.gaps)
        assert (has_explanation, result.verdict) == (True, "unknown" if lacks_commits else "holds"), (seed, form)


@seeds(6, 100)
@pytest.mark.parametrize("wrong_step", ["reset_busy_group", "poll_while_paused"])
def test_a_reset_of_a_busy_group_and_a_poll_in_a_pause_are_not_explained(wrong_step, seeds, tmp_path):
    """After a seek or a timeout, the administrator may be an observer of the lower commit."""
    choices = {"has_one_file": True, "layout": "events", "commits": "invoked", "left_out": ("seek", "time_out")}
    passed, accused, unexplained = disagreements(seeds, wrong_step, tmp_path, **choices)
    assert (passed, accused) == ([], [])
    assert unexplained


@seeds(5, 150)
def test_several_files_seldom_hold_without_an_explanation(seeds, tmp_path):
    """The search tries every order of the files' events. The rules compare only the tenures of different files."""
    outcomes = [disagreements(seeds, wrong_step, tmp_path, has_one_file=False) for wrong_step in WRONG_STEPS]
    passed, accused, unexplained = zip(*outcomes, strict=True)
    assert sum(map(len, passed)) <= sum(unexplained) // 10, passed
    assert sum(map(len, accused)) <= len(seeds) * len(WRONG_STEPS) // 100, accused


@seeds(30, 500)
def test_what_only_an_unrecorded_seek_explains_holds_once_seeks_are_declared_missing(seeds, tmp_path):
    verdicts = set()
    for seed in seeds:
        run = generate(seed, "go_back", left_out=("time_out",))
        run = replace(run, steps=[step for step in run.steps if step.action != "seek"])
        form = Form(is_declared=False, processing="none", has_one_file=bool(seed % 2))
        events = events_for_the_search(run, form)
        if not is_explained(events, KEY) and is_explained(events, KEY, ["seeks"]):
            recording = record(run, form, tmp_path)
            plain, declared = (
                check_history(recording.paths, **recording.options, ends_early=True, missing=kinds)
                for kinds in ((), "seeks")
            )
            assert (plain.verdict != "holds", declared.verdict) == (True, "holds"), (seed, declared.scope.gaps)
            assert plain.verdict == "violated" or "use --missing seeks" in str(plain.scope.gaps), seed
            verdicts.add(plain.verdict)
    assert verdicts == {"violated", "unknown"}
