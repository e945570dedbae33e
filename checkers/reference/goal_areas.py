"""Which guarantees rest on a goal of the runs. If no run reaches the goal, only these are unknown.

The area follows from what the goal is about: the class of a request, the name of a rare state, the spec of a step, or
the files of the model that respond with an error. A goal without an area, such as a fault, concerns all guarantees.
"""

import re
from collections.abc import Iterable, Iterator, Mapping
from functools import cache
from typing import Final

from logproof.checkers.host.cache_key.code import PACKAGE, folders
from logproof.checkers.reference.cluster.fuzzers import fault_table
from logproof.checkers.reference.cluster.fuzzers.outcome import form_of, optional_fields, response_with
from logproof.checkers.simulator.network.requests import NAMES
from logproof.checkers.simulator.rare_states import RareState
from logproof.model.protocol import Error
from logproof.specs.catalogue.guarantees import GUARANTEES

AREAS_BY_WORDS: Final = {
    "share": ("GRP-6",),
    "txn|transaction|producer": ("TXN",),
    "offset_?(commit|fetch|delete)|offsets.py": ("OFF",),
    "join|sync|leave|heartbeat": ("GRP",),
    "group|coordinator": ("GRP", "OFF"),
}
"""The first pattern that a name has decides. Any other name is about partitions or their topics."""
OF_PARTITIONS: Final = "LOG", "REP", "PART"
AREAS_OF_STEPS: Final = {"of the cluster": ("LOG", "REP"), "of the quorum": ("QUO",)}


def areas_named_by(name: str) -> tuple[str, ...]:
    found = (areas for words, areas in AREAS_BY_WORDS.items() if re.search(words, name, re.IGNORECASE))
    return next(found, OF_PARTITIONS)


def areas_of_errors() -> Iterator[tuple[str, tuple[str, ...]]]:
    model = folders()[f"{PACKAGE}.model"]
    files = {path.relative_to(model).as_posix(): path for path in sorted(model.rglob("*.py"))}
    sources = {name: path.read_text(encoding="utf-8") for name, path in files.items() if not name.startswith("client/")}
    for error in Error:
        senders = [name for name, source in sources.items() if f"Error.{error.name}" in source]
        yield response_with(error), tuple(area for name in senders for area in areas_named_by(name))


@cache
def areas_by_goal() -> Mapping[str, tuple[str, ...]]:
    areas = dict(areas_of_errors())
    areas |= {state.value: areas_named_by(state.name.partition("_")[0]) for state in RareState}
    for kind in NAMES:
        areas |= {form_of(kind, field): areas_named_by(kind.__name__) for field in ("", *optional_fields(kind))}
    for fault, message in fault_table.PAIRS:
        if message not in fault_table.BETWEEN_NODES.values():
            areas[fault_table.goal_of(fault, message)] = areas_named_by(message.api)
    return areas


def guarantees_at_stake(goals: Iterable[str]) -> frozenset[str]:
    """The guarantees that are unknown while some goals are missed."""
    guarantees = set[str]()
    for goal in goals:
        of_step = next((areas for end, areas in AREAS_OF_STEPS.items() if goal.endswith(end)), ())
        areas = areas_by_goal().get(goal, of_step)
        guarantees.update(name for name in GUARANTEES if not areas or name in areas or name.split("-")[0] in areas)
    return frozenset(guarantees)
