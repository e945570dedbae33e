"""Checks a history against every model that its operations belong to.

Logs and committed offsets are checked for Kafka's anomalies, except those that the settings allow, and for
linearizability. All other objects are checked for linearizability only. Another consistency level is checked on
request. The messages of logs are also accounted for, group by group (`checkers.history.accounting`).

An operation that no model covers may have changed what later operations return. Then only the history before the first
such operation is checked. It can be violated, but the verdict is never "holds" (`models.coverage`). The
verdict is also never "holds" if no rule of some model could have failed (`models.evidence`).
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from logproof.checkers.history.anomalies.analysis import Analysis, OtherFiles, analyse
from logproof.checkers.history.anomalies.groups.resets import resets
from logproof.checkers.history.check_result import CheckResult
from logproof.checkers.history.events.completeness import COMMITS, declared_kinds, ignored_declarations
from logproof.checkers.history.events.history import NIL, EventType, History, Json, Kind
from logproof.checkers.history.findings.failure_rule import FailureRule
from logproof.checkers.history.linearizability.all_cores import find_cores
from logproof.checkers.history.linearizability.check import STEPS_MAX, Linearizability, check_linearizability
from logproof.checkers.history.linearizability.models.catalogue import require_model
from logproof.checkers.history.linearizability.models.own_model import OwnModel
from logproof.checkers.history.linearizability.result import PartitionResult
from logproof.checkers.history.log_ends import (
    count_shortened_logs,
    has_only_stale_ends,
    with_ends_of_foreign_logs,
)
from logproof.checkers.history.logs.listeners import with_own_listeners
from logproof.checkers.history.logs.message_ids import identify_by_field
from logproof.checkers.history.logs.restarts import separate_restarts
from logproof.checkers.history.logs.settings import Isolation, Settings
from logproof.checkers.history.logs.window import without_the_past
from logproof.checkers.history.models.coverage import (
    find_uncovered_operations,
    require_methods,
    unify_register_operations,
)
from logproof.checkers.history.models.evidence import missing_evidence
from logproof.checkers.history.models.final_reads import final_reads
from logproof.checkers.history.models.initial_values import (
    allow_any_initial_value,
    find_initial_value,
    set_initial_value,
)
from logproof.checkers.history.models.model_choice import (
    LOG,
    NO_MODEL,
    OFFSETS,
    SILENT_MODEL,
    applicable_models,
    count_uncovered_functions,
    name_of_first,
    operation_starts,
    other_models,
    require_operations,
    weaker_model,
)
from logproof.checkers.history.reading.missing_values import missing_values
from logproof.checkers.history.reading.own_events import without_own_events
from logproof.checkers.history.result_anomalies import (
    with_anomalies,
)
from logproof.checkers.history.successes import missing_successes
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.scope import Examined, NotExamined
from logproof.checkers.results.verdict import UserError
from logproof.specs.language.instance import Instance
lazy from logproof.checkers.history.consistency.hierarchy import find_violations
lazy from logproof.checkers.history.linearizability.models.custom_model import hidden_choices
lazy from logproof.checkers.history.linearizability.plain_class.model import ClassModel


@dataclass(frozen=True, slots=True)
class CheckOptions:
    """How to check a history. `model` is a name, a spec or a class, in place of the default for its objects.

    `ignored` has functions that don't affect what other operations return. `initial` is the initial value of all
    objects.
    """

    model: str | OwnModel | None = None
    settings: Settings = field(default_factory=Settings)
    level: str | None = None
    steps_max: int = STEPS_MAX
    ignored: tuple[str, ...] = ()
    initial: Json = None
    cores_max: int = 1
    """The largest number of contradictions that are searched for each model."""
    rule: FailureRule = field(default_factory=FailureRule)


def check_history(history: History, options: CheckOptions, others: OtherFiles | None = None) -> CheckResult:
    """Check a history. Raises UserError if the model or the level does not exist or does not fit the history.

    With `others`, the result has no account and none of its findings, since they are about all files.
    """
    history = unify_register_operations(history)
    models = select_models(history, options)
    operations = operation_starts(history)
    uncovered = find_uncovered_operations(history, models, options.ignored)

    # Only what precedes the first uncovered operation is checked. Consumers may not have read everything by then.
    is_cut = bool(uncovered.counts)
    started = set_initial_value(history, models, options.initial)
    checked = started
    has_counts = "counter" in models and not missing_values(history, "counter", is_violated=True)
    if has_counts:
        checked = with_nil_as_zero(checked)
    settings = replace(
        options.settings, complete=options.settings.complete | declared_kinds(history) - options.settings.missing
    )
    if is_cut:
        checked = checked.prefix_before(uncovered.first)
        settings = replace(settings, drained=False)

    analysis = None
    if LOG in models or OFFSETS in models:
        analysis, checked = analyse_logs(checked, settings, others)
    require_fitting_options(options, name_of_first(models), analysis)
    isolated = apply_isolation(checked, settings.isolation)
    result = check_models(isolated, models, options, is_cut=is_cut)
    if analysis is not None and LOG in models and analysis.is_foreign_key.any() and not is_cut:
        result = with_ends_of_foreign_logs(result, apply_isolation(analysis.history, settings.isolation))

    # Add what was examined and what was not. That is about the whole history, also if it was cut.
    result = replace(
        result,
        operations=len(operations),
        settings=settings,
        uncovered_functions=count_uncovered_functions(history, operations, models),
        uncovered=uncovered,
        silent_models=dict(silent_models(started, models, result)),
        final_reads=final_reads(isolated) if has_counts else None,
        examined=(Examined(len(checked), "event", f"of {history.source}"),),
        never_happened=tuple(missing_successes(history)),
    )
    omissions = *history.omissions, *ignored_declarations(history), *unrecorded_choices(history, models)
    result = replace(result, not_examined=(*omissions, *unchecked_operations(result, options.ignored)))
    return result if analysis is None else with_anomalies(result, analysis)


def select_models(history: History, options: CheckOptions) -> tuple[str | OwnModel, ...]:
    """The model that the options name, and those of all other objects. Raises UserError if it does not fit."""
    model = options.model
    if model is None:
        return applicable_models(history)
    if isinstance(model, str):
        require_model(model)
    elif isinstance(model, type):
        require_methods(history, ClassModel(model), options.ignored)
    require_operations(history, model)
    return (model, *other_models(history, model, options.ignored)) if isinstance(model, str) else (model,)


def analyse_logs(history: History, settings: Settings, others: OtherFiles | None) -> tuple[Analysis, History]:
    """The analysis for Kafka's anomalies, and the history as the check of linearizability must see it."""
    with_ids = identify_by_field(with_own_listeners(without_own_events(history, settings), settings), settings)
    analysis = analyse(separate_restarts(with_ids), settings, others)
    # A file that only fetches sees the commits of the other files, also those that these have not recorded.
    sees_other_commits = others is not None and (others.commit or not np.any(history.kind == Kind.COMMIT))
    has_all_commits = not settings.partial and not sees_other_commits and COMMITS not in settings.missing
    reset_events = analysis.compute_once(resets) if np.any(history.kind == Kind.FETCH) else ()
    return analysis, without_the_past(
        analysis.history, analysis.is_foreign_key, reset_events, has_all_commits=has_all_commits
    )


