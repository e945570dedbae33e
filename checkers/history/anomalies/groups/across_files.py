"""The rules about groups whose members have a file each: histories, or the output of Kafka's verifiable consumer."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from logproof.checkers.history.anomalies.analysis import Analysis, analyse
from logproof.checkers.history.anomalies.groups.findings import GROUP_RULES, GroupFindings
from logproof.checkers.history.anomalies.groups.model import Case, model_of
from logproof.checkers.history.anomalies.groups.overlaps import overlapping_owners_across_files
from logproof.checkers.history.anomalies.groups.owners import two_owners_across_files
from logproof.checkers.history.events.history import History
from logproof.checkers.history.logs.settings import Settings

RULES_OF_TOOLS = ("unassigned_poll", "unassigned_commit", "needless_repeat")
"""The rules for which the file of one verifiable consumer has all that they need."""


def analyse_member(history: History, settings: Settings) -> Analysis:
    """The analysis of a verifiable consumer. It is always partial, since other members share its partitions."""
    return analyse(history, replace(settings, partial=True))


def check_across_files(histories: Sequence[Analysis], members: Sequence[Analysis]) -> GroupFindings:
    """What is wrong between any two files, and within those of the verifiable consumers."""
    analyses = [*histories, *members]
    findings = GroupFindings()
    in_one_generation = map(Case, two_owners_across_files(analyses))
    findings.add("two_owners", [*in_one_generation, *overlapping_owners_across_files([*map(model_of, analyses)])])
    for name in RULES_OF_TOOLS:
        results = [
            result._replace(evidence={"file": member.history.source, **result.evidence})
            if isinstance(result, Case)
            else result
            for member in members
            for result in GROUP_RULES[name](model_of(member))
        ]
        findings.add(name, results)
    return findings
