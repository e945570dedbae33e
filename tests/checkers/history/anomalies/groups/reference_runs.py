"""Records a run of the reference cluster as the applications of its groups would, without any other check."""

import json
from dataclasses import replace

from logproof import check_history
from logproof.checkers.simulator.bugs import PROFILES, bugs_of
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import draw_scenario
from logproof.checkers.simulator.reproduce import Replay
from logproof.checkers.simulator.saved.file import known_run
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.events import NEVER
from logproof.systems.workload.simulated_clients import RecordedGroup, name_of

DECLARATION = {
    "process": "recorder",
    "type": "info",
    "f": "declare",
    "recorded_completely": ["seeks", "pauses", "rebalances"],
}
FAULT = {"process": "faults", "type": "info", "f": "fault", "value": "the faults of the run"}


def profile_of(bug):
    return PROFILES[bug] if bug else "groups"


def checks_for(bug):
    """Only what records a group. The history of other consumers needs no check."""
    return (RecordedGroup,) if profile_of(bug) == "groups" else ()


def saved_run(bug):
    plan = known_run(bug).read_plan()
    simulation = Simulation(Scenario(plan.system, checks=checks_for(bug)))
    replay = Replay(simulation.state)
    for step in plan.steps:
        replay.take(step)
    replay.resume()
    simulation.heal(loses_members=True)
    return simulation


def random_run(bug, seed, *, has_bug=True):
    scenario = draw_scenario(seed, RunOptions(profile_of(bug), bugs_of(bug if has_bug else None)))
    return Simulation(replace(scenario, checks=checks_for(bug)), seed).run()


def run_without_expiry(seed):
    """A run without a bug. No client sees that offsets expire, so `check` assumes that they don't."""
    scenario = draw_scenario(seed, RunOptions("groups"))
    cluster = scenario.system.cluster
    groups = tuple(replace(group, offsets_retention_ms=NEVER) for group in cluster.groups)
    system = replace(scenario.system, cluster=replace(cluster, groups=groups))
    return Simulation(replace(scenario, system=system, checks=(RecordedGroup,)), seed).run()


def events_of(simulation):
    """The history of the first group, with one process for each consumer, and further ones for its commits.

    The simulator gives each ownership a process, whose poll ends when its records are processed.
    """
    history = simulation.check(RecordedGroup).history
    history.write_records()
    lines = [json.loads(line) for line in history.recorder.as_lines().splitlines()]
    group = {"group": history.settings.group_id}
    events = [DECLARATION, FAULT]
    results = {}
    for line in lines:
        line.pop("index", None)
        process = line["process"]
        if not isinstance(process, int) or process == 0:
            events.append(line)
        elif process < 0:
            events.append(line | {"process": name_of(-process)})
        elif line["f"] != "poll":
            client, _ = history.processes[process - 1]
            events.append(line | {"process": f"{name_of(client)}/{process}"})
        else:
            client, _ = history.processes[process - 1]
            poll = line | group | {"process": name_of(client)}
            if line["type"] == "invoke":
                results[process] = poll | {"type": "info"}
                events += [poll, results[process]]
            else:
                results[process] |= {"type": "ok", "value": line["value"]}
    return events


def findings_in(simulation):
    """What `check` finds. None if the run breaks an assumption, as by deleting a topic, which no event says."""
    run = simulation.state
    if any(map(run.log_tracker.broken_in, run.log_tracker.keys)):
        return None
    if not any(isinstance(check, RecordedGroup) for check in simulation.checks):
        return names_in(check_history(simulation.history))
    names = names_in(check_history(events_of(simulation), ends_early=bool(run.expected_stalls)))
    begins_at_end = any(consumer.auto_offset_reset == "latest" for consumer in run.system.consumers)
    may_skip = begins_at_end or run.system.cluster.groups[0].commits_before_processing
    return [name for name in names if not (may_skip and name in ("lost_write", "unseen", "missed_by_group"))]


def names_in(result):
    is_linearizable = all(one.verdict != "violated" for one in result.linearizabilities)
    return [*result.forbidden, *([] if is_linearizable else ["not_linearizable"])]
