"""The known bugs that a simulated system can be given: the one table of all switches, and which runs show each best.

This module imports nothing that runs a system, so that commands start without.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import fields, replace
from typing import Final, NamedTuple

from logproof.model.client.fetcher import ConsumerSwitches
from logproof.model.client.settings import ProducerSwitches
from logproof.model.cluster.producer_state import ProducerStateSwitches
from logproof.model.cluster.switches import Switches
from logproof.model.group.switches import Switches as GroupSwitches
from logproof.model.quorum.switches import Switches as QuorumSwitches
from logproof.model.share.settings import ShareSwitches
from logproof.model.transactions.settings import TransactionSwitches


class Bugs(NamedTuple):
    """The bugs of each part of a system."""

    cluster: Switches = Switches()
    producer: ProducerSwitches = ProducerSwitches()
    consumer: ConsumerSwitches = ConsumerSwitches()
    state: ProducerStateSwitches = ProducerStateSwitches()
    quorum: QuorumSwitches = QuorumSwitches()
    group: GroupSwitches = GroupSwitches()
    transactions: TransactionSwitches = TransactionSwitches()
    share: ShareSwitches = ShareSwitches()


NO_BUGS: Final = Bugs()
PARTS: Final[Mapping[str, str]] = {it.name: part for part in Bugs._fields for it in fields(getattr(NO_BUGS, part))}
"""The part that can have each bug."""
PRESETS_OF_PARTS: Final = {
    "cluster": "replication",
    "quorum": "controllers",
    "group": "groups",
    "transactions": "transactions",
    "share": "share_groups",
}
PRESETS: Final[Mapping[str, str]] = {name: PRESETS_OF_PARTS.get(part, "cluster") for name, part in PARTS.items()} | {
    "aborted_list_missing": "transactions",
    "stable_before_replication": "transactions",
    "unload_needs_later_epoch": "groups",
}
"""The way to draw runs that shows each bug soonest."""


VERSIONS: Final = {
    1: (
        "verification_outlives_marker",
        "timeout_keeps_epoch",
        "late_end",
        "late_marker",
    ),
    2: (
        "marker_of_same_epoch",
        "repeated_marker_refused",
        "epoch_checked_while_ending",
        "late_commit_is_invalid",
        "timeout_keeps_exhausted_id",
    ),
}
"""The bugs that only one version of transactions can have."""


def version_for(bugs: Bugs) -> int | None:
    """The version of transactions that some bugs need, if they need one."""
    return next((n for n, names in VERSIONS.items() if any(getattr(bugs.transactions, name) for name in names)), None)


def mutants_of(*presets: str) -> tuple[str, ...]:
    """The names of the bugs that some kinds of runs are for."""
    return tuple(name for name, preset in PRESETS.items() if preset in presets)


def bugs_of(mutant: str | None) -> Bugs:
    """One bug, or none."""
    if mutant is None:
        return NO_BUGS
    return NO_BUGS._replace(**{PARTS[mutant]: replace(getattr(NO_BUGS, PARTS[mutant]), **{mutant: True})})
