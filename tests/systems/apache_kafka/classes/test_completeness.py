"""The runs call each operation of the driven classes, and vary each field of the requests, or a reason is given."""

import json
import re
import tomllib
from collections import defaultdict
from dataclasses import replace
from pathlib import Path

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.reports.gallery import FOLDER
from logproof.systems.apache_kafka.classes.fixed_fields import FIXED_FIELDS
from logproof.systems.apache_kafka.classes.recorder import Recorder
from logproof.systems.apache_kafka.classes.schemas import schema_of
from logproof.systems.apache_kafka.parts import list_parts

pytestmark = pytest.mark.real
TABLE = tomllib.loads(Path(__file__).with_name("unused_operations.toml").read_text(encoding="utf-8"))
SEEDS = {"controller": 500, "groups": 25, "replication": 20, "transactions": 500}


@pytest.fixture(scope="module")
def recorded(agent, tmp_path_factory):
    """The lines on the methods of the driven classes, and the requests of each API."""
    calls = tmp_path_factory.mktemp("calls") / "calls.txt"
    changes = [{"class": name, "method": ".*", "calls_file": str(calls)} for name in TABLE["classes"]]
    recorder = Recorder()
    requests = defaultdict(list)
    with agent.applying(changes):
        for name, seeds in SEEDS.items():
            with list_parts(FOLDER)[name].start(replace(agent.build, recorder=recorder)) as run:
                for seed in range(seeds):
                    run(choices_from_seed(seed))
                    events = (json.loads(step.event) for episode in recorder.take() for step in episode.steps)
                    for event in events:
                        if "data" in event:
                            requests[event.get("name", event["api"])].append(event)
    return set(calls.read_text(encoding="utf-8").splitlines()), requests


def test_each_operation_is_called_or_has_a_reason(recorded):
    lines, _ = recorded
    declared = {line.removeprefix("declared ") for line in lines if line.startswith("declared ")}
    unused = {name for name in declared if f"called {name}" not in lines}
    patterns = [pattern for patterns in TABLE["reasons"].values() for pattern in patterns]
    assert len(declared) > 300
    assert sorted(name for name in unused if not any(re.fullmatch(pattern, name) for pattern in patterns)) == []
    assert [pattern for pattern in patterns if not any(re.fullmatch(pattern, name) for name in unused)] == []


def collect_values(value, path, values):
    values[path].add(json.dumps(value))
    for item in value if isinstance(value, list) else [value]:
        if isinstance(item, dict):
            for name, inner in item.items():
                collect_values(inner, f"{path}.{name}", values)


def varying_fields(fields, versions):
    for field in fields:
        if field.path not in FIXED_FIELDS and any(version in field.versions for version in versions):
            yield field.path
            yield from varying_fields(field.fields, versions)


def test_each_field_has_several_values_or_a_reason(recorded, kafka_build):
    _, requests = recorded
    values = defaultdict(set)
    paths = []
    for api, events in requests.items():
        schema = schema_of(kafka_build, api)
        paths += varying_fields(schema.fields, schema.versions)
        for event in events:
            collect_values(event["data"], api, values)
    assert len(requests) == 38
    assert [path for path in paths if len(values[path]) < 2] == []
