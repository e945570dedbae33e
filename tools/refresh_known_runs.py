"""Saves a new run for each injected bug whose saved run no longer shows it. The run goes on to the harm.

    python tools/refresh_known_runs.py [NAME ...]

A legal change of the model can make a saved run useless. `logproof verify` then searches for the bug again each time.
The run of a named bug is also replaced if it ends at a step that a spec refuses, and a longer run does harm.
Harm is a violation of a property that users rely on, such as a lost record. The run continues past other violations.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.host.files.atomic_write import write_atomically
from logproof.checkers.reference.bugs import SavedBugRun, all_bugs, further_runs
from logproof.checkers.reference.quorum.checks.controllers import Controllers
from logproof.checkers.reference.replication.checks.replicas import Replicas
from logproof.checkers.results.violation import Violation
from logproof.checkers.search.shrinking import SavableCase, shrink_case
from logproof.checkers.simulator.bugs import PROFILES
from logproof.checkers.simulator.options import EVENTS
from logproof.checkers.simulator.plan import Plan, Replay
from logproof.checkers.simulator.profiles.faults import draw_faults
from logproof.checkers.simulator.profiles.workloads import draw_workload
from logproof.checkers.simulator.reproduce import HEALING_EVENTS
from logproof.checkers.simulator.run import Role
from logproof.checkers.simulator.scenario import ALL_CHECKS, WITHOUT_SPECS, Scenario
from logproof.checkers.simulator.shrinking.repair import CRASHES
from logproof.checkers.simulator.shrinking.shrink import EventsCase
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.deployment import System
from logproof.model.events import Message
from logproof.specs.log import partition_log
from logproof.specs.offsets.group_offsets import protocol as group_offsets
from logproof.specs.rebalancing.consumer_group_offsets import with_offsets as consumer_group

sys.path.insert(0, str(Path(__file__).parents[1]))  # for `tools`

from tools.moves import move_client, next_move

SHRINK_BUDGET: Final = 200_000
COMPARISONS_WITH_A_SPEC: Final = "coordinator_decides_as_the_spec", "coordinators_keep_to_the_spec"
"""The rules that only say that a step differs from that of a spec."""
STEPS_THAT_USERS_SEE: Final = frozenset(
    action.__name__
    for action in (
        *partition_log.SPEC.actions,
        *group_offsets.SPEC.actions,
        consumer_group.coordinator_accept_commit,
        consumer_group.coordinator_refuse_stale_commit,
    )
)
NO_PROPERTY: Final = "-"
"""A run that wants this property goes on after each violation."""
WALKS_MAX: Final = 1_000
"""How often a run without clients is continued. Each time takes about 10 ms."""
MOVES: Final = 80
CLIENT_RUNS_MAX: Final = 100
"""How often a run with clients is continued."""
LONG_RUN_EVERY: Final = 4
CLIENT_MOVES_MAX: Final = 20
LATENCIES_MS: Final = 1, 1, 1, 20, 100, 400


def is_harm(violation: Violation) -> bool:
    """Whether a violation is more than a difference from a spec of the inner steps."""
    if violation.check == "spec":
        return violation.property in STEPS_THAT_USERS_SEE
    return violation.check != "journal" and violation.property not in COMPARISONS_WITH_A_SPEC


def find_harm(bug: SavedBugRun, plan: Plan) -> EventsCase | None:
    """A longer plan that does harm, and passes without the bug.

    If the bug's saved run has a harm, another one is taken only at the end of the search.
    """
    wants_same = is_harm(bug.read_violation())
    other = None
    for go_on in continuations(bug, plan):
        with suppress(*CRASHES, ValueError):  # a log may refuse what a broker with a bug does
            simulation = go_on()
            for violation in filter(is_harm, simulation.violations):
                is_wanted = violation.property == bug.breaks or not wants_same
                if not is_wanted and other is not None:
                    continue
                longer = Plan.of(plan.system, simulation.events[: violation.event or None])
                case = EventsCase.of(longer, violation).play()
                if case is None or not bug.is_cause_of(case):
                    continue
                if is_wanted:
                    return case
                other = case
    return other


def continuations(bug: SavedBugRun, plan: Plan) -> Iterator[Callable[[], Simulation]]:
    yield partial(heal_after, plan)
    system = plan.system
    if not isinstance(system, System) or not (system.producers or system.consumers):
        yield from (partial(walk, plan, seed) for seed in range(WALKS_MAX))
        return
    for seed in range(CLIENT_RUNS_MAX):
        if seed % LONG_RUN_EVERY:
            yield partial(go_on_with_late_messages, plan, seed)
            continue
        choices = choices_from_seed(seed)
        workload = draw_workload(choices, system, PROFILES[bug.name])
        faults = draw_faults(choices, system, tuple(range(system.cluster.brokers)))
        scenario = Scenario(system, workload, faults, WITHOUT_SPECS, EVENTS, is_drawn=True)
        yield resume(plan, scenario, seed).run


def resume(plan: Plan, scenario: Scenario, seed: int) -> Simulation:
    """A simulation that has performed a plan, and whose scheduler goes on from there."""
    simulation = Simulation(scenario, seed)
    simulation.wanted = NO_PROPERTY
    replay = Replay(simulation.state)
    for step in plan.steps:
        replay.take(step)
    replay.resume()
    return simulation


def heal_after(plan: Plan) -> Simulation:
    """The plan, and then a time without faults. The specs follow it, since some rules read their journals."""
    simulation = resume(plan, Scenario(plan.system, checks=ALL_CHECKS), seed=0)
    simulation.heal(events_max=HEALING_EVENTS)
    return simulation


def walk(plan: Plan, seed: int) -> Simulation:
    """The plan, and then random moves of its controllers or replicas."""
    simulation = Simulation(Scenario(plan.system, checks=(Replicas, Controllers)))
    run = simulation.state
    replay = Replay(run)
    choices = choices_from_seed(seed)
    for step in plan.steps:
        replay.take(step)
    for _ in range(MOVES):
        for step in next_move(run, choices):
            replay.take(step)
        for violation in simulation.find_in_histories(is_drained=False):
            run.violations.setdefault(violation.property, violation)
    return simulation


def go_on_with_late_messages(plan: Plan, seed: int) -> Simulation:
    """The plan, and then a short time in which clients are busy, their messages are late, and leaders change."""
    simulation = resume(plan, Scenario(plan.system, checks=WITHOUT_SPECS), seed)
    run = simulation.state
    choices = run.choices
    slow_clients = choices.subset(run.roles[Role.CLIENTS], "slow client")

    def arrival_of(message: Message) -> int:
        is_slow = message.sender in slow_clients or message.receiver in slow_clients
        return run.now + (choices.pick(LATENCIES_MS, "latency") if is_slow else 1)

    run.scheduler.transit = arrival_of
    for _ in range(choices.between(1, CLIENT_MOVES_MAX, "moves")):
        simulation.perform(move_client(run, choices))
        simulation.run_events(choices.pick((1, 5, 20, 60), "events after a move"))
    run.scheduler.transit = None
    if not any(map(is_harm, simulation.violations)):
        simulation.heal(events_max=HEALING_EVENTS)
    return simulation


def refresh(bug: SavedBugRun, *, is_named: bool) -> bool:
    """Returns whether the bug has a saved run that shows it now."""
    had_harm = is_harm(bug.read_violation())
    is_shown = bug.is_shown()
    if is_shown and (had_harm or not is_named):
        return True
    found = bug.repair_events() or bug.search_seeds(takes_any_property=not bug.is_further)
    if found is None:
        print(f"{bug.name}: no run shows it; its saved run is unchanged")
        return False
    case = found.case
    if not is_harm(found.violation):
        longer = find_harm(bug, case.plan) if isinstance(case, EventsCase) else None
        if longer is None and (had_harm or is_shown):
            print(f"{bug.name}: a spec refuses a step, but no run goes on to the harm; its saved run is unchanged")
            return is_shown
        case = longer or case
    save(bug, case, found.origin)
    return True


def save(bug: SavedBugRun, case: SavableCase, origin: str) -> None:
    shrunk = shrink_case(case.play() or case, SHRINK_BUDGET)
    write_atomically(bug.path, shrunk.to_json().encode())
    print(f"{bug.name}: saved a run from {origin}, which violates {bug.read_violation()}", flush=True)


def main(names: list[str]) -> int:
    bugs = {bug.path.stem: bug for bug in (*all_bugs(), *further_runs())}
    if unknown := [name for name in names if name not in bugs]:
        print(f"{unknown[0]}: no such bug has a saved run; `logproof bugs` lists the bugs", file=sys.stderr)
        return 2
    are_shown = [refresh(bugs[name], is_named=bool(names)) for name in names or bugs]
    return 0 if all(are_shown) else 1


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
