"""The check of guards tells a needed one from one that is not, and its reasons name real guards."""

import pytest

from logproof.checkers.explore.omissions import omissions_of
from logproof.checkers.verify import needed_guards
from logproof.checkers.verify.needed_guards import Needs, guards_with_reasons, name_of
from logproof.specs.replication.whole_replication.spec import SPEC

PARTS = {name_of(omission): omission for omission in omissions_of(SPEC)}


def test_each_reason_is_about_a_guard_of_the_spec():
    assert guards_with_reasons() <= PARTS.keys()


@pytest.mark.slow
def test_the_proof_needs_a_guard_of_an_election_but_not_that_of_a_lost_fetch():
    needs = Needs()
    assert not needs.is_proved_without(PARTS["controller_elect_leader: not can_change_partition(s, leader_epoch)"])
    assert needs.is_proved_without(PARTS["fetch_is_lost: s.fetches[follower].stage == state.NOTHING"])


@pytest.mark.slow
def test_a_guard_without_a_reason_gives_no_pass(monkeypatch):
    part = PARTS["fetch_is_lost: s.fetches[follower].stage == state.NOTHING"]
    monkeypatch.setattr(needed_guards, "omissions_of", lambda _spec: [part])
    first, *_ = needed_guards.checks()
    assert first.run().verdict == "holds"
    monkeypatch.setattr(needed_guards, "guards_with_reasons", set)
    outcome = first.run()
    assert outcome.verdict == "unknown"
    assert outcome.problem.startswith("nothing needs the guard `s.fetches[follower].stage == state.NOTHING`")
