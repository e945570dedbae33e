"""No drawn run has a combination of settings that Apache Kafka refuses."""

from dataclasses import fields, is_dataclass

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.simulator.profiles import draw_recording
from logproof.model.client.group_member import GroupMember
from logproof.model.client.producer import Producer
from logproof.model.cluster.cluster import Cluster
from logproof.model.cluster.settings import Settings
from logproof.model.declarations.settings import broken_limits, within_limits
from logproof.model.deployment import Deployment
from logproof.model.group.coordinator.classic_group import ClassicGroup
from logproof.model.group.coordinator.consumer_group import ConsumerGroup
from logproof.model.group.settings import Settings as GroupSettings

USERS_OF_SETTINGS = Deployment, Cluster, Producer, GroupMember, ClassicGroup, ConsumerGroup
WITH_SETTINGS = (
    "replication", "cluster", "groups", "transactions", "share-groups", "at-most-once", "aimed-faults", "held-messages",
    "large-clusters", "aged-clusters", "wide-clusters", "resized-scenes", "group-requests", "brokers", "clients",
    "replicas", "classic-group", "consumer-group", "group-offsets", "group-member", "producer",
    "changed-subscriptions",
)  # fmt: skip


class Started(BaseException):
    """Ends a run as soon as its settings are known, which are the arguments."""


def problems_in(part):
    if isinstance(part, tuple):
        return [problem for item in part for problem in problems_in(item)]
    if not is_dataclass(part) or isinstance(part, type):
        return []
    return [*broken_limits(part).values(), *problems_in(tuple(getattr(part, field.name) for field in fields(part)))]


def start(_self, *arguments, **keywords):
    raise Started(*arguments, *keywords.values())


@pytest.mark.parametrize("fuzzer", WITH_SETTINGS)
def test_a_fuzzer_keeps_the_limits(fuzzer, monkeypatch):
    for kind in USERS_OF_SETTINGS:
        monkeypatch.setattr(kind, "__init__", start)
    for seed in range(40):
        with pytest.raises(Started) as started:
            FUZZERS[fuzzer].with_bug().run(choices_from_seed(seed))
        assert any(map(is_dataclass, started.value.args))
        assert problems_in(started.value.args) == [], seed


def test_recordings_keep_the_limits():
    assert problems_in(tuple(draw_recording(seed).system for seed in range(100))) == []


@pytest.mark.parametrize(
    ("settings", "field", "nearest"),
    [
        (Settings(replica_lag_time_max_ms=20, replica_fetch_wait_max_ms=21), "replica_fetch_wait_max_ms", 20),
        (GroupSettings(session_timeout_ms=20, heartbeat_interval_ms=20), "heartbeat_interval_ms", 19),
    ],
)
def test_a_value_that_kafka_refuses_becomes_the_nearest_allowed_one(settings, field, nearest):
    assert list(broken_limits(settings)) == [field]
    assert getattr(within_limits(settings), field) == nearest
    assert broken_limits(within_limits(settings)) == {}
