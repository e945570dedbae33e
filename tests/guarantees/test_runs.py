"""Seeded runs of every profile, with all checks. A failure counts against the guarantee that its violation names.

pytest tests/guarantees/test_runs.py
pytest tests/guarantees/test_runs.py --hypothesis-profile long    # twenty times as many, from fresh seeds
"""

import pytest

from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import simulate
from tests.guarantees.plugin import BROKEN, SUPPORTS, is_long
from tests.guarantees.stranger import Stranger

OF_BROKERS = "REP-1 REP-2 REP-3 REP-4 REP-5 REP-6 REP-7 REP-8"
PROFILES = {
    "replication": (12, OF_BROKERS),
    "controllers": (12, "QUO-1 QUO-2 QUO-3 QUO-4 QUO-5 QUO-6"),
    "cluster": (48, f"{OF_BROKERS} LOG-1 LOG-6 LOG-7 LOG-9 OFF-4 TXN-1"),
    "groups": (40, "GRP-1 GRP-2 GRP-3 GRP-4 OFF-1 OFF-2 OFF-3"),
    "transactions": (14, "TXN-1 TXN-2 TXN-3 TXN-4 TXN-5"),
    "share_groups": (14, "GRP-6"),
}
"""How many runs each has, and the guarantees that its checks decide."""
WITH_A_STRANGER = {
    "cluster": (16, "LOG-9 OFF-4 REP-2 QUO-2"),
    "groups": (16, "GRP-1 OFF-1 OFF-3"),
    "transactions": (16, "TXN-2 TXN-3"),
    "share_groups": (8, "GRP-6"),
}
RUNS_OF_A_TEST, LONGER = 2, 20
FOLLOWED_SHARE_MIN = 0.95


def cases_of(profiles):
    return [
        pytest.param(profile, first, id=f"{guarantees} {profile} {first}")
        for profile, (runs, guarantees) in profiles.items()
        for first in range(0, runs, RUNS_OF_A_TEST)
    ]


def seeds_of(config, first):
    """The seeds of a test. Those of a long session count from the session's own."""
    if not is_long(config):
        return range(first, first + RUNS_OF_A_TEST)
    first = int(config.option.hypothesis_seed) + LONGER * first
    return range(first, first + LONGER * RUNS_OF_A_TEST)


@pytest.mark.parametrize(("profile", "first"), cases_of(PROFILES))
def test_seeded_runs(profile, first, request, fail_with_run):
    followed = watched = 0
    for seed in seeds_of(request.config, first):
        print(f"to repeat, in Python: simulate({seed}, RunOptions({profile!r}))")
        result = simulate(seed, RunOptions(profile)).result
        if result.violation is not None:
            fail_with_run(result)
        followed, watched = followed + result.followed, watched + result.watched
    assert followed >= FOLLOWED_SHARE_MIN * watched
    request.node.user_properties.append((SUPPORTS, True))


@pytest.mark.parametrize(("profile", "first"), cases_of(WITH_A_STRANGER))
def test_brokers_serve_a_stranger(profile, first, request):
    for seed in seeds_of(request.config, first):
        if violations := Stranger(seed, profile).take_part():
            request.node.user_properties.append((BROKEN, violations[0].guarantee))
            pytest.fail(f"{violations[0]}\nto repeat: Stranger({seed}, {profile!r}).take_part()", pytrace=False)
    request.node.user_properties.append((SUPPORTS, True))
