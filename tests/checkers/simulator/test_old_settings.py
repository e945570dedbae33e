"""A saved run keeps the meaning of the settings that it does not name."""

from dataclasses import dataclass

import pytest

from logproof.checkers.host.files.json_input import parse_json
from logproof.checkers.simulator.saved.settings import read
from logproof.model.client.fetcher import ConsumerSettings
from logproof.model.client.settings import ProducerSettings
from logproof.model.cluster.settings import DiskSettings, Settings
from logproof.model.declarations.bugs import bug
from logproof.model.declarations.settings import setting
from logproof.model.group.settings import Settings as GroupSettings
from logproof.model.group.switches import Switches as GroupSwitches
from logproof.model.quorum.node import Settings as QuorumSettings
from logproof.model.quorum.switches import Switches as QuorumSwitches

DEFAULTS_OF_VERSION_1 = {
    Settings: {
        "disk": None, "quorum": None, "replica_lag_time_max_ms": 200,
        "replica_fetch_backoff_ms": 10, "replica_fetch_wait_max_ms": None, "fetch_size": 1,
        "broker_heartbeat_interval_ms": 50, "broker_session_timeout_ms": 200,
        "repair_ms": 300, "one_step_per_event": False,
        "takes_isr_from_response": False, "restarts_before_fencing": False, "writes_groups_below_min_isr": False,
    },
    DiskSettings: {"segment_bytes": 1 << 30, "flush_interval_messages": 1 << 62},
    QuorumSettings: {
        "nodes": 3, "voters": 3, "election_timeout_ms": 1000, "election_backoff_max_ms": 1000, "fetch_timeout_ms": 2000,
        "fetch_wait_max_ms": 500, "retry_backoff_ms": 20, "entries_max": 8, "seed": 0,
    },
    ProducerSettings: {
        "acks": -1, "enable_idempotence": True, "batch_size": 16384, "linger_ms": 5, "buffer_memory": 33554432,
        "max_block_ms": 60000, "max_in_flight_requests": 5, "request_timeout_ms": 30000, "delivery_timeout_ms": 120000,
        "retry_backoff_ms": 100, "retry_backoff_max_ms": 1000, "metadata_max_age_ms": 300000,
    },
    QuorumSwitches: {"removed_leader_starts_no_election": True},
    GroupSettings: {"assignment_interval_ms": 0},
    GroupSwitches: {"rebalance_forgotten": True},
    ConsumerSettings: {
        "auto_offset_reset": "latest", "client_rack": None, "request_timeout_ms": 30000, "retry_backoff_ms": 100,
        "metadata_max_age_ms": 300000, "fetch_max_wait_ms": 50,
    },
}  # fmt: skip
"""What the released files of version 1 mean. A new setting is not added here."""


@dataclass(frozen=True)
class Example:
    """Settings that no table names."""

    kept: int = setting(7)
    changed: int | None = setting(5, in_old_runs=None)
    old_bug: bool = bug(in_old_runs=True)


@pytest.mark.parametrize(
    ("text", "meaning"),
    [(b"{}", Example(7, None, old_bug=True)), (b'{"changed": 5, "old_bug": false}', Example())],
)
def test_a_file_without_a_setting_has_its_declared_old_value(text, meaning):
    assert read(parse_json(text, "run.json"), Example) == meaning


@pytest.mark.parametrize("kind", DEFAULTS_OF_VERSION_1)
def test_a_changed_default_is_declared_as_the_value_in_old_runs(kind):
    found = read(parse_json(b"{}", "run.json"), kind)
    assert {name: getattr(found, name) for name in DEFAULTS_OF_VERSION_1[kind]} == DEFAULTS_OF_VERSION_1[kind]
