"""Fuzzers of clusters, logs and formats find bugs that need a value which is in no short list."""

from dataclasses import fields, replace

import pytest
from msgspec import structs

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.reference.cluster.fuzzers.wide_clusters import draw_wide_scenario
from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.reference.log.fuzzers import batches, control_records
from logproof.checkers.reference.rebalancing.mapping.share_states import share_oracle
from logproof.checkers.search.seeds import run_seeds
from logproof.checkers.simulator.saved.settings import REPLICAS_MAX
from logproof.model.cluster.replica import Replica
from logproof.model.log.partition_log import PartitionLog
from logproof.model.log.records.control import LeaderChange
from tests.command_line import logproof

WIDE = FUZZERS["wide-clusters"]
FEW_VALUES = {
    "Settings.fetch_size", "Settings.entries_max", "Settings.group_max_size", "Settings.offsets_check_interval_ms",
    "Settings.offsets_retention_check_interval_ms", "ProducerSettings.acks", "TransactionSettings.version",
    "ConsumerSettings.fetch_min_bytes",
}  # fmt: skip
"""The numbers that `wide-clusters` leaves as they are, and those with a small domain. domains.py names them."""


def systems_of(seeds):
    return [draw_wide_scenario(choices_from_seed(seed), seed, bug=None).system for seed in seeds]


def test_each_pair_of_replicas_and_min_insync_replicas_is_drawn():
    topics = [topic for system in systems_of(range(1000)) for topic in system.cluster.first_topics]
    pairs = {(replicas, least) for replicas in range(1, REPLICAS_MAX + 1) for least in range(1, replicas + 2)}
    assert {(topic.replication_factor, topic.min_insync_replicas) for topic in topics} == pairs


def test_each_number_among_the_settings_takes_many_values():
    values = {}
    for system in systems_of(range(1000)):
        cluster = system.cluster
        parts = cluster, cluster.disk, cluster.quorum, cluster.transactions, cluster.share, *cluster.groups
        for part in filter(None, (*parts, *system.producers, *system.consumers)):
            for field in fields(part):
                if type(value := getattr(part, field.name)) is int:
                    values.setdefault((type(part), field.name), set()).add(value)
    few = {f"{kind.__name__}.{name}" for (kind, name), drawn in values.items() if len(drawn) < 5}
    assert few <= FEW_VALUES


def take_two_replicas_for_enough(monkeypatch):
    advance = Replica.next_high_watermark

    def with_lower_limit(replica):
        state = replica.known
        replica.known = structs.replace(state, topic=replace(state.topic, min_insync_replicas=min(state.min_isr, 2)))
        offset = advance(replica)
        replica.known = state
        return offset

    monkeypatch.setattr(Replica, "next_high_watermark", with_lower_limit)


def wait_for_five_replicas(monkeypatch):
    maximal_isr = Replica.maximal_isr
    monkeypatch.setattr(Replica, "maximal_isr", lambda replica: frozenset(sorted(maximal_isr(replica))[:5]))


@pytest.mark.parametrize("plant", [take_two_replicas_for_enough, wait_for_five_replicas])
def test_a_bug_that_needs_many_replicas_is_found(plant, monkeypatch):
    plant(monkeypatch)
    assert run_seeds(WIDE.with_bug(), range(WIDE.seeds.default)).verdict == "violated"


def test_a_run_with_min_insync_replicas_above_the_replicas_is_saved_and_replayed(monkeypatch, tmp_path):
    take_two_replicas_for_enough(monkeypatch)
    saved = tmp_path / "run.json"
    assert logproof("simulate", "fuzzer", WIDE.name, "--seeds", "3", "--jobs", "1", "--save", str(saved))[0] == 1
    assert '"min_insync_replicas":4' in saved.read_text().replace(" ", "")
    assert logproof("replay", str(saved))[0] == 1


def test_the_spec_of_share_groups_has_room_for_the_most_replicas():
    assert share_oracle(REPLICAS_MAX).instance.bounds["offsets"] > 500


def read_at_most_four_batches(monkeypatch):
    read = PartitionLog.read
    monkeypatch.setattr(PartitionLog, "read", lambda *arguments, **options: read(*arguments, **options)[:4])


def write_at_most_64_voters(monkeypatch):
    encode = control_records.encode_control

    def cut(control):
        return encode(replace(control, voters=control.voters[:64]) if isinstance(control, LeaderChange) else control)

    monkeypatch.setattr(control_records, "encode_control", cut)


def read_at_most_16_headers(monkeypatch):
    decode = batches.decode

    def cut(*arguments):
        batch = decode(*arguments)
        return replace(batch, records=tuple(replace(record, headers=record.headers[:16]) for record in batch.records))

    monkeypatch.setattr(batches, "decode", cut)


@pytest.mark.parametrize(
    ("name", "plant"),
    [
        ("log-reads", read_at_most_four_batches),
        ("control-records", write_at_most_64_voters),
        ("batches", read_at_most_16_headers),
    ],
)
def test_a_bug_beyond_the_usual_values_is_found_by_the_wide_seeds_alone(name, plant, monkeypatch):
    plant(monkeypatch)
    fuzzer = FUZZERS[name]
    assert run_seeds(fuzzer.with_bug(), (0, 1, 2, 5, 6, 7)).verdict == "holds"
    wide_seeds = [seed for seed in range(fuzzer.seeds.default) if seed % 5 >= 3]
    assert run_seeds(fuzzer.with_bug(), wide_seeds).verdict == "violated"


def test_a_transactional_id_outlives_the_fetch_of_a_processor():
    drawn = [system.cluster.transactions for system in systems_of(range(101, 161, 2)) if system.cluster.transactions]
    assert drawn
    assert all(one.transactional_id_expiration_ms >= 2 * one.request_timeout_ms for one in drawn)


def test_a_fetch_waits_no_longer_than_a_follower_may_lag():
    clusters = [system.cluster for system in systems_of(range(200, 230))]
    assert all(cluster.replica_fetch_wait_max_ms <= cluster.replica_lag_time_max_ms for cluster in clusters)
