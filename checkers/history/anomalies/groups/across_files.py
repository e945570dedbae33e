"""The rules about groups whose members have a file each: histories, or the output of Kafka's verifiable consumer."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from logproof.checkers.history.accounting.ordering import Order
from logproof.checkers.history.anomalies.analysis import Analysis, OtherFiles, analyse
from logproof.checkers.history.anomalies.groups.commits import commits_beyond_end_across_files, commits_beyond_sends
from logproof.checkers.history.anomalies.groups.findings import GROUP_RULES, GroupFindings
from logproof.checkers.history.anomalies.groups.model import Case, GroupModel, model_of
from logproof.checkers.history.anomalies.groups.overlaps import overlapping_owners_across_files
from logproof.checkers.history.anomalies.groups.owners import two_owners_across_files
from logproof.checkers.history.anomalies.groups.processing import commits_before_processing
from logproof.checkers.history.anomalies.groups.regressions import regressions_of_tool
from logproof.checkers.history.anomalies.groups.regressions_across_files import (
    regressions_across_files,
    vanished_across_files,
)
from logproof.checkers.history.anomalies.groups.unassigned import unassigned_commits_across_files
from logproof.checkers.history.anomalies.groups.unexplained_offsets import unexplained_offsets
from logproof.checkers.history.anomalies.groups.work import work_across_files
from logproof.checkers.history.events.completeness import PAUSES
from logproof.checkers.history.events.history import History
from logproof.checkers.results.scope import NotExamined

RULES_OF_TOOLS = {
    **{
        name: GROUP_RULES[name]
        for name in ("unassigned_poll", "unassigned_commit", "needless_repeat", "stalled_group", "stalled_commits")
    },
    "committed_offset_regression": regressions_of_tool,
}
"""The rules for which the file of one verifiable consumer has all that they need."""


def analyse_member(history: History, order: Order) -> Analysis:
    """The analysis of a verifiable consumer, which never pauses. It is partial, since others share its partitions."""
    settings = order.fates.settings
    file = [source.name for source in order.fates.ledger.sources].index(history.source)
    others = OtherFiles(order, file, topics=frozenset(), commit=True)
    return analyse(history, replace(settings, partial=True, complete=settings.complete | {PAUSES}), others)


def check_across_files(order: Order, histories: Sequence[Analysis], members: Sequence[Analysis]) -> GroupFindings:
    """What is wrong between any two files, and within those of the verifiable consumers."""
    analyses = [*histories, *members]
    models = [*map(model_of, analyses)]
    works = work_across_files(models)
    results: dict[str, list[Case | NotExamined]] = {
        "two_owners": [*map(Case, two_owners_across_files(analyses)), *overlapping_owners_across_files(works)],
        "unassigned_commit": [*unassigned_commits_across_files(models)],
        "committed_offset_regression": [*regressions_across_files(works), *vanished_across_files(models)],
        "commit_beyond_end": [*commits_beyond_end_across_files(models, order.fates)] or [*commits_beyond_sends(models)],
        "commit_before_processing": [*commits_before_processing(models[: len(histories)])],
    }
    for name, rule in RULES_OF_TOOLS.items():
        for model in models[len(histories) :]:
            results.setdefault(name, []).extend(with_file(model, rule(model)))
    findings = GroupFindings(order.fates.settings.missing, not_examined=[*unexplained_offsets(models)])
    for name, own in results.items():
        findings.add(name, own)
    return findings


def with_file(model: GroupModel, results: Iterable[Case | NotExamined]) -> Iterator[Case | NotExamined]:
    for result in results:
        if isinstance(result, Case):
            yield result._replace(evidence={"file": model.history.source, **result.evidence})
        else:
            yield result
