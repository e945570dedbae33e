"""The specs that come with logproof, by name, and the properties of a spec.

Each spec is imported when it is first needed, so an error in one spec does not affect the others.
"""

from __future__ import annotations

import inspect
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from importlib import import_module
from typing import Any, Literal, cast

from logproof.specs.language import Eventually, Refinement, Spec, SpecError
from logproof.specs.language.nearest_names import hint_for

MODULES = {
    "replication": "replication.protocol",
    "replication_history": "replication.history_variables",
    "replication_messages": "kraft_replication.protocol",
    "unclean_election": "kraft_replication.unclean_election",
    "replication_progress": "kraft_replication.progress",
    "replica_reads": "kraft_replication.reads",
    "retention": "retention",
    "alter_partition": "alter_partition",
    "position_validation": "position_validation",
    "quorum": "quorum.protocol",
    "quorum_snapshots": "quorum.with_snapshots",
    "quorum_availability": "quorum.availability",
    "quorum_voter_changes": "quorum.atomic_steps",
    "idempotent_producer": "idempotent_producer",
    "in_flight_batches": "in_flight_batches",
    "sequence_numbers": "sequence_numbers",
    "sequence_window": "sequence_window",
    "transactions": "transactions.protocol",
    "transactions_version_1": "transactions.version_1",
    "transaction_coordinator": "transactions.coordinator",
    "read_committed": "transactions.read_committed",
    "exactly_once": "transactions.exactly_once",
    "processed_once": "transactions.processed_once",
    "log_order": "log_order",
    "offsets": "committed_offsets.protocol",
    "cooperative_rebalance": "cooperative_rebalance.protocol",
    "classic_group": "groups.classic.protocol",
    "sticky_assignor": "groups.classic.sticky_assignor",
    "assignor_change": "groups.classic.assignor_change",
    "last_commit": "groups.classic.last_commit",
    "group_size": "groups.classic.group_size",
    "consumer_group": "groups.consumer.protocol",
    "resubscription": "groups.consumer.resubscription",
    "first_position": "groups.consumer.first_position",
    "protocol_upgrade": "groups.protocol_upgrade",
    "static_restart": "groups.static_restart",
    "static_upgrade": "groups.static_upgrade",
    "removed_markers": "groups.removed_markers",
    "coordinator_loading": "groups.coordinator_loading",
    "coordinator_high_watermark": "groups.coordinator_high_watermark",
    "replaced_group_coordinator": "groups.replaced_group_coordinator",
    "group_log_replay": "groups.group_log_replay",
    "group_type_replay": "groups.group_type_replay",
    "deleted_topic_offsets": "groups.deleted_topic_offsets",
    "transactional_offsets": "groups.transactional_offsets",
    "share_group": "groups.share_group",
    "compaction": "compaction.protocol",
    "compaction_transactions": "compaction_transactions.protocol",
}
"""The module of each spec below `logproof.specs`. The spec is its `SPEC`."""
NAMES = tuple(MODULES)

FAULTS = ("assertion", "range")
"""Violations that are not properties of a spec: a failed assertion in its code, and a value outside its declared
range."""
DEADLOCK = "deadlock"

PropertyKind = Literal["invariant", "step", "liveness", "refinement"]


def find_spec(name: str) -> Spec:
    """The spec with a name. Raises SpecError if there is none."""
    if name not in NAMES:
        choices = f"choose from {', '.join(NAMES)}, or name your own: path/to/file.py:NAME"
        raise SpecError(f"unknown spec {name!r}; {hint_for(name, NAMES, choices)}")
    return cast("Spec", import_module(f"logproof.specs.{MODULES[name]}").SPEC)


def all_specs() -> Iterator[Spec]:
    """All specs that come with logproof."""
    return (find_spec(name) for name in NAMES)


@dataclass(frozen=True, slots=True)
class Property:
    """A property that a spec promises. `doc` describes it, and may begin with the id of a guarantee."""

    name: str
    kind: PropertyKind
    doc: str
    source: Callable[..., Any] | Eventually | Refinement
    """The declared predicate over one state or over two (before, after), or the liveness property or refinement."""

    @property
    def first_sentence(self) -> str:
        """The docstring up to its first full stop, on one line."""
        return first_sentence(self.doc)


def first_sentence(doc: str) -> str:
    """A text up to the first full stop that ends a sentence, on one line."""
    line = " ".join(doc.split())
    end = line.find(". ")
    return line if end < 0 else line[: end + 1]


def properties(spec: Spec) -> dict[str, Property]:
    """The properties of a spec by name: invariants, step properties, liveness properties, refinements.

    Raises SpecError if two of them have the same name, because verdicts and counterexamples refer to properties by
    name.
    """
    by_name: dict[str, Property] = {}
    for promise in _declared_properties(spec):
        if promise.name in by_name or promise.name in (*FAULTS, DEADLOCK):
            raise SpecError(f"{spec.name} has two properties named {promise.name!r}; each needs a name of its own")
        by_name[promise.name] = promise
    return by_name


def _declared_properties(spec: Spec) -> Iterator[Property]:
    for invariant in spec.invariants:
        yield Property(name_of(invariant), "invariant", doc_of(invariant), invariant)
    for step_property in spec.step_properties:
        yield Property(name_of(step_property), "step", doc_of(step_property), step_property)
    for eventually in spec.liveness:
        yield Property(eventually.name, "liveness", _liveness_doc(eventually), eventually)
    for refinement in spec.refines:
        yield Property(refinement.name, "refinement", doc_of(refinement.mapping), refinement)


def _liveness_doc(eventually: Eventually) -> str:
    return doc_of(eventually.goal) or f"Eventually {name_of(eventually.goal)}."


def name_of(function: Callable[..., Any]) -> str:
    """The name of a function, as verdicts show it."""
    return getattr(function, "__name__", repr(function))


def doc_of(function: Callable[..., Any]) -> str:
    """The docstring of a function, or an empty string."""
    return inspect.getdoc(function) or ""
