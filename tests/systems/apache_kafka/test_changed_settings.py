"""docs/reference/kafka-settings.md has each setting that a run gives to Apache Kafka, and no other one."""

import re
from collections import defaultdict

from logproof.checkers.simulator.clusters import cluster_with
from logproof.checkers.simulator.scripted.cluster import Setup, with_instance_ids
from logproof.model.protocol import Topic
from logproof.systems.apache_kafka.scenarios import settings
from logproof.systems.apache_kafka.scenarios.layout import Layout
from logproof.systems.apache_kafka.servers.settings import program_settings, server_properties
from tests.checkers.simulator.scripted.settings.systems import system_of
from tests.tree import ROOT

SOURCES = {
    "classes": ("apache_kafka/classes/java/Driven*.java", "apache_kafka/group_coordinator/*.*"),
    "clients": ("apache_kafka/clients/plan.py", "apache_kafka/clients/processes.py", "apache_kafka/clients/java/*"),
    "servers": ("apache_kafka/servers/settings.py", "apache_kafka/servers/plan.py", "apache_kafka/servers/cluster.py"),
    "processes": ("brokers/apache_kafka.py", "brokers/kafka_cluster.py"),
}
"""The files in `systems/` that spell out the settings of each kind of run."""
NAME = r"[a-z]+(?:\.[a-z]+)+"
IN_SOURCE = re.compile(rf'(?<!option\()(?<!happens\()"({NAME})"|"(acks|listeners)":|^({NAME})=', re.MULTILINE)
NOT_OF_KAFKA = re.compile(
    r"(workload|logproof|log\.(org|kafka|state))\.|.*\.(java|properties|py)$|too\.large|give\.up|(start|work)\.ms"
)
"""Options of our own programs, loggers, and files."""


def names_in(patterns):
    files = [file for pattern in patterns for file in (ROOT / "systems").glob(pattern)]
    return {"".join(match) for file in files for match in IN_SOURCE.findall(file.read_text(encoding="utf-8"))}


def names_of_scenarios():
    """These are computed from the names of the model's fields, so clusters with each feature are translated."""
    topic = Topic("orders", is_compacted=True)
    systems = [
        with_instance_ids(cluster_with(members=1, protocol="eager"), [0]),
        cluster_with(members=1, controllers=3),
        cluster_with(transactions=2),
        system_of(consumer_settings={"fetch.min.bytes": 2}),
    ]
    names = set(settings.of_topic(topic))
    for system in systems:
        script = Layout(Setup(system, 0, 0, is_by_hand=False, kafka=None), (4, 4, 0)).script
        names.update(line.partition("=")[0] for line in server_properties(script, "n0", ROOT).splitlines())
        names.update(name for program in script.programs for name in program_settings(script, program))
    return names


def runs_by_setting():
    by_run = {run: names_in(patterns) for run, patterns in SOURCES.items()} | {"scenarios": names_of_scenarios()}
    runs = defaultdict(set)
    for run, names in by_run.items():
        for name in names:
            if not NOT_OF_KAFKA.match(name):
                runs[name].add(run)
    return runs


def test_the_manual_has_each_setting_once_with_its_runs_and_a_reason():
    page = (ROOT / "docs/reference/kafka-settings.md").read_text(encoding="utf-8")
    rows = re.findall(r"(?m)^\| (`.*`) \| (.*) \| \S.* \|$", page)
    listed = [(re.findall(r"`(.*?)`", names), runs) for names, runs in rows]
    runs = runs_by_setting()
    assert sorted(name for names, _ in listed for name in names) == sorted(runs)
    for names, listed_runs in listed:
        assert set(listed_runs.split(", ")) == {run for name in names for run in runs[name]}, names
