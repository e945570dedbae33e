"""What the tests tell the end of the session about guarantees, and the summary that follows from it.

They tell it in their `user_properties`, which also arrive from other processes.
"""

import textwrap
from collections import defaultdict
from functools import cache

import msgspec

from logproof.checkers.results.clauses import IN_PART
from logproof.checkers.results.quantity import quantity
from logproof.checkers.verify.check import CheckOutcome
from logproof.checkers.verify.results.coverage import coverage_without, status_of
from logproof.checkers.verify.results.runner import Result
from logproof.reports.evidence.known_breaks import describe_findings, describe_subject
from logproof.reports.evidence.table import clause_lines, describe_assumption
from logproof.specs.catalogue.findings import findings_that_break
from logproof.specs.catalogue.guarantees import AREAS, AREAS_IN_ORDER, CORE_GUARANTEES, GUARANTEES

ABOUT = "is about these guarantees"
OUTCOME = "has this outcome"
"""That of a check that has passed, as JSON. The verdicts follow from these outcomes by the rule of `verify`."""
OF_A_BROKER = "gives a broker these verdicts"
BROKEN = "breaks this guarantee"
"""The only one that a failed test refutes, or None. The others that it is about are unknown then."""
CAUSE = "has this cause"
"""Of the failed tests with one cause, only the first is shown."""
FAILING_SEED = "fails in this run"
GOALS = "shares these goals"
CHECK = "is this check"
PARTLY = "partly examined"
OWN_GUARANTEES_MAX = 2
"""A test about more guarantees than this refutes none of them, unless its failure names one."""
NAMED_MAX = 6


def properties_of(report):
    return dict(getattr(report, "user_properties", ()))  # the report of a failed collection has none


def missing_checks(reports):
    """For each guarantee, the checks of `verify --quick` that it needs and that no test among the reports has run."""
    if not any(ABOUT in properties_of(report) for report in reports):
        return {}
    from tests.guarantees.cases import CHECKS, is_needed_by  # noqa: PLC0415 - it imports all engines

    ran = {properties_of(report).get(CHECK) for report in reports}
    missing = defaultdict(list)
    for check in (one for one in CHECKS if one.name not in ran):
        for name in check.guarantees:
            if is_needed_by(name, check):
                missing[name].append(check.name)
    return dict(missing)


@cache
def judge(outcomes):
    """The coverage of each guarantee, and the results, from pairs of a check's name and its outcome."""
    from tests.guarantees.cases import CHECKS, CORE_CHECKS  # noqa: PLC0415 - it imports all engines

    checks = {check.name: check for check in CHECKS}
    results = [Result(checks[name], msgspec.json.decode(text, type=CheckOutcome)) for name, text in outcomes]
    planned = CORE_CHECKS.union(name for name, _ in outcomes)
    not_run = (check for check in CHECKS if check.name not in planned)
    left_out = [check for check in not_run if check.effort != "quick" or check.guarantees & CORE_GUARANTEES]
    return {covered.guarantee.id: covered for covered in coverage_without(left_out, results)}, results


def evidence_in(reports):
    passed = [properties_of(report) for report in reports if report.passed]
    outcomes = tuple((properties[CHECK], properties[OUTCOME]) for properties in passed if OUTCOME in properties)
    return judge(outcomes) if outcomes else ({}, [])


def verdicts_of(reports, missing=()):
    """The verdict on each guarantee that some tests are about. It holds only if none of its checks is `missing`."""
    failed = set()
    unknown = set()
    verdicts = {}
    for report in reports:
        properties = properties_of(report)
        about = properties.get(ABOUT, ())
        if report.failed and BROKEN in properties:
            failed.add(properties[BROKEN])
            unknown.update(about)
        elif report.failed:
            (failed if len(about) <= OWN_GUARANTEES_MAX else unknown).update(about)
        elif report.passed:
            verdicts.update(properties.get(OF_A_BROKER, {}))
    coverages, results = evidence_in(reports)
    for name, covered in coverages.items():
        if covered.evidence or covered.refuted:
            verdicts[name] = PARTLY if name in missing else status_of(covered, results)
    return verdicts | dict.fromkeys(unknown, "unknown") | dict.fromkeys(failed, "FAILED")


def summary_lines(reports, missing=(), guarantees=GUARANTEES):
    """A line for each area in which the tests among the reports give some of the guarantees a verdict."""
    verdicts = verdicts_of(reports, missing)
    coverages, _ = evidence_in(reports)
    tests = defaultdict(set)
    for report in reports:
        properties = properties_of(report)
        for name in filter(None, (properties.get(BROKEN), *properties.get(ABOUT, ()))):
            tests[GUARANTEES[name].area].add(report.nodeid)
    passed_without_verdict = set()
    open_areas = []
    for area in filter(tests.__contains__, AREAS_IN_ORDER):
        names = [name for name, guarantee in GUARANTEES.items() if guarantee.area == area and name in guarantees]
        if not names:
            continue
        if all(verdicts.get(name, PARTLY) == PARTLY for name in names):
            passed_without_verdict |= tests[area]
            open_areas.append(area)
            continue
        holding = sum(verdicts.get(name) == "holds" for name in names)
        line = f"{AREAS[area]:<38}{holding:>2} of {len(names):>2} hold, {len(tests[area]):>3} tests"
        if assuming := sum(
            verdicts.get(name) == "holds" and bool(coverages[name].assumed) for name in names if coverages
        ):
            line += f"; {assuming} under assumptions"
        for verdict in "FAILED", "unknown", IN_PART, PARTLY, "not tried":
            if listed := [name for name in names if verdicts.get(name, "not tried") == verdict]:
                line += f"; {verdict}: {' '.join(listed)}"
        yield line
    if passed_without_verdict:
        count = quantity(len(passed_without_verdict), "test")
        yield f"No failure in {count}. For a verdict, run `logproof verify --quick {' '.join(open_areas)}`."


def sentence_lines(name, reports, missing):
    """One guarantee with its sentence and its verdict, and the evidence that did not run."""
    verdict = verdicts_of(reports, missing).get(name, "not tried")
    paragraphs = [f"{name} {verdict}: {GUARANTEES[name].statement}"]
    coverages, _ = evidence_in(reports)
    if coverages:
        paragraphs += clause_lines(coverages[name])
        paragraphs += (describe_assumption(count, coverages[name]) for count in coverages[name].excused)
    if checks := missing.get(name):
        more = f" and {len(checks) - NAMED_MAX} more" if len(checks) > NAMED_MAX else ""
        paragraphs.append(f"These checks of {name} did not run: {', '.join(checks[:NAMED_MAX])}{more}.")
    paragraphs.append(f"`logproof verify {name}` runs all of its checks, with the larger searches and more seeds.")
    return [line for paragraph in paragraphs for line in textwrap.wrap(paragraph, 120, subsequent_indent="  ")]


def subject_lines(selected, reports, missing):
    """What the verdicts are about, and which of the guarantees Apache Kafka is known to break."""
    verdicts = verdicts_of(reports, missing)
    names = [selected] if selected else [name for name in GUARANTEES if verdicts.get(name, PARTLY) != PARTLY]
    if not names:
        return []
    findings = describe_findings(findings_that_break(selected)) if selected else ""
    return [*textwrap.wrap(findings, 120), *textwrap.wrap(describe_subject(names), 120)]


def first_of_each_cause(failed):
    first = {}
    for report in failed:
        first.setdefault(properties_of(report).get(CAUSE, report.nodeid), report)
    return list(first.values())
