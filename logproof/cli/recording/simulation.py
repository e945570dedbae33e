"""`logproof record cluster`: the history that the clients of the simulated reference cluster see.

The seed decides everything, so the same seed gives the same file. The times are those of the simulated world. Without a
recipe, the seed also draws the cluster, its clients and the faults. With settings of a consumer group, the clients are
one (see `group`).
"""

from __future__ import annotations

from argparse import Namespace
from collections import Counter
from collections.abc import Mapping
from dataclasses import fields
from typing import Final, cast

from logproof.checkers.clock import now
from logproof.checkers.files.atomic_write import refuse_unwritable, write_atomically
from logproof.checkers.history.formats.json_lines_writer import Event
from logproof.checkers.history.history import Json
from logproof.checkers.history.missing_faults import FAULT_BEGINS, FAULTS, MISSING_FAULTS
from logproof.checkers.simulator.bugs import Bugs, bug_names, bugs_of
from logproof.checkers.simulator.history.recorder import Recorder
from logproof.checkers.simulator.profiles import draw_recording
from logproof.checkers.simulator.scenarios import recording
from logproof.checkers.verdict import UserError
from logproof.cli.group_settings import NAMES
from logproof.cli.recording import SIMULATION
from logproof.cli.recording.group import GROUP_MUTANTS, asks_for_group, describe_group, record_requested_group
from logproof.cli.simulate.arguments import refuse_below_one
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.client.settings import ProducerSettings
from logproof.model.cluster.settings import Settings
from logproof.model.protocol import ACKS_ALL
from logproof.systems.workload.recipes import find_recipe
from logproof.systems.workload.record import Recording
from logproof.systems.workload.settings import draw_workload
from logproof.systems.workload.simulated import record_workload

ACKS: Final = {"0": 0, "1": 1, "all": ACKS_ALL}
WORKLOAD: Final = "workload"
NO_CLIENTS: Final = (FAULTS, WORKLOAD)
"""The processes that only note something."""


def record_simulation(arguments: Namespace, given: dict[str, str]) -> tuple[Recording, list[str]]:
    """Record a history. Returns its figures, and the configuration in lines of text."""
    refuse_options(arguments)
    refuse_below_one(arguments, "operations")
    if arguments.out is None:
        raise UserError("--out FILE is missing: it names the file to which the history is written")
    refuse_unwritable(arguments.out)
    if asks_for_group(given):
        started = now()
        group = record_requested_group(given, arguments.operations, arguments.seed)
        write_atomically(arguments.out, group.recorder.as_lines())
        return figures_of(group, now() - started), list(describe_group(group))
    unknown = sorted(set(given) - {"acks", "mutant"})
    if unknown:
        names = f"acks and mutant, and for a consumer group {', '.join(NAMES)}"
        raise UserError(f"--set {unknown[0]}={given[unknown[0]]}: the simulated cluster has only {names}")
    bugs, acks, started = requested_bugs(given), requested_acks(given), now()
    recorded = recording.record(
        draw_recording(arguments.seed, bugs, acks),
        arguments.seed,
        lambda run: recording.count_operations(run) >= arguments.operations,
    )
    write_atomically(arguments.out, recorded.recorder.as_lines())
    return figures_of(recorded, now() - started), configuration_of(recorded)


def refuse_options(arguments: Namespace) -> None:
    """Raise UserError for options that only real systems have."""
    if arguments.plan or arguments.client:
        raise UserError("--plan and --client: the simulated cluster has neither a plan nor librdkafka's settings")


def record_recipe(arguments: Namespace, given: Mapping[str, object]) -> Recording:
    """Record the workload of a recipe, and print the faults. `given` are its settings."""
    refuse_options(arguments)
    refuse_unwritable(arguments.out)
    workload, started = draw_workload(arguments.seed, arguments.operations, given, tuple(recording.FAULTS)), now()
    recorded = record_workload(workload, arguments.seed, find_recipe(arguments.recipe).mutant)
    if not arguments.json:
        for now_ms, event in recorded.recorder.events():
            if event.process == FAULTS and event.function != FAULT_BEGINS:
                print(f"after {now_ms / 1000:.1f} s: {event.value}")
    settings = cast("Json", {"system": SIMULATION} | workload.as_json())
    header = -1, 0, Event("info", WORKLOAD, WORKLOAD, settings)
    write_atomically(arguments.out, Recorder((header, *recorded.recorder.entries)).as_lines())
    return figures_of(recorded, now() - started)


def requested_bugs(given: dict[str, str]) -> Bugs:
    """The bug that --set mutant=NAME gives the cluster."""
    if given.get("mutant") not in (None, *bug_names("cluster")):
        raise UserError(
            f"--set mutant={given['mutant']}: choose from {', '.join((*bug_names('cluster'), *GROUP_MUTANTS))}"
        )
    return bugs_of(given.get("mutant"))


def requested_acks(given: dict[str, str]) -> int:
    """What --set acks=... asks for. Only with acks=all can producers be idempotent."""
    acks = given.get("acks", "all")
    if acks not in ACKS:
        raise UserError(f"--set acks={acks}: must be {', '.join(ACKS)}")
    return ACKS[acks]


def figures_of(recorded: recording.Recording, seconds: float) -> Recording:
    """The figures of a recording, as for other systems."""
    events = [event for _, event in recorded.recorder.events()]
    noted = [event for event in events if event.process == FAULTS]
    return Recording(
        events=len(events),
        seconds=seconds,
        outcomes=Counter((e.function, e.type) for e in events if e.type != "invoke" and e.process not in NO_CLIENTS),
        errors=Counter(str(event.error) for event in events if event.error is not None),
        faults=[str(event.value) for event in noted if event.function in ("fault", "heal")],
        missing_faults="; ".join(str(event.value) for event in noted if event.function == MISSING_FAULTS),
        behind={},
        gave_up=() if recorded.is_complete else ("the clients",),
    )


def configuration_of(recorded: recording.Recording) -> list[str]:
    """What was drawn from the seed."""
    clients = recorded.system
    parts: dict[str, Settings | ProducerSettings | ConsumerSettings] = {
        "cluster": clients.cluster,
        f"{len(clients.producers)} x producer": clients.producers[0],
        f"{len(clients.consumers)} x consumer": clients.consumers[0],
    }
    hidden = {"switches", "producer_switches", "one_step_per_event", "groups", "offsets_topic"}
    return [
        f"  {name}: {', '.join(f'{f.name}={getattr(part, f.name)}' for f in fields(part) if f.name not in hidden)}"
        for name, part in parts.items()
    ]
