"""Seeded runs of every profile, with all checks. A failure counts against the guarantee that its violation names.

pytest tests/guarantees/test_runs.py
pytest tests/guarantees/test_runs.py --hypothesis-profile long    # twenty times as many, from fresh seeds
"""

from collections import defaultdict
from dataclasses import fields, is_dataclass

import pytest

from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import draw_scenario, simulate
from logproof.checkers.simulator.rare_states import RareState
from logproof.checkers.simulator.result import Result
from logproof.model.group.assignors.catalogue import CATALOGUE
from tests.guarantees.aftermath import NONE_TO_SPARE, find_refused, lose_a_broker
from tests.guarantees.crowd import Crowd
from tests.guarantees.plugin import BROKEN, MISSED, SUPPORTS, seeds_of
from tests.guarantees.stranger import FORMS, Eavesdropper, Stranger

OF_BROKERS = "REP-1 REP-2 REP-3 REP-4 REP-5 REP-6 REP-7 REP-8"
PROFILES = {
    "replication": (12, OF_BROKERS),
    "controllers": (24, "QUO-1 QUO-2 QUO-3 QUO-4 QUO-5 QUO-6"),
    "cluster": (48, f"{OF_BROKERS} LOG-1 LOG-6 LOG-7 LOG-9 OFF-4 TXN-1"),
    "groups": (40, "GRP-1 GRP-2 GRP-3 GRP-4 OFF-1 OFF-2 OFF-3"),
    "transactions": (14, "TXN-1 TXN-2 TXN-3 TXN-4 TXN-5"),
    "share_groups": (14, "GRP-6"),
}
"""How many runs each has, and the guarantees that its checks decide."""
WITH_A_STRANGER = {
    "cluster": (16, "LOG-9 OFF-4 REP-2 QUO-2"),
    "groups": (8, "GRP-1 OFF-1 OFF-3"),
    "transactions": (8, "TXN-2 TXN-3"),
    "share_groups": (4, "GRP-6"),
}
WITH_A_CROWD = {
    "groups": (16, "GRP-1 GRP-4 OFF-1"),
    "transactions": (16, "TXN-2 TXN-3 TXN-5"),
    "share_groups": (4, "GRP-6"),
}
WITHOUT_A_BROKER = {
    "cluster": (6, "REP-8 GRP-5"),
    "groups": (4, "GRP-4 GRP-5"),
    "transactions": (4, "TXN-6"),
    "share_groups": (2, "GRP-6"),
}
RUNS_OF_A_TEST = 2
FOLLOWED_SHARE_MIN = 0.95
TESTS = (
    sum(runs for runs, _ in (*PROFILES.values(), *WITH_A_STRANGER.values(), *WITH_A_CROWD.values())) // RUNS_OF_A_TEST
)
GOALS = sorted({state.value for state in RareState} | FORMS)
"""What these tests must reach between them."""
FIXED = {
    "cluster.Settings.fetch_size": "each value takes a spec that must be compiled",
    "quorum.Settings.entries_max": "the same",
    "cluster.Settings.one_step_per_event": "it is for the schedules that follow a spec",
    "client.ProducerSettings.is_transactional": "processors set it for their own producers",
    "transactions.TransactionSettings.checks_id_mapping": "it is for the runs that an earlier release has saved",
}
"""The settings that are not drawn, and why."""


def cases_of(profiles):
    return [
        pytest.param(profile, first, id=f"{guarantees} {profile} {first}")
        for profile, (runs, guarantees) in profiles.items()
        for first in range(0, runs, RUNS_OF_A_TEST)
    ]


def note_success(request, states, forms=()):
    """Tell the plugin what a test has not reached."""
    missed = set(GOALS) - {state.value for state in states} - set(forms)
    request.node.user_properties += (SUPPORTS, True), (MISSED, (TESTS, sorted(missed)))


def fail_if(violation, request, call):
    if violation:
        request.node.user_properties.append((BROKEN, violation.guarantee))
        pytest.fail(f"{violation}\nto repeat: {call}", pytrace=False)


@pytest.mark.parametrize(("profile", "first"), cases_of(PROFILES))
def test_seeded_runs(profile, first, request, fail_with_run):
    total = Result()
    for seed in seeds_of(request.config, first, RUNS_OF_A_TEST):
        print(f"to repeat, in Python: simulate({seed}, RunOptions({profile!r}))")
        simulation = simulate(seed, RunOptions(profile))
        if (result := simulation.result).violation is not None:
            fail_with_run(result)
        if simulation.state.has_cluster and not result.stalled_runs:
            fail_if(find_refused(simulation), request, "then find_refused")
        total += result
    assert total.followed_share >= FOLLOWED_SHARE_MIN
    note_success(request, total.coverage.states)


def serve(kind, profile, first, request):
    states, forms = set(), set()
    for seed in seeds_of(request.config, first, RUNS_OF_A_TEST):
        clients = kind(seed, profile)
        fail_if(next(iter(clients.take_part()), None), request, f"{kind.__name__}({seed}, {profile!r}).take_part()")
        states.update(clients.run.state.rare_states.counts)
        forms |= clients.run.check(Eavesdropper).forms
    note_success(request, states, forms)


@pytest.mark.parametrize(("profile", "first"), cases_of(WITH_A_STRANGER))
def test_brokers_serve_a_stranger(profile, first, request):
    serve(Stranger, profile, first, request)


@pytest.mark.parametrize(("profile", "first"), cases_of(WITH_A_CROWD))
def test_coordinators_serve_a_crowd(profile, first, request):
    serve(Crowd, profile, first, request)


@pytest.mark.parametrize(("profile", "first"), cases_of(WITHOUT_A_BROKER))
def test_clients_go_on_without_a_broker(profile, first, request):
    found = {seed: lose_a_broker(seed, profile) for seed in seeds_of(request.config, first, RUNS_OF_A_TEST)}
    for seed, violation in found.items():
        fail_if(violation or None, request, f"lose_a_broker({seed}, {profile!r})")
    if all(it is NONE_TO_SPARE for it in found.values()):
        pytest.skip("these clusters need all their brokers")
    request.node.user_properties.append((SUPPORTS, True))


def collect_settings(value, found):
    """Add the values in some settings to those of each field."""
    for item in value if isinstance(value, tuple) else ():
        collect_settings(item, found)
    for name in (it.name for it in fields(value) if "switches" not in it.name) if is_dataclass(value) else ():
        found[f"{type(value).__module__.split('.')[2]}.{type(value).__name__}.{name}"].add(getattr(value, name))
        collect_settings(getattr(value, name), found)


def test_the_seeded_runs_draw_every_setting():
    found = defaultdict(set)
    for profile, (runs, _) in PROFILES.items():
        for seed in range(runs):
            collect_settings(draw_scenario(seed, RunOptions(profile)).system, found)
    assert {name for name, values in found.items() if len(values) == 1} == set(FIXED)
    assert found["group.Settings.assignor"] == set(CATALOGUE)
