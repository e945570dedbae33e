"""Apache Kafka's own consumers stop as the simulated ones do when something disturbs their group."""

from __future__ import annotations

import re
from collections import defaultdict
from pathlib import Path
from threading import Event

import pytest

from logproof.systems.brokers.kafka_cluster import KafkaCluster
from logproof.systems.faults.process import Service
from logproof.systems.kafka_client.library import make_topics
from logproof.systems.kafka_install import installed_jars, java
from logproof.systems.reproductions.rounds import wait_until
from logproof.systems.system import Topics

pytestmark = [pytest.mark.real, pytest.mark.usefixtures("installed_kafka")]
pytest.importorskip("confluent_kafka")
VERSION, TOPIC, PARTITIONS, POLL_MS = "4.4.0", "t", 6, 200
PROGRAM = Path(__file__).with_name("PollingMembers.java")
PROTOCOLS = "eager", "cooperative", "consumer"
HEARTBEAT_S = {"eager": 3, "cooperative": 3, "consumer": 5}
SLOW_S, STABLE_S = 30, 15
LATE_S = 4
"""A busy machine makes everything later."""
POLL = re.compile(r"\d+ (slow|quick)-\w+ \w( \d+)*$")
Polls = list[tuple[int, str, set[int]]]
"""The polls of a group: when, who, and the partitions that it has."""


@pytest.fixture(scope="module")
def groups(tmp_path_factory: pytest.TempPathFactory) -> dict[str, Polls]:
    """What consumers did from the moment on at which D joined their group. In some groups, B is busy then."""
    log = tmp_path_factory.mktemp("members") / "members.log"
    with KafkaCluster(VERSION) as cluster:
        make_topics(cluster.endpoint, Topics((TOPIC,), partitions=PARTITIONS, replication=1))
        jars = f"{installed_jars(VERSION)}/*"
        command = [java(), "-cp", jars, str(PROGRAM), cluster.endpoint.bootstrap, TOPIC, str(POLL_MS)]
        members = Service("the group members", command, (), log, takes_input=True)
        members.start()
        try:
            for name in "ABC":
                start(members, name)
            assert wait_until(lambda: is_stable(polls_in(log)), 120)
            Event().wait(STABLE_S)
            before = log.stat().st_size
            for protocol in PROTOCOLS:
                members.write_line(f"busy slow-{protocol} B {SLOW_S * 1000}")
            start(members, "D")
            Event().wait(SLOW_S + 15)
        finally:
            members.kill()
    return polls_in(log, before)


def polls_in(log: Path, start: int = 0) -> dict[str, Polls]:
    """The polls of each group that a log has from some byte on."""
    found = defaultdict[str, Polls](list)
    for line in log.read_bytes()[start:].decode().splitlines():
        if POLL.match(line):
            now, group, name, *partitions = line.split()
            found[group].append((int(now), name, set(map(int, partitions))))
    return found


def is_stable(groups: dict[str, Polls]) -> bool:
    """Whether three consumers share the partitions of each group."""
    last = [{name: len(partitions) for _, name, partitions in polls} for polls in groups.values()]
    return len(last) == 2 * len(PROTOCOLS) and all(list(each.values()) == [PARTITIONS // 3] * 3 for each in last)


def start(members: Service, name: str) -> None:
    """Start a consumer in each group."""
    for protocol in PROTOCOLS:
        for kind in ("slow", "quick"):
            members.write_line(f"start {kind}-{protocol} {protocol} {name}")


def stops_of(polls: Polls) -> dict[int, float]:
    """For how many seconds each partition was given up, if it was."""
    stops = dict[int, float]()
    for partition in range(PARTITIONS):
        given_up: int | None = None
        owner = ""
        for now, name, partitions in polls:
            if partition in partitions:
                if given_up is not None:
                    stops[partition] = stops.get(partition, 0) + (now - given_up) / 1000
                owner, given_up = name, None
            elif name == owner and given_up is None:
                given_up = now
    return stops


def test_an_eager_group_gives_up_more_than_what_moves(groups: dict[str, Polls]) -> None:
    """Consumers that wait for nobody may have their partitions again before their poll returns, so no poll shows it."""
    assert len(stops_of(groups["slow-eager"])) >= PARTITIONS * 2 // 3
    assert max(stops_of(groups["quick-eager"]).values()) < HEARTBEAT_S["eager"] + LATE_S


@pytest.mark.parametrize("protocol", ["cooperative", "consumer"])
def test_otherwise_only_the_partition_that_moves_stops(groups: dict[str, Polls], protocol: str) -> None:
    (stop,) = stops_of(groups[f"quick-{protocol}"]).values()
    assert stop < HEARTBEAT_S[protocol] + LATE_S


def test_only_an_eager_group_waits_for_a_slow_application(groups: dict[str, Polls]) -> None:
    longest = {protocol: max(stops_of(groups[f"slow-{protocol}"]).values()) for protocol in PROTOCOLS}
    assert longest["eager"] > SLOW_S - HEARTBEAT_S["eager"] - LATE_S
    assert max(longest["cooperative"], longest["consumer"]) < HEARTBEAT_S["consumer"] + LATE_S
