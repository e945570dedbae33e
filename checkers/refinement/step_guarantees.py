"""The guarantee that is at stake when a spec refuses a step."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

GUARANTEES: Final[Mapping[str, Mapping[str, str]]] = {
    "whole_replication": {
        "controller_elect_uncleanly": "REP-9", "controller_elect": "REP-7", "controller_alter_partition": "REP-5",
        "leader_advance_high_watermark": "REP-3", "leader_request_isr": "REP-3", "leader_append": "REP-6",
        "leader_handle_fetch": "REP-4", "leader_answer": "REP-4", "follower": "REP-4", "": "REP-1",
    },
    "quorum": {
        "voter_take_snapshot": "QUO-5", "leader_add_voter": "QUO-4", "leader_remove_voter": "QUO-4",
        "leader_resign": "QUO-3", "prospective": "QUO-3", "voter_start_election": "QUO-3", "leader": "QUO-2",
        "follower": "QUO-2", "": "QUO-1",
    },
    "classic_group": {"coordinator_replace_member": "GRP-3", "coordinator_fail_over": "GRP-4", "": "GRP-1"},
    "consumer_group": {
        "coordinator_replace_member": "GRP-3", "coordinator_release_member": "GRP-3", "consumer_revoke": "GRP-2",
        "coordinator_handle_commit": "OFF-1", "": "GRP-1",
    },
    "producer": {"take_epoch": "TXN-2", "": "TXN-1"},
    "share_partition": {"": "GRP-6"},
    "consumer": {"": "OFF-4"},
}  # fmt: skip
"""For each spec, by how the name of the action begins. The first entry that fits counts."""


def guarantee_of(spec: str, action: str) -> str:
    """The id of the guarantee that rests on an action."""
    return next(guarantee for start, guarantee in GUARANTEES[spec].items() if action.startswith(start))
