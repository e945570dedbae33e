"""`logproof record cluster`: the history that the clients of the simulated reference cluster see.

The seed decides everything, so the same seed gives the same file. The times are those of the simulated world. Without a
recipe or settings, the seed also generates the cluster, its clients and the faults. With settings of a consumer group,
the clients are one (see `group`).
"""

from argparse import Namespace
from collections import Counter
from collections.abc import Mapping
from dataclasses import fields, replace
from typing import Final, cast

from logproof.checkers.history.events.completeness import PAUSES, SENDS, declaration
from logproof.checkers.history.events.history import Json
from logproof.checkers.history.formats.json_lines_writer import Event
from logproof.checkers.history.missing_faults import FAULT_BEGINS, FAULTS, MISSING_FAULTS
from logproof.checkers.host.clock import now
from logproof.checkers.host.files.outputs import HISTORY, check_output, write_output
from logproof.checkers.results.verdict import UserError
from logproof.checkers.simulator.bugs import bug_names, bugs_of
from logproof.checkers.simulator.history.recorder import Recorder
from logproof.checkers.simulator.profiles import draw_recording
from logproof.cli.injected_bugs import refuse_unknown_bug
from logproof.cli.report import print_text
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.client.settings import ProducerSettings
from logproof.model.cluster.settings import Settings
from logproof.systems.record import SIMULATION, SOUND_WORKLOAD
from logproof.systems.record.group import GROUP_BUGS, describe_group, record_requested_group, selects_group
from logproof.systems.workload import simulated
from logproof.systems.workload import simulated_clients as recording
from logproof.systems.workload.recipes import Recipe
from logproof.systems.workload.record import Recording
from logproof.systems.workload.settings import draw_workload
from logproof.systems.workload.simulated import ACKS, record_workload

TO_NEXT_TRY: Final = 1_000_003
TRIES_MAX: Final = 10
WORKLOAD: Final = "workload"
NOTE_PROCESSES: Final = (FAULTS, WORKLOAD)
"""The processes that only note something."""


def record_simulation(arguments: Namespace, given: dict[str, str], recipe: Recipe | None) -> Recording:
    """Record a recipe, a consumer group, a workload with given settings, or else random clients. Raises UserError."""
    if arguments.plan or arguments.client:
        raise UserError(f"--{'plan' if arguments.plan else 'client'} is for real systems, not the simulated cluster")
    if arguments.operations < 1:
        raise UserError(f"--operations {arguments.operations}: must be 1 or more")
    if arguments.out is None:
        raise UserError("--out FILE is missing: it names the file to which the history is written")
    check_output(arguments.out, HISTORY)
    refuse_unknown_bug(arguments.bug, (*bug_names("cluster"), *GROUP_BUGS))
    if recipe is not None:
        return record_settings(arguments, {**recipe.settings, **given}, recipe.bug)
    started = now()
    if selects_group(given, arguments.bug):
        recorded = record_requested_group(given, arguments.operations, arguments.seed, arguments.bug)
        configuration = list(describe_group(recorded))
    elif given.keys() - {"acks"}:
        if arguments.bug is not None:
            raise UserError(f"--bug {arguments.bug}: with a bug of clients, --set has only acks")
        return record_settings(arguments, SOUND_WORKLOAD | given, bug=None)
    else:
        seed = first_working_seed(arguments.seed, requested_acks(given))
        scenario = draw_recording(seed, bugs_of(arguments.bug), requested_acks(given))
        recorded = recording.record(scenario, seed, recording.EnoughOperations(arguments.operations))
        configuration = configuration_of(recorded)
    entries = list(recorded.recorder.entries)
    for place, now_ms, event in entries[:1]:
        entries[0] = place, now_ms, replace(event, fields={**event.fields, **declaration(SENDS, PAUSES)})
    write_output(arguments.out, HISTORY, Recorder(entries).as_lines())
    print_text(arguments, "the simulated reference cluster, with", *configuration)
    return figures_of(recorded, now() - started)


def first_working_seed(seed: int, acks: int) -> int:
    """Some seeds draw so much load and so many faults that every send fails. Their histories would show nothing.

    If no try works, the cluster itself is broken, and the recording of the given seed will show that.
    """
    tries = range(seed, seed + TRIES_MAX * TO_NEXT_TRY, TO_NEXT_TRY)
    return next((one for one in tries if recording.has_early_success(draw_recording(one, acks=acks), one)), seed)


def record_settings(arguments: Namespace, given: Mapping[str, object], bug: str | None) -> Recording:
    """Record the workload that has some settings, and print the faults."""
    workload = draw_workload(arguments.seed, arguments.operations, given, tuple(simulated.FAULTS))
    started = now()
    recorded = record_workload(workload, arguments.seed, bug)
    for now_ms, event in recorded.recorder.events():
        if event.process == FAULTS and event.function != FAULT_BEGINS:
            print_text(arguments, f"after {now_ms / 1000:.1f} s: {event.value}")
    settings = cast("Json", {"system": SIMULATION} | workload.as_json())
    description = Event("info", WORKLOAD, WORKLOAD, settings, fields=declaration(SENDS, PAUSES))
    header = -1, 0, description  # its place is before all others, at 0 ms
    write_output(arguments.out, HISTORY, Recorder((header, *recorded.recorder.entries)).as_lines())
    return figures_of(recorded, now() - started)


def requested_acks(given: dict[str, str]) -> int:
    """What --set acks=... asks for. Only with acks=all can producers be idempotent."""
    acks = given.get("acks", "all")
    if acks not in ACKS:
        raise UserError(f"--set acks={acks}: must be {', '.join(ACKS)}")
    return ACKS[acks]


def figures_of(recorded: recording.Recording, seconds: float) -> Recording:
    """The figures of a recording, as for other systems."""
    events = [event for _, event in recorded.recorder.events()]
    fault_notes = [event for event in events if event.process == FAULTS]
    return Recording(
        events=len(events),
        seconds=seconds,
        outcomes=Counter(
            (event.function, event.type)
            for event in events
            if event.type != "invoke" and event.process not in NOTE_PROCESSES
        ),
        errors=Counter(str(event.error) for event in events if event.error is not None),
        faults=[str(event.value) for event in fault_notes if event.function in ("fault", "heal")],
        missing_faults="; ".join(str(event.value) for event in fault_notes if event.function == MISSING_FAULTS),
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
    hidden = "switches", "one_step_per_event", "groups", "group_defaults", "offsets_topic"
    lines = []
    for name, part in parts.items():
        shown = (field.name for field in fields(part) if not field.name.endswith(hidden))
        settings = [f"{setting}={getattr(part, setting)}" for setting in shown]
        lines.append(f"  {name}: {', '.join(settings)}")
    return lines
