"""Clusters whose logs are on simulated disks: the same runs as in memory, and what a disk loses is checked."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.environment.disk.page_cache import CachedFile
from logproof.checkers.simulator import simulation as simulations
from logproof.checkers.simulator.actions import AnyOf, Every
from logproof.checkers.simulator.bugs import bug_names, bugs_of
from logproof.checkers.simulator.faults.disks import BATCH_BYTES, FULL, SimulatedStorage, draw_disk
from logproof.checkers.simulator.faults.nodes import FailDisk, Kill
from logproof.checkers.simulator.options import RunOptions, Size
from logproof.checkers.simulator.plan import Plan
from logproof.checkers.simulator.profiles import draw_scenario
from logproof.checkers.simulator.reproduce import repeat
from logproof.checkers.simulator.run import Role
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.cluster import events as e
from logproof.model.cluster.log import Log
from logproof.model.cluster.partition import batch_of
from logproof.model.cluster.settings import DiskSettings, Settings, one_partition
from logproof.model.cluster.storage import MemoryStorage
from logproof.model.deployment import System
from logproof.model.metadata import PartitionState
from logproof.model.protocol import Topic
from tests.checkers.simulator.driving import by_hand
from tests.seed_blocks import deep_blocks

SMALL = DiskSettings(segment_bytes=3 * BATCH_BYTES, flush_interval_messages=5)


def on_disk_and_in_memory(plan: Plan, monkeypatch: pytest.MonkeyPatch) -> tuple[Simulation, Simulation, int]:
    """The same events with both storages, and how often records were lost. Memory loses what the disks have lost."""
    ends = list[tuple[int, int]]()

    class Disk(SimulatedStorage):
        def restart(self, logs: Mapping[int, Log], loss: int | None) -> None:
            before = logs[0].end_offset
            super().restart(logs, loss)
            ends.append((before, logs[0].end_offset))

    class Memory(MemoryStorage):
        def restart(self, logs: Mapping[int, Log], _loss: int | None) -> None:
            before, after = next(restarts)
            assert before == logs[0].end_offset
            logs[0].truncate(after)

    monkeypatch.setattr(simulations, "storage_of", lambda disk: lambda: Disk(disk))
    one, restarts = repeat(plan), iter(ends)
    monkeypatch.setattr(simulations, "storage_of", lambda _: Memory)
    other = repeat(plan)
    monkeypatch.undo()
    return one, other, sum(after < before for before, after in ends)


def on_disks(seed: int, bug: str | None = None) -> Scenario:
    scenario = draw_scenario(seed, RunOptions("replication", bugs_of(bug), size=Size(brokers=3)))
    cluster = replace(scenario.system.cluster, disk=draw_disk(choices_from_seed(seed)), quorum=None)
    faults = [fault for fault in scenario.faults if not isinstance(fault, FailDisk) and "controller" not in str(fault)]
    return replace(scenario, system=System(cluster), faults=faults)


def random_plan(seed: int, bug: str | None = None, events: int = 500) -> Plan:
    """Events of a cluster with logs on disks, which don't fail."""
    scenario, crashes = on_disks(seed, bug), Kill(AnyOf(Role.BROKERS), range(1, 300), "unflushed", when=Every(100))
    simulation = Simulation(replace(scenario, faults=[*scenario.faults, crashes], checks=()), seed)
    simulation.run_events(events)
    return simulation.plan


@pytest.mark.parametrize("seeds", [range(6), *deep_blocks(range(6, 150), 24)], ids=str)
def test_both_storages_lead_to_the_same_logs_high_watermarks_and_verdicts(
    seeds: range, monkeypatch: pytest.MonkeyPatch
) -> None:
    lost = 0
    for seed in seeds:
        disk, memory, losses = on_disk_and_in_memory(random_plan(seed), monkeypatch)
        assert disk.spec_checkers[0].states.journal == memory.spec_checkers[0].states.journal
        assert (None, None) == (disk.violation, memory.violation)
        lost += losses
    assert lost


