"""Runs with share groups hold and do enough to mean something, and their checker finds what members must not see."""

import pytest
from msgspec.structs import replace

from logproof.checkers.reference.rebalancing.checks.share_groups import find_violations
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.simulator import Every, Send, cluster_with
from tests.command_line import logproof


@pytest.fixture(scope="module")
def run():
    return Simulation(Scenario(cluster_with(share_members=2), [Send(when=Every(20, times=30))])).run()


def problems(run, reported):
    return {violation.property for violation in find_violations(reported, run.state.log_tracker, is_drained=True)}


def test_a_record_may_come_again_only_before_it_is_confirmed_or_from_a_replaced_leader(run):
    reported = run.deployment.shared
    confirmed = next(item for item in reported if item.what == "confirmed" and item.records)
    again, leader = (
        confirmed._replace(what="acquired", reported_before=len(reported)),
        confirmed.response.current_leader,
    )
    response = replace(again.response, start_offset=confirmed.records[0].offset)
    of_replaced = replace(response, current_leader=leader._replace(epoch=leader.epoch - 1))
    assert problems(run, [*reported, again._replace(response=of_replaced)]) == set()
    assert (
        problems(run, [*reported, again._replace(response=response, reported_before=reported.index(confirmed))])
        == set()
    )
    assert problems(run, [*reported, again._replace(response=response)]) == {"acknowledgements_are_final"}


def test_a_record_that_nobody_has_accepted_is_missed(run):
    last = next(item.records[-1] for item in reversed(run.deployment.shared) if item.records)
    reported = [item._replace(records=tuple(it for it in item.records if it != last)) for item in run.deployment.shared]
    assert problems(run, reported) == {"no_record_is_skipped"}


def test_a_record_that_is_not_committed_is_noticed(run):
    got = next(item for item in run.deployment.shared if item.what == "acquired" and item.records)
    reported = [*run.deployment.shared, got._replace(records=(got.records[0]._replace(value=b"other"),))]
    assert problems(run, reported) == {"acquired_records_are_committed"}


def test_the_command_names_the_groups_and_refuses_what_they_can_not_have(capsys):
    code, lines = logproof("simulate", "cluster", "--set", "share_groups=2", "--events", "200")
    assert (code, any(line.endswith("share group s, share group s2") for line in lines)) == (0, True)
    assert logproof("simulate", "groups", "--set", "share_groups=1")[0] == 2
    assert "share groups are for `simulate cluster`" in capsys.readouterr().err
