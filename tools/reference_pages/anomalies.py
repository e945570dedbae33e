"""The list of the anomalies, from their catalogue."""

from __future__ import annotations

from collections.abc import Iterator

from logproof.checkers.history.anomalies.allowed import ALLOWED
from logproof.checkers.history.anomalies.catalogue import EXPLANATIONS, SEVERITY_OF
from logproof.checkers.history.findings.failure_rule import ON_REQUEST, OTHER_FINDINGS, RANKS

from .tables import code_list, table


def when_allowed(name: str) -> str:
    return "; ".join(f"{rule.condition}: {rule.reason}" for rule in ALLOWED if name in rule.names)


def names_with(severity: str) -> list[str]:
    return [name for name in SEVERITY_OF if SEVERITY_OF[name] == severity]


def describe_other_findings(listing: str) -> Iterator[str]:
    yield (
        "`logproof check` also reports the names below. The severity of `stale_end_offset` is `staleness`. That of\n"
        "`inconsistent` is `order`, as is that of `not_linearizable` for a log. Otherwise it is `loss`."
    )
    yield listing
    on_request = code_list(name for name in OTHER_FINDINGS if name in ON_REQUEST)
    yield f"These fail the check only if `--fail-on` names them: {on_request}."


def index_of_anomalies() -> Iterator[str]:
    yield table(("severity", "anomalies"), [(severity, code_list(names_with(severity))) for severity in RANKS])
    yield from describe_other_findings(code_list(OTHER_FINDINGS) + ".")


def describe_anomalies() -> Iterator[str]:
    rows = [
        (f"`{name}`", severity, EXPLANATIONS[name], when_allowed(name))
        for severity in RANKS
        for name in names_with(severity)
    ]
    yield table(("name", "severity", "meaning, and the guarantees that it breaks", "allowed"), rows)
    others = [(f"`{name}`", meaning) for name, meaning in OTHER_FINDINGS.items()]
    yield from describe_other_findings(table(("name", "meaning"), others))