def test_an_injected_bug_is_checked_in_the_same_way_on_both_storages(monkeypatch: pytest.MonkeyPatch) -> None:
    found = list[object]()
    for bug in bug_names("replication"):
        disk, memory, _ = on_disk_and_in_memory(random_plan(1, bug, events=300), monkeypatch)
        found.append(disk.violation)
        assert found[-1] == memory.violation
    assert any(found)


def test_a_follower_stores_the_batch_of_the_producer_with_the_offset_and_epoch_of_the_leader() -> None:
    run = by_hand(Settings(disk=SMALL))
    events = [e.Elect(0, 0), e.ReadMetadata(0, 1), e.ReadMetadata(1, 1), e.Produce(0, 0), e.Produce(0, 0)]
    assert all(map(run.perform, [*events, *2 * [e.Fetch(0, 1), e.ServeFetch(0, 1), e.TakeResponse(0, 1)]]))
    files = (run.cluster.partitions[0].replicas[number].log.files for number in (0, 1))
    assert [it and it.log.read(0, 1 << 20) for it in files] == 2 * [[batch_of(at).at(at, 0).data for at in (0, 1)]]


def log_on(storage: SimulatedStorage) -> Log:
    log = Log()
    storage.create(0, PartitionState(Topic(), 0, (0,), frozenset()), log)
    return log


@pytest.mark.parametrize("records", [0, 1, 8, 9, 20])
def test_the_files_have_the_records_and_epochs_that_memory_has(records: int) -> None:
    storage, memory = SimulatedStorage(SMALL), Log()
    log = log_on(storage)
    for at in range(records):
        for one in (log, memory):
            one.append(batch_of(100 + at).at(at, at // 4 * 2))
    storage.restart({0: log}, None)
    for end in reversed(range(records + 1)):
        for one in (log, memory):
            one.truncate(end)
        assert (log.batches, log.all_epochs()) == (memory.batches, memory.all_epochs())


@pytest.mark.parametrize(
    ("fault", "kept"), [(FULL, 1), (1, 1), (2, 2)], ids=["a full disk", "an error in a write", "an error in a flush"]
)
def test_a_broker_whose_disk_fails_acknowledges_nothing_more_and_stops(fault: int, kept: int) -> None:
    run = by_hand(Settings(topics=one_partition(3, 1), disk=replace(SMALL, flush_interval_messages=1)))
    broker, replica = run.cluster.brokers[0], run.cluster.partitions[0].replicas[0]
    assert all(map(run.perform, [e.Elect(0, 0), e.Fence(1), e.Fence(2), e.ReadMetadata(0, 3)]))
    assert all(map(run.perform, [e.Produce(0, 0), e.FailDisk(0, fault), e.Produce(0, 0)]))
    assert (1, True, False) == (replica.high_watermark, broker.has_stopped, replica.leads)
    assert not any(map(run.perform, [e.Produce(0, 0), e.SendHeartbeat(0)]))
    assert all(map(run.perform, [e.Repair(0), e.Fence(0), e.Repair(0)]))  # the first one is too early
    assert (False, kept) == (broker.has_stopped, replica.log.end_offset)
    assert run.violation is None


def test_a_disk_fails_again_and_again_and_the_cluster_converges() -> None:
    result = Simulation(replace(on_disks(1), faults=[FailDisk(0, when=Every(200))]), 1).run().result
    assert (result.verdict, result.coverage.events["repair"] > 1) == ("holds", True)


def test_a_log_that_loses_what_was_flushed_is_found(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(CachedFile, "flush", lambda _self: None)
    storage = SimulatedStorage(replace(SMALL, flush_interval_messages=1))
    log = log_on(storage)
    for value in range(3):
        log.append(batch_of(100 + value).at(value, 0))
    with pytest.raises(AssertionError, match="3 was durable"):
        storage.restart({0: log}, 8)
