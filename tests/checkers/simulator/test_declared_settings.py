"""A setting that is only declared is drawn and served, and changes no other value of a seed."""

from dataclasses import dataclass, replace

import pytest

from logproof.checkers.environment.capacities import NODES
from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.reference.cluster.fuzzers.wide_clusters import draw_wide_scenario
from logproof.checkers.simulator.faults.disks import BATCH_BYTES
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.profiles import draw_scenario, settings
from logproof.checkers.simulator.profiles.settings import IN_SEQUENCE, wide_bounds, with_independent_settings
from logproof.checkers.simulator.scripted.settings.definitions import ROLES
from logproof.checkers.simulator.scripted.settings.fields import PARTS, followed
from logproof.model.cluster.settings import DiskSettings, Settings
from logproof.model.declarations.settings import OFF_OR_ON, Served, Setting, between, declared_settings, setting
from logproof.model.quorum.node import Settings as QuorumSettings
from logproof.systems.wire import settings as wire


@dataclass(frozen=True)
class Example:
    """Settings that no table names."""

    limit: int = setting(7, usual=between(1, 3))
    age_ms: int = setting(60_000, "age.minutes", usual=between(1, 3), served=Served(unit=60_000))
    is_on: bool = setting(True, "feature.enable", usual=OFF_OR_ON, served=Served())


def usual_scenario(seed):
    return draw_scenario(seed, RunOptions("replication"))


def wide_scenario(seed):
    return draw_wide_scenario(choices_from_seed(seed), seed, bug=None)


@pytest.mark.parametrize(("draw", "values"), [(usual_scenario, {1, 2}), (wide_scenario, {1, 2, 50})])
def test_a_new_setting_is_drawn_and_the_rest_of_each_scenario_stays(draw, values, monkeypatch):
    before = [draw(seed) for seed in range(20)]
    new = {Settings: {"fetch_size": Setting(1, "", usual=(1, 2), wide=(50, 50), served=None)}}
    monkeypatch.setattr(settings, "declared_settings", lambda kind: new.get(kind, {}) | declared_settings(kind))
    after = [draw(seed) for seed in range(20)]
    assert {scenario.system.cluster.fetch_size for scenario in after} == values
    for old, scenario in zip(before, after, strict=True):
        cluster = replace(scenario.system.cluster, fetch_size=old.system.cluster.fetch_size)
        assert replace(scenario.system, cluster=cluster) == old.system
        assert list(scenario.describe()) == list(old.describe())


def test_new_settings_meet_in_all_combinations():
    assert len({with_independent_settings(Example(), seed) for seed in range(200)}) == 3 * 3 * 2


def test_a_served_setting_has_kafkas_name_and_unit(monkeypatch):
    monkeypatch.setattr(
        wire, "BROKER_SETTINGS", wire.BROKER_SETTINGS | {one.name: one.setting for one in wire.served_fields(Example)}
    )
    assert Example(**wire.BrokerSettings().fields_of(Example)) == Example()
    given = wire.BrokerSettings({"age.minutes": 2, "feature.enable": False})
    assert given.fields_of(Example) == {"age_ms": 120_000, "is_on": False}


def test_each_served_setting_is_served_and_declared_once():
    assert {served.name for kind in IN_SEQUENCE for served in wire.served_fields(kind)} == wire.OF_THE_MODEL.keys()
    assert wire.OF_THE_MODEL.keys().isdisjoint(wire.OF_THE_WIRE)


@pytest.mark.parametrize("part", ROLES)
def test_a_scenario_takes_each_setting_by_its_declared_name(part):
    for field, declared in declared_settings(PARTS[part]).items():
        assert followed(part)[declared.name or field.replace("_", ".")].name in (field, ""), field


def test_no_usual_values_are_declared_and_never_drawn():
    for kind, choices in IN_SEQUENCE.items():
        for name, choice in choices.items():
            assert bool(choice) == bool(declared_settings(kind)[name].usual), name


def test_the_wide_domains_fit_the_checks():
    assert wide_bounds(QuorumSettings)["voters"] == (1, NODES)
    assert wide_bounds(DiskSettings)["segment_bytes"][0] >= 20 * BATCH_BYTES