def silent_models(history: History, models: Sequence[str | OwnModel], result: CheckResult) -> Iterator[tuple[str, str]]:
    """Yield the name of each model for which the history has no evidence, with the reason."""
    for model, checked in zip(models, result.linearizabilities, strict=False):
        if checked.verdict != "holds":
            continue
        if isinstance(model, str) and (reason := missing_evidence(history, model, models)):
            yield model, reason
        elif not checked.has_evidence:
            yield checked.model, f"No result of a call of the model {checked.model} depends on what calls have stored"


def unchecked_operations(result: CheckResult, ignored: Sequence[str]) -> Iterator[NotExamined]:
    """The operations that no model covers, and the models of which no operation shows anything."""
    if result.uncovered.counts:
        yield NotExamined(*result.uncovered.explanation())
    for name, count in result.uncovered_functions.items():
        if name not in result.uncovered.counts:
            rule = "--ignore names it" if name in ignored else "such operations don't change what the others return"
            yield NotExamined(f"{name} ({count:,})", "no selected model covers this function", rule)
    for model, why in result.silent_models.items():
        yield NotExamined(SILENT_MODEL + model, f"{why}. So the history says nothing about that model.")
    if count := result.linearizability.sends_without_offset:
        subject = f"the real-time order of {quantity(count, 'acknowledged send')}"
        yield NotExamined(
            subject, "no operation reveals the offset", "a send without an offset has no place in the log"
        )


