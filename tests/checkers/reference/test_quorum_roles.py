"""The checks of the quorum accept each legal choice of a role, and refuse the harmful ones."""

import pytest

from logproof.checkers.reference.fuzzers import FUZZERS
from logproof.checkers.results.conventions import collect_changed_conventions
from logproof.checkers.search.seeds import run_seeds
from tests.checkers.reference.cluster.test_legal_choices import changed_model

DEFEAT = "if elections.has_lost(node):"
RESIGNATION = "        node.timer = now + elections.succession_delay(node, position, successors)\n"
GIVING_UP = "if node.role is Role.PROSPECTIVE:\n            self.leave_role(node.number)"
END_OF_PRE_VOTE = "            self.lose(node, now)\n        elif node.starts_elections:"
RESUMED_ROLES = """    elif node.leader is not None:
        node.become_follower(node.epoch, node.leader, now)
    elif node.voted == node.number:
        node.stand_for_election(now)
    else:
"""
MISSED_LEADER = """        if node.has_fetched:
            node.has_fetched = False
            self.observer.miss_leader(voter)
"""
OTHER_ROLES = {
    "a lost pre-vote lasts its time": (
        "quorum",
        DEFEAT,
        "if node.role is Role.CANDIDATE and elections.has_lost(node):",
    ),
    "the first successor stands at once": (
        "quorum",
        RESIGNATION,
        f"{RESIGNATION}        if position == 0:\n            self.end_role(node, now)\n",
    ),
    "a defeated candidate is unattached": ("quorum", GIVING_UP, GIVING_UP.replace("is Role.PROSPECTIVE", "in Role")),
    "a restart leaves voters unattached": ("elections", RESUMED_ROLES, "    else:\n        node.leader = None\n"),
}


def failure_of(fuzzer, seeds=range(2), bug=None):
    return run_seeds(FUZZERS[fuzzer].with_bug(bug), seeds).failure


@pytest.mark.parametrize("name", OTHER_ROLES)
def test_another_legal_role_changes_a_convention_and_violates_nothing(name):
    module, old, new = OTHER_ROLES[name]
    with changed_model(f"quorum/{module}.py", old, new):
        assert failure_of("quorum") is None
        assert failure_of("controllers") is None
        with collect_changed_conventions() as changes:
            failure_of("quorum")
        assert "the role and epoch" in changes[0]


def test_a_follower_may_grant_pre_votes_once_its_leader_has_resigned():
    with changed_model("quorum/quorum.py", RESIGNATION, RESIGNATION + MISSED_LEADER):
        assert failure_of("controllers") is None


@pytest.mark.parametrize(
    ("old", "new"),
    [
        (END_OF_PRE_VOTE, END_OF_PRE_VOTE.replace("self.lose(node, now)", "node.start_election_timer(now)")),
        ("has_ended = now >= node.timer", "has_ended = now >= node.timer or node.role is Role.FOLLOWER"),
        ("has_ended = now >= node.timer", "has_ended = now >= node.timer or node.leads"),
        ("elif node.starts_elections:", "elif node.starts_elections and node.role is not Role.FOLLOWER:"),
    ],
    ids=["a pre-vote never ends", "a follower leaves early", "a leader resigns early", "a follower never stands"],
)
def test_a_harmful_role_is_refused(old, new):
    with changed_model("quorum/quorum.py", old, new):
        assert failure_of("quorum", range(4)).violation.property == "roles_follow_the_rules"


@pytest.mark.parametrize(
    "bug", ["leader_forgotten_on_restart", "leader_resumes_epoch", "no_pre_vote", "removed_leader_starts_no_election"]
)
def test_the_known_bugs_of_roles_are_refused(bug):
    assert failure_of("quorum", range(FUZZERS["quorum"].seeds.default), bug).violation.guarantee == "QUO-3"
