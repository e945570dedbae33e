"""Runs with share groups hold and do enough to mean something, and their judge finds what members must not see."""

import pytest
from msgspec.structs import replace

from logproof.checkers.runs import share_groups
from logproof.checkers.runs.judges.share_groups import complaints_of
from logproof.checkers.runs.random_runs import Order
from logproof.checkers.runs.shrinking import repeat
from tests.command_line import logproof


@pytest.fixture(scope="module")
def run():
    return repeat(
        share_groups.simulate(1, Order(share_groups.PRESET, events=1000), has_specs=False).plan, has_specs=False
    )


@pytest.mark.deep
def test_each_record_is_delivered_until_it_is_acknowledged():
    assert [seed for seed in range(500) if share_groups.simulate(seed, Order(share_groups.PRESET)).wrong] == []


def complaints(run, told):
    return set(complaints_of(told, run.watchers, is_drained=True))


def test_a_record_may_come_again_only_before_it_is_confirmed_or_from_a_replaced_leader(run):
    told = run.system.shared
    confirmed = next(item for item in told if item.what == "confirmed" and item.records)
    again, leader = confirmed._replace(what="acquired", since=len(told)), confirmed.response.current_leader
    response = replace(again.response, start_offset=confirmed.records[0].offset)
    of_replaced = replace(response, current_leader=leader._replace(epoch=leader.epoch - 1))
    assert complaints(run, [*told, again._replace(response=of_replaced)]) == set()
    assert complaints(run, [*told, again._replace(response=response, since=told.index(confirmed))]) == set()
    assert complaints(run, [*told, again._replace(response=response)]) == {
        "a record was delivered again after its acknowledgement was confirmed"
    }


def test_a_record_that_nobody_has_accepted_is_missed(run):
    last = next(item.records[-1] for item in reversed(run.system.shared) if item.records)
    told = [item._replace(records=tuple(it for it in item.records if it != last)) for item in run.system.shared]
    assert complaints(run, told) == {"a share group has skipped records"}


def test_a_record_that_is_not_committed_is_noticed(run):
    got = next(item for item in run.system.shared if item.what == "acquired" and item.records)
    told = [*run.system.shared, got._replace(records=(got.records[0]._replace(value=b"other"),))]
    assert complaints(run, told) == {"a member of a share group has got a record that is not committed"}


def test_the_command_names_the_groups_and_refuses_what_they_can_not_have(capsys):
    code, lines = logproof("simulate", "cluster", "--set", "share_groups=2", "--events", "200")
    assert (code, any(line.endswith("share group g, share group g2") for line in lines)) == (0, True)
    assert logproof("simulate", "cluster", "--set", "share_groups=1", "--set", "transactions=2")[0] == 2
    assert "share groups are for `simulate cluster`" in capsys.readouterr().err