def unrecorded_choices(history: History, models: Sequence[str | OwnModel]) -> Iterator[NotExamined]:
    instances = [model for model in models if isinstance(model, Instance)]
    for instance in instances:
        for action, parameter in hidden_choices(instance, history):
            rule = "it is a hidden choice of the spec, and each value was tried"
            yield NotExamined(f"the parameter {parameter} of {action}", "no event has it", rule)


def check_models(
    history: History, models: Sequence[str | OwnModel], options: CheckOptions, *, is_cut: bool
) -> CheckResult:
    """A result with linearizability and the consistency level alone. `is_cut`: the history is a prefix of another."""
    results = [check_model(history, model, options.steps_max) for model in models]
    if is_cut:
        results = [allow_any_initial_value(history, result, options.steps_max) for result in results]
    initial_values = {result.model: find_initial_value(history, result, options.steps_max) for result in results}
    weaker = {result.model: weaker_model(history, result, options.steps_max) for result in results}
    return CheckResult(
        model=name_of_first(models),
        operations=0,
        settings=options.settings,
        rule=options.rule,
        anomalies={},
        allowed={},
        linearizability=results[0] if results else Linearizability("unknown", NO_MODEL, operations=0, partitions=()),
        level=options.level,
        violations=find_violations(history, options.level) if options.level is not None else (),
        others=tuple(results[1:]),
        suggested_initial_values={name: start for name, start in initial_values.items() if start is not None},
        weaker_models={name: other for name, other in weaker.items() if other is not None and not is_cut},
        cores={
            result.model: find_cores(history, result, options.cores_max)
            for result in results
            if result.verdict == "violated"
        },
        only_ends_are_stale=any(has_only_stale_ends(history, result) for result in results),
        shortened_logs=max((count_shortened_logs(history, result) for result in results), default=0),
    )


def check_model(history: History, model: str | OwnModel, steps_max: int) -> Linearizability:
    """The linearizability of a model. It is unknown if the history lacks the values that the model compares."""
    result = check_linearizability(history, model, steps_max=steps_max)
    if reason := missing_values(history, model, is_violated=result.verdict == "violated"):
        whole = PartitionResult(None, result.operations, "none", "unknown", reason=reason)
        return Linearizability("unknown", result.model, result.operations, (whole,))
    return result


def require_fitting_options(options: CheckOptions, model: str, analysis: Analysis | None) -> None:
    """Raise UserError if an option is about logs and there are none, or if a level needs missing messages."""
    settings = options.settings
    level = options.level
    if level is not None and model != LOG:
        raise UserError(f"--level {level} applies to logs only, and the model of this history is {model}")
    needs_every_message = level is not None
    if needs_every_message and analysis is not None and may_lack_messages(settings, analysis):
        raise UserError(f"--level {level} needs every message, but this history is partial, or messages were removed")
    is_for_logs = settings.partial or settings.compacted or settings.retention or settings.id or settings.pipelines
    if is_for_logs and analysis is None and model != NO_MODEL:
        options_of_logs = "--partial, --compacted, --retention, --id and --pipeline"
        raise UserError(f"{options_of_logs} apply to logs only, and the model of this history is {model}")


def may_lack_messages(settings: Settings, analysis: Analysis) -> bool:
    return settings.partial or bool(analysis.is_removed.any())


def apply_isolation(history: History, isolation: Isolation) -> History:
    """The history as a consistency check must see it, given the isolation level of its consumers.

    With read_uncommitted, consumers see the records of failed transactions, so these transactions may have happened.
    With read_committed, a consumer gets the last stable offset as the end of a log. Open transactions hold it back,
    so it does not say where the log ends. Such ends are ignored, unless the event says that it was asked for with
    read_uncommitted.
    """
    transactions = history.function == history.functions.find("txn")
    if isolation == "read_uncommitted":
        failed = transactions & (history.type == EventType.FAIL)
        return replace(history, type=np.where(failed, np.int8(EventType.INFO), history.type))
    if not transactions.any():
        return history
    uncommitted_reads = [
        event for event, fields in history.fields.items() if fields.get("isolation") == "read_uncommitted"
    ]
    held_back = (history.kind == Kind.END) & ~np.isin(history.event, uncommitted_reads)
    return replace(history, kind=np.where(held_back, np.int8(Kind.OBSERVE), history.kind))


def with_nil_as_zero(history: History) -> History:
    """The history of counters in which a read that has returned nil has returned 0."""
    is_nil = (history.kind == Kind.READ) & (history.value == NIL) & (history.type[history.event] == EventType.OK)
    return replace(history, value=np.where(is_nil, 0, history.value))
