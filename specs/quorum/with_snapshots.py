"""The KRaft quorum with snapshots: in place of the start of its log, a voter has the state that it leads to (KIP-630).

This is `specs.quorum.protocol` at other bounds, with a property of snapshots.

Source and Left out: see `specs.quorum.snapshots`.
"""

from dataclasses import replace
from typing import cast

from logproof.specs.catalogue.listing import Listing
from logproof.specs.language import Ablation, Expect, Variant
from logproof.specs.quorum import protocol, state
from logproof.specs.quorum.properties import snapshots_replace_their_prefix
from logproof.specs.quorum.state import VOTERS, State


def follower_loads_snapshot(s: State) -> bool:
    """A leader has responded to a fetch with a snapshot."""
    return any(s.fetches[v].stage == state.SNAPSHOT for v in range(VOTERS))


EXPECTATIONS = {"snapshot_id_off_by_one": Expect("snapshots_replace_their_prefix", 15, {})}
"""The expected violations of this spec, by the name of the ablation."""


def redeclare(flag: Ablation) -> Variant:
    """An ablation of the protocol, with the property that it must break in this spec."""
    expects = (EXPECTATIONS[flag.name],) if flag.name in EXPECTATIONS else ()
    return Variant(flag.name, flag.doc, (cast("bool", flag),), expects=expects)


SPEC = replace(
    protocol.SPEC,
    name="quorum_snapshots",
    doc="The KRaft quorum with snapshots, KIP-630.",
    invariants=(*protocol.SPEC.invariants, snapshots_replace_their_prefix),
    reachable=(follower_loads_snapshot,),
    variants=tuple(redeclare(flag) for flag in protocol.SPEC.ablations),
    defaults={"max_epoch": 2, "snapshots": 1},
)
LISTING = Listing(
    further=(
        {"max_epoch": 2, "log_size": 1, "pre_votes": 1},
        {"max_epoch": 2, "log_size": 1, "max_lost_disks": 1},
        {"max_epoch": 1, "log_size": 3, "voter_changes": 1},
    )
)
