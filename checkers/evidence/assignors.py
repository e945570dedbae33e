"""Assignors as evidence: every small group keeps what its assignor promises.

In most of the groups each partition was owned by one member or none, as of one generation. For the sticky assignors
there are those too in which several members claim a partition, as of two generations. Cooperative promises nothing for
these where subscriptions differ: it hands a partition at once to a member that claims it, whoever else owns it.

Left out: racks, static members, members without topics; they are in the random groups that Apache Kafka's own results
are known of (`tests/model/group`), and some in the proofs (`checkers.prove.proofs.assignors`).
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial

from logproof.checkers.assignors.exhaustive import PROMISES, try_all
from logproof.checkers.assignors.groups import Sizes, every_group, groups_with_claims
from logproof.checkers.evidence.check import Check, CheckOutcome, Evidence
from logproof.model.group.assignors.catalogue import CATALOGUE
from logproof.model.group.settings import Protocol

SIZES = Sizes(members=2, topics=2, partitions=4)
SIZES_OF_CLAIMED = Sizes(members=2, topics=2, partitions=3)
SIZES_OF_DISPUTED = Sizes(members=3, topics=1, partitions=2)
"""If three members claim a partition, only the promises about owners hold: who keeps it depends on their order."""


def checks() -> Iterator[Check]:
    """The checks of all assignors: each keeps what it promises, under the guarantee that names the promise."""
    for assignor, promises in PROMISES.items():
        yield Check(
            name=f"assignor-{assignor}",
            group="assignors",
            command="logproof verify ASSIGN",
            evidence=tuple(
                Evidence(guarantee.partition(" ")[0], "S", assignor, promise.__name__)
                for guarantee, promise in promises.items()
            ),
            run=partial(try_assignor, assignor),
        )


def try_assignor(name: str) -> CheckOutcome:
    """Give an assignor every group of SIZES and below: all subscriptions, all former owners; and claims."""
    entry, promises = CATALOGUE[name], PROMISES[name]
    assignor = entry.assign
    tried = try_all(assignor, promises, every_group(SIZES))
    summary = f"holds for all {tried.groups:,} groups of {describe_sizes(SIZES)}, owned by one each at most"
    groups, broken = tried.groups, tried.broken
    if broken is None and entry.is_sticky and entry.protocol is not Protocol.CONSUMER:  # only consumers make claims
        equal = entry.protocol is Protocol.COOPERATIVE
        claimed = try_all(assignor, promises, groups_with_claims(SIZES_OF_CLAIMED, equal=equal))
        which = f"{claimed.groups:,}{' of equal subscriptions' if equal else ''}"
        summary += f"; and for {which} of {describe_sizes(SIZES_OF_CLAIMED)} with any claims of 2 generations"
        groups, broken = groups + claimed.groups, claimed.broken
        of_owners = {name: it for name, it in promises.items() if name.startswith(("ASSIGN-1", "ASSIGN-5"))}
        broken = broken or try_all(assignor, of_owners, groups_with_claims(SIZES_OF_DISPUTED, equal=True)).broken
    return CheckOutcome(
        verdict="holds" if broken is None else "violated",
        summary=f"{summary}; without racks and static members",
        complaint=None if broken is None else str(broken),
        figures={"groups": groups},
    )


def describe_sizes(sizes: Sizes) -> str:
    """Sizes in words."""
    return f"up to {sizes.members} members, {sizes.topics} topics, {sizes.partitions} partitions"
