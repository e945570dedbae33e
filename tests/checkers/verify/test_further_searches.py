"""A spec is also searched where its other actions are enabled, and where its injected bug shows."""

from dataclasses import replace

import pytest

import logproof
from logproof import Expect, Int, Record, SearchOptions, Spec, ablation, action, bound
from logproof.checkers.explore.selection import select
from logproof.checkers.verify import larger_bounds
from logproof.checkers.verify.further_searches import NOT_ENABLED, Further, of_use
from logproof.specs.catalogue import NAMES, find_spec, listing_of
from logproof.specs.followed import MAIN_SPECS
from tests.command_line import logproof_json

SAFETY = SearchOptions(liveness=False)
NEEDS_TIME = "expiry_by_commit_time"

SIZE = bound("size", 1, low=1, high=4, doc="the largest count")
JUMPS = bound("jumps", 0, low=0, high=1, doc="whether the count can jump")
RESETS = bound("resets", 0, low=0, high=1, doc="whether the count can be reset")
OVERFLOW = ablation("overflow", "It counts on at 3.", Expect("is_within_size", 4, {"size": 3}))


class Counter(Record):
    """A count."""

    count = Int(-1, SIZE + 1)


@action()
def increase(s):
    if s.count == SIZE + 1 or (s.count == SIZE and not (OVERFLOW and SIZE == 3)):
        return False
    s.count += 1
    return True


@action()
def reset_wrongly(s):
    if RESETS == 0:
        return False
    s.count = -1
    return True


def is_within_size(s):
    return 0 <= s.count <= SIZE


def begin(s):
    s.count = 0


COUNTER = Spec("counter", "It counts.", Counter, begin, (increase,), invariants=(is_within_size,))
WITH_RESET = replace(COUNTER, actions=(increase, reset_wrongly), vacuous_if_zero=((reset_wrongly, RESETS),))
ONE_SEARCH = SearchOptions(further_searches=False)


@pytest.mark.parametrize(
    ("spec", "arguments", "verdict"),
    [
        (COUNTER, {}, "holds"),
        (COUNTER, {"ablations": ["overflow"]}, "violated"),
        (COUNTER, {"variant": "overflow"}, "violated"),
        (COUNTER, {"variant": "overflow", "size": 1}, "holds"),
        (COUNTER, {"variant": "overflow", "options": ONE_SEARCH}, "holds"),
        (WITH_RESET, {}, "violated"),
        (WITH_RESET, {"size": 1}, "violated"),
        (WITH_RESET, {"size": 2}, "violated"),
        (WITH_RESET, {"resets": 0}, "holds"),
        (WITH_RESET, {"options": ONE_SEARCH}, "holds"),
    ],
)
def test_only_a_bound_that_is_set_or_an_option_leaves_out_a_declared_search(spec, arguments, verdict):
    assert logproof.explore(spec, **arguments).verdict.verdict == verdict


@action()
def jump(s):
    if JUMPS == 0 or s.count != 0:
        return False
    s.count = SIZE + 1
    return True


@action()
def step_back(s):
    if RESETS == 0 or s.count == 0:
        return False
    s.count = -1 if s.count > SIZE else 0
    return True


def is_not_negative(s):
    return s.count >= 0


def test_a_mistake_of_two_actions_that_the_defaults_never_enable_is_found():
    limits = (jump, JUMPS), (step_back, RESETS)
    spec = replace(COUNTER, actions=(increase, jump, step_back), invariants=(is_not_negative,), vacuous_if_zero=limits)
    assert [logproof.explore(spec, **given).verdict.verdict for given in ({}, {"jumps": 0})] == ["violated", "holds"]


def test_an_action_that_no_search_takes_is_named():
    assert f"{NOT_ENABLED}: reset_wrongly" in logproof.explore(WITH_RESET, resets=0).notes


def test_a_bound_with_its_default_keeps_the_further_searches_of_a_main_spec():
    code, report = logproof_json("explore", "group_offsets", "--bug", NEEDS_TIME, "--no-liveness", "--set", "members=2")
    assert (code, report["bounds"]["members"], report["bounds"]["max_time"]) == (1, 2, 1)


def test_a_bug_in_an_action_that_the_default_bounds_never_enable_is_found(tmp_path):
    at_defaults = logproof.explore("group_offsets", ablations=[NEEDS_TIME], options=SAFETY, max_time=0)
    assert at_defaults.verdict.verdict == "holds"
    with pytest.raises(AssertionError, match=r"--set max_time=1"):
        logproof.assert_holds("group_offsets", ablations=[NEEDS_TIME], options=SAFETY)

    saved = tmp_path / "expired.json"
    code, report = logproof_json("explore", "group_offsets", "--bug", NEEDS_TIME, "--no-liveness", "--save", saved)
    assert (code, report["bounds"]["max_time"]) == (1, 1)
    assert logproof.replay(saved).violated.broken == report["property"]


@pytest.mark.deep
def test_a_variant_is_searched_further_too():
    found = logproof.explore("classic_group_offsets", variant=NEEDS_TIME, options=SAFETY)
    assert found.verdict.broken == "offsets_expire_when_due"


@pytest.mark.deep
def test_a_spec_with_only_liveness_properties_has_them_checked_in_its_further_searches():
    found = logproof.explore("replication_progress")
    assert found.verdict.verdict == "holds"
    assert any(note.startswith("also searched with max_reassignments=1") for note in found.notes)


def test_a_choice_of_only_liveness_leaves_out_the_further_searches_for_safety():
    spec = find_spec("classic_group")
    searches = [Further({"members": 3}), Further({"members": 1}, has_liveness=True)]
    assert list(of_use(searches, spec, SearchOptions())) == searches
    assert list(of_use(searches, spec, SearchOptions(properties=select(spec).liveness))) == searches[1:]


def test_a_further_search_without_a_verdict_is_no_pass():
    first = logproof.explore("end_to_end", options=SearchOptions(liveness=False, further_searches=False))
    found = logproof.explore("end_to_end", options=SearchOptions(liveness=False, max_states=2 * first.distinct_states))
    assert found.verdict.reason.startswith("with members=1 ")


@pytest.mark.deep
@pytest.mark.parametrize("name", NAMES)
def test_together_the_searches_take_every_action(name):
    found = logproof.explore(name, options=SAFETY if select(find_spec(name)).safety else None)
    assert found.verdict.verdict == "holds"
    only_with_a_bug = [f"{NOT_ENABLED}: thread_retry_overtaken_commit"] if name.startswith("consumer_threads") else []
    assert [note for note in found.notes if note.startswith(NOT_ENABLED)] == only_with_a_bug


def test_verify_has_each_search_without_deep():
    commands = {check.command for check in larger_bounds.checks() if check.effort != "deep"}
    for name in MAIN_SPECS:
        for bounds in listing_of(name).further:
            wanted = {*larger_bounds.larger_check(name, bounds).command.split()}
            assert any({*command.split()} == wanted for command in commands), (name, bounds)
