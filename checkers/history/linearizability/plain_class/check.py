"""Decides for each object of a history whether it is linearizable against a class."""

from collections.abc import Hashable, Sequence
from contextlib import suppress
from typing import Final

from logproof.checkers.history.events.history import History
from logproof.checkers.history.linearizability.budget import Budget
from logproof.checkers.history.linearizability.models.catalogue import SEARCH
from logproof.checkers.history.linearizability.plain_class.any_result import AnyResult
from logproof.checkers.history.linearizability.plain_class.evidence import has_evidence
from logproof.checkers.history.linearizability.plain_class.explanation import Explainer
from logproof.checkers.history.linearizability.plain_class.model import ClassModel
from logproof.checkers.history.linearizability.plain_class.operations import Operation, describe, operations_by_key
from logproof.checkers.history.linearizability.plain_class.search import ModelFails, OrderSearch, call
from logproof.checkers.history.linearizability.plain_class.shared_state import SharedState
from logproof.checkers.history.linearizability.plain_class.states import Copier, fingerprint
from logproof.checkers.history.linearizability.result import Linearizability, PartitionResult
from logproof.checkers.results.verdict import UserError, worst

CALLS_MAX: Final = 500_000
"""The default limit for the calls of the class, for all objects together."""
STEPS_PER_CALL: Final = 40
"""A call of Python counts as this many steps of a compiled model, where the user raises the limit."""
CALLS_MIN: Final = 2_000
"""Each object gets this many calls, also if another one has used up the limit."""
PROBED_CALLS: Final = 100
"""The number of calls with which `require_own_state` tries the class."""
NO_RESULT: Final = "no call has a recorded result that could contradict the model"


def check_class(history: History, model: ClassModel, steps_max: int) -> Linearizability:
    """Check each object of a history. Raises UserError if a call does not fit the class, or the class fails."""
    objects = operations_by_key(history, model)
    total = sum(len(operations) for _, operations in objects)
    if not any(operation.results for _, operations in objects for operation in operations):
        nothing = PartitionResult(None, total, SEARCH, "unknown", reason=NO_RESULT)
        return Linearizability("unknown", model.name, total, (nothing,))
    shared = SharedState(model)
    require_own_state(model, max((operations for _, operations in objects), key=len), shared)
    limit = min(steps_max, max(CALLS_MAX, steps_max // STEPS_PER_CALL))
    budget = Budget(limit)
    partitions = []
    explainers = []
    for key, operations in objects:
        budget.left = max(budget.left, min(limit, CALLS_MIN))
        left_before = budget.left
        search = OrderSearch(model, operations, is_strict=True)
        try:
            verdict = search.run(budget)
        except ModelFails as failure:
            during = f"{describe(history, failure.operation.invoke)}; calls that overlap are tried in every order"
            raise model.error(failure.__cause__ or failure, during) from failure.__cause__
        reason = f"no verdict within {limit:,} steps of the class" if verdict == "unknown" else ""
        steps = left_before - budget.left
        partitions.append(PartitionResult(key, len(operations), SEARCH, verdict, steps, reason))
        if verdict == "violated":
            explainers.append(Explainer(model, key, operations, search, steps))
    verdicts = [partition.verdict for partition in partitions]
    is_shown = worst(verdicts) != "holds" or any(has_evidence(model, operations) for _, operations in objects)
    shared.require_unchanged()
    budget = Budget(limit)
    first = min(explainers, key=lambda explainer: explainer.find_end(budget), default=None)
    violation = None if first is None else first.violation(is_first="unknown" not in verdicts)
    return Linearizability(worst(verdicts), model.name, total, tuple(partitions), violation, has_evidence=is_shown)


def require_own_state(model: ClassModel, operations: Sequence[Operation], shared: SharedState) -> None:
    """Raise UserError if the results of the class depend on anything but its object and the calls.

    The search copies objects. With a state outside of them, or with chance, its verdict would mean nothing.
    """
    probed = operations[:PROBED_CALLS]

    def results(*, has_twin: bool) -> list[Hashable]:
        state = model.initial()
        all_results = []
        for number, operation in enumerate(probed):
            if has_twin:  # another call on a copy must not change what the original returns
                with suppress(Exception):
                    call(Copier().copy(state), probed[-1 - number])
            with suppress(Exception):  # the search reports it, if this order is a possible one
                result = call(state, operation)
                all_results.append(AnyResult if isinstance(result, AnyResult) else fingerprint(result))
            shared.require_unchanged()
        return all_results

    if results(has_twin=False) != results(has_twin=True):
        advice = "keep all of its state in attributes that __init__ sets, and use no clock and no random number"
        raise UserError(f"the model {model.place} returns different results for the same calls; {advice}")
