"""Which judge finds which bug of the reference cluster: the spec, or the history checkers of the clients.

The two know nothing of each other. A bug that only one of them finds is a gap in the other one, or it hurts no client.
Both judge the same random runs. Healthy clusters soon repair what a wrong step has done. So clients look at the end of
a run, and also soon after its first wrong step, when each replica is elected once (see `client_judgement`).
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace

from logproof.checkers.runs.known_switches import Bugs
from logproof.checkers.runs.random_runs import Order, simulate
from logproof.checkers.runs.schedules.client_judgement import check_clients, complaint_after
from logproof.checkers.runs.shrinking import judge_plan
from logproof.model.cluster.switches import Switches

EVENTS = 1000
EVENTS_LATER = 0, 3, 10, 30, 100
"""How long after a wrong step clients look."""


@dataclass(frozen=True, slots=True)
class Findings:
    """For each judge the first seed that shows it a bug, and what it says; an empty text if it finds nothing."""

    spec: tuple[int, str]
    clients: tuple[int, str]


def compare_judges(switches: Switches, seeds: Sequence[int]) -> Findings:
    """Let both judges look for the bugs of a cluster."""
    spec = next(((seed, said) for seed in seeds if (said := ask_spec(seed, switches))), (0, ""))
    clients = next(((seed, said) for seed in seeds if (said := ask_clients(seed, switches))), (0, ""))
    return Findings(spec, clients)


def ask_spec(seed: int, switches: Switches) -> str:
    """The first step of a run that the spec does not allow, or nothing."""
    wrong = simulate(seed, Order("replication", Bugs(switches), EVENTS)).wrong
    return "" if wrong is None else wrong.step.partition("(")[0] or wrong.problem


def ask_clients(seed: int, switches: Switches) -> str:
    """The anomalies that clients see at the end of a run, or soon after its first wrong step; or nothing."""
    plan = simulate(seed, Order("replication", Bugs(switches), EVENTS), has_specs=False).plan
    complaint = check_clients(plan)
    wrong = None if complaint else judge_plan(plan).wrong
    if wrong is None:
        return complaint or ""
    stopped = (replace(plan, events=plan.events[: wrong.events + later]) for later in EVENTS_LATER)
    found = next(filter(None, map(complaint_after, stopped)), None)
    return "" if found is None else ", ".join(found.anomalies)
