"""All that the core knows of the outer tools in `systems/`: tables that name their modules, and `load`.

The core imports nothing from `systems/`. It loads an entry, "MODULE" or "MODULE:NAME", when a user asks for it.
"""

from importlib import import_module
from typing import Any, Final

COMMANDS: Final = {
    "app": "logproof.systems.applications.command",
    "assignor": "logproof.systems.assignors.command",
    "audit": "logproof.systems.audit.command",
    "groups": "logproof.systems.apache_kafka.group_coordinator.command",
    "model": "logproof.systems.formulas.command",
    "recipes": "logproof.systems.record.recipes_command",
    "record": "logproof.systems.record.command",
    "serve": "logproof.systems.serve.command",
    "systems": "logproof.systems.record.systems_command",
}
"""The module of each command, with its functions `add` and `run`. The help texts are in `cli/catalogue.py`."""

MODES: Final = {
    "check --spec": "logproof.systems.traces.command:run_trace",
    "check TOOL_OUTPUT": "logproof.systems.lost_messages.readers",
    "findings --reproduce": "logproof.systems.reproductions.command:show_on_cluster",
    "list SPEC": "logproof.systems.traces.description",
    "pytest --kafka": "logproof.systems.apache_kafka.scenarios.build_option:checked_build",
    "simulate --recipe": "logproof.systems.record.recipes_command:refuse_other_recipe",
    "start_cluster(kafka=...)": "logproof.systems.apache_kafka.scenarios.stage:stage_for",
    "verify --kafka": "logproof.systems.apache_kafka.command:verify_kafka",
    "verify --start": "logproof.systems.blackbox.command:verify_broker",
}
"""What a command or function of the core leaves to a tool. The core declares the options."""

FORMATS: Final = {
    "assignor": "logproof.systems.assignors.command:replay_refutations",
    "broker": "logproof.systems.blackbox.command:replay_script",
    "kafka-PART": "logproof.systems.apache_kafka.command:saved_subject",
    "logproof-scenario": "logproof.systems.applications.replay:show_scenario",
    "logproof-servers": "logproof.systems.apache_kafka.servers.replay:replay_servers",
}
"""What `logproof replay` calls for a saved file, by the `format`, `kind` or `fuzzer` in it."""

NAMES: Final = {
    "KafkaCluster": "logproof.systems.serve.kafka_cluster",
    "KafkaContainer": "logproof.systems.serve.kafka_container",
    "TraceResult": "logproof.systems.traces.results",
    "assert_app_holds": "logproof.systems.applications.assertion",
    "assert_assignor_holds": "logproof.systems.assignors.assertion",
    "assert_in_step": "logproof.systems.in_step.assertion",
    "check_trace": "logproof.systems.traces.api",
    "program_adapter": "logproof.systems.in_step.program_adapter",
    "state_machine": "logproof.systems.in_step.state_machine",
}
"""The module of each name that `import logproof` offers."""

FIXTURE_CLASSES: Final = {
    "crashing_disk": "logproof.systems.crashing_disk.fixture:CrashingDisk",
    "kafka_cluster": "logproof.systems.serve.kafka_cluster:KafkaCluster",
    "nodes": "logproof.systems.nodes.fixture:Nodes",
    "trace": "logproof.systems.traces.recorded_trace:RecordedTrace",
}
"""The class of each fixture that users import from a module of `logproof.testing`."""

PLUGINS: Final = {
    "crashing_disk": "logproof.systems.crashing_disk.plugin",
    "interleave": "logproof.systems.interleave.plugin",
    "kafka_cluster": "logproof.systems.serve.plugin",
    "nodes": "logproof.systems.nodes.plugin",
    "processes": "logproof.systems.processes.plugin",
    "trace": "logproof.systems.traces.plugin",
}
"""The modules with fixtures and hooks. Every run of pytest loads them, so they import no engine until it is used."""

EXAMPLES: Final = {
    "app": "logproof.systems.applications",
    "assignor": "logproof.systems.assignors",
    "implementation": "logproof.systems.nodes",
}
"""For an option of `logproof init`, the package whose folder `example/` it writes."""


def load(entry: str) -> Any:
    """Import the module of an entry, and return it, or the name in it that follows a colon."""
    path, _, name = entry.partition(":")
    module = import_module(path)
    return getattr(module, name) if name else module
