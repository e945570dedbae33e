"""Each property that is evidence for a clause on Apache Kafka's classes is violated by a change of these classes."""

import tomllib
from pathlib import Path

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.reference.replication.fuzzers.controller import decision_steps, properties
from logproof.checkers.results.violation import Property
from logproof.reports.gallery import FOLDER
from logproof.specs.catalogue.guarantees import CLAUSES
from logproof.systems.apache_kafka.classes.brokers import (
    cluster,
    decisions,
    followed_replicas,
    listed_offsets,
    logs,
    producer_states,
    producers,
    read_responses,
    runs,
    schema_requests,
    takeover,
)
from logproof.systems.apache_kafka.classes.controller_requests import rules
from logproof.systems.apache_kafka.classes.reference_differences import collect_differences
from logproof.systems.apache_kafka.group_coordinator import mirrored_group, stored_offsets, subject
from logproof.systems.apache_kafka.group_coordinator.classic import rules as classic_rules
from logproof.systems.apache_kafka.parts import list_parts
from tests.systems.apache_kafka.classes.agent import new_violations

TABLE = tomllib.loads(Path(__file__).with_name("controls.toml").read_text(encoding="utf-8"))
CONTROLS = TABLE["controls"]
LEGAL_RUNS = 40


def for_agent(change):
    name, method = change["at"].split()
    return change | {"class": f"{TABLE['packages'][name]}.{name}", "method": method}


@pytest.mark.real
@pytest.mark.parametrize("name", CONTROLS)
def test_the_default_seeds_catch_the_control(name, agent):
    control = CONTROLS[name]
    part = list_parts(FOLDER)[control["part"]]
    found = set()
    with agent.applying(list(map(for_agent, control["changes"]))), part.start(agent.build) as run:
        for seed in range(part.runs["default"]):
            found |= new_violations(run(choices_from_seed(seed)))
            if control["violates"] in found:
                print(f"{name} is caught in run {seed + 1}")
                return
    pytest.fail(f"the runs have violated only {sorted(found)}")


@pytest.mark.real
@pytest.mark.parametrize("name", sorted({control["part"] for control in CONTROLS.values()}))
def test_no_control_is_caught_without_its_change(name, kafka_build):
    part = list_parts(FOLDER)[name]
    with part.start(kafka_build) as run:
        found = {rule for seed in range(part.runs["default"]) for rule in new_violations(run(choices_from_seed(seed)))}
    assert found.isdisjoint(control["violates"] for control in CONTROLS.values())


@pytest.mark.real
@pytest.mark.parametrize("name", TABLE["legal"])
def test_a_legal_change_is_at_most_a_difference(name, agent):
    change = TABLE["legal"][name]
    part = list_parts(FOLDER)[change["part"]]
    applied = agent.applying(list(map(for_agent, change["changes"])))
    with applied, part.start(agent.build) as run, collect_differences() as differences:
        found = {rule for seed in range(LEGAL_RUNS) for rule in new_violations(run(choices_from_seed(seed)))}
    assert found == set()
    assert "differs" not in change or change["differs"] in differences


def test_each_property_of_a_clause_has_a_control():
    modules = properties, subject, cluster, decisions, listed_offsets, logs, producer_states, producers, runs, takeover
    modules += classic_rules, rules, read_responses, schema_requests, stored_offsets, followed_replicas
    modules += decision_steps, mirrored_group
    values = [
        *(value for module in modules for value in vars(module).values()),
        *subject.OFFSET_RULES.values(),
    ]
    claimed = {f"{rule.clause} {rule.name}" for rule in values if isinstance(rule, Property) and rule.clause in CLAUSES}
    assert claimed - {control["violates"] for control in CONTROLS.values()} == set()
