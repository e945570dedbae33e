"""The names of proofs and lemmas in earlier releases. Each now runs the proof that has replaced it."""

from __future__ import annotations

from dataclasses import replace
from functools import partial
from typing import Final

from logproof.checkers.explore.explore import explore
from logproof.checkers.explore.options import SearchOptions
from logproof.checkers.prove.proof import WHOLE, Proof, ProofResult, Share, carry_out_share
from logproof.checkers.results.verdict import Unknown, Violated
from logproof.specs.catalogue import find_spec
from logproof.specs.language.instance import at

COVERED_BY: Final = {
    "log_order": "partition_log",
    "log_order_small": "partition_log",
    "replication": "replication_messages",
    "replication_elections": "replication_messages",
    "replication_log_of_3": "replication_messages",
    "committed_offsets": "group_offsets",
    "committed_offsets_small": "group_offsets",
    "range_any_size": "range_any_group",
    "range_any_subscriptions": "range_any_group",
    "assignor_server_range": "range_any_group",
    "assignor_roundrobin": "round_robin_any_group",
    "round_robin_any_size": "round_robin_any_group",
    "round_robin_any_subscriptions": "round_robin_any_group",
    "sticky_moves": "sticky_any_group",
    "partition_owners": "consumer_group_offsets",
    "partition_owners_small": "consumer_group_offsets",
    "controller_quorum_small": "controller_quorum",
    "controller_quorum_of_five": "controller_quorum",
    "vote_once_election": "controller_quorum",
    "cooperative_rebalance_small": "cooperative_rebalance",
    "idempotent_producer_small": "idempotent_producer",
}
SMALL_SPECS: Final = {
    "log_order": "log_order",
    "log_order_small": "log_order",
    "replication": "replication",
    "replication_elections": "replication",
    "replication_log_of_3": "replication",
    "committed_offsets": "offsets",
    "committed_offsets_small": "offsets",
}
"""These names were about a small spec, and the new proof is about a main spec. A name must still fail if its small spec
is wrong, so that spec is searched at its default bounds."""


def under_old_name(proof: Proof, name: str) -> Proof:
    """The statement says which proof runs, since a name such as `log_order` is also that of another spec."""
    if name not in SMALL_SPECS:
        return replace(proof, name=name, statement=f"This name runs the proof `{proof.name}`. {proof.statement}")
    spec = SMALL_SPECS[name]
    statement = f"This name runs the proof `{proof.name}`, after a search of the spec `{spec}`. {proof.statement}"
    return replace(proof, name=name, statement=statement, run=partial(search_and_prove, spec, proof))


def search_and_prove(spec: str, proof: Proof, *, deep: bool, share: Share = WHOLE) -> ProofResult:
    if share.number == 0:
        verdict = explore(at(find_spec(spec)), SearchOptions(workers=1)).verdict
        if isinstance(verdict, Violated | Unknown):
            problem = f"violates {verdict.broken}" if isinstance(verdict, Violated) else "has no verdict"
            detail = f"the spec {spec} {problem}; see `logproof explore {spec}`"
            return ProofResult(verdict.verdict, obligations=0, paths=0, seconds=0.0, detail=detail)
    return carry_out_share(proof, share, deep=deep)
