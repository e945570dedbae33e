"""The part `scenarios` of `verify --kafka`: the scenario of each clause of the core, unchanged, on whole servers.

The scenarios are the tests in `tests/guarantees`, so the part needs a checkout of logproof. A seed chooses a clause,
and runs its scenario with each of its kinds of group.
"""

import sys
from collections import defaultdict
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import Any, Final, NamedTuple

from logproof.checkers.environment.choices import Choices
from logproof.checkers.results.violation import Property, count_examined
from logproof.checkers.search.subject import Outcome
from logproof.checkers.simulator.kafka_rules import IS_CORRECTED
from logproof.checkers.simulator.scripted.failures import RunDoesNotHold
from logproof.checkers.simulator.scripted.not_on_kafka import NotOnKafka
from logproof.checkers.simulator.scripted.surroundings import ON_RESULT, OTHER_SYSTEM, setting
from logproof.specs.catalogue.guarantees import CORE_GUARANTEES, GUARANTEES
from logproof.systems.apache_kafka.classes.build import KafkaBuild
from logproof.systems.apache_kafka.classes.jvm import DriverError
from logproof.systems.apache_kafka.classes.outcomes import Run, combine
from logproof.systems.apache_kafka.scenarios.known_outcomes import failed_statement, find_known_outcome
from logproof.systems.apache_kafka.scenarios.stage import Stage
from logproof.systems.apache_kafka.scenarios.story import tell_run
from logproof.systems.event_loop.world import NoVerdict

CHECKOUT: Final = Path(__file__).resolve().parents[3]
WITH_SCENARIOS: Final = tuple(name for name in GUARANTEES if name in CORE_GUARANTEES and not name.startswith("ASSIGN"))
CLAUSES: Final = tuple(clause.id for name in WITH_SCENARIOS for clause in GUARANTEES[name].clauses)
FAILURES: Final = AssertionError, TimeoutError, ValueError, LookupError, AttributeError
"""The last two are how a statement fails that expects a record or a response, and finds none."""


class Variant(NamedTuple):
    """One way to run a scenario."""

    test: Callable[[], None]
    kind: str = ""
    """The kind of its group, such as "static-eager", if it has one."""
    assigns_at_once: bool = True


class Result(NamedTuple):
    """What has come of a variant."""

    word: str
    """One of "passes", "fails", "differs" and "skipped"."""
    reason: str
    outcome: Outcome = Outcome()


def variants_of(scenario: Any) -> Iterator[Variant]:
    """A group of KIP-848 also runs with Kafka's interval of assignments, which the reference does not have."""
    if not scenario.kinds:
        yield Variant(scenario.test)
    for kind in scenario.kinds:
        test = partial(scenario.test, kind)
        yield Variant(test, str(kind))
        if not kind.is_classic:
            yield Variant(test, f"{kind}-with-interval", assigns_at_once=False)


def load_scenarios() -> dict[str, Any]:
    """The `ClauseScenario` of each clause. Raises DriverError."""
    advice = "the scenarios need a checkout of logproof, installed with `pip install -e '.[test]'`"
    if not (CHECKOUT / "tests" / "guarantees" / "test_scenarios.py").is_file():
        raise DriverError(advice)
    if not __debug__:
        raise DriverError("the scenarios are assertions, so Python must run without -O")
    sys.path.insert(0, str(CHECKOUT))
    try:
        scenarios = import_module("tests.guarantees.test_scenarios").SCENARIOS
    except ImportError as error:
        raise DriverError(f"{advice}: {error}") from error
    finally:
        sys.path.remove(str(CHECKOUT))
    return {scenario.clause: scenario for scenario in scenarios}


def run_scenario(stage: Stage, scenario: Any) -> Outcome:
    """The counts of the outcome are the clause's lines of the report: "CLAUSE RESULT for KIND, KIND: REASON"."""
    sentence = scenario.test.__name__.removeprefix("test_").replace("_", " ")
    rule = Property(scenario.clause, "scenario_passes", sentence, "clients")
    outcomes = list[Outcome]()
    kinds_by_result = defaultdict[tuple[str, str], list[str]](list)
    for variant in variants_of(scenario):
        word, reason, outcome = run_variant(stage, rule, variant)
        outcomes.append(outcome)
        kinds_by_result[word, reason].append(variant.kind)
    lines = (describe_result(rule.clause, *result, ", ".join(kinds)) for result, kinds in kinds_by_result.items())
    return replace(combine(outcomes), counts=dict.fromkeys(lines, 1))


def describe_result(clause: str, word: str, reason: str, kinds: str) -> str:
    head = f"{clause} {word} for {kinds}" if kinds else f"{clause} {word}"
    return f"{head}: {reason}" if reason else head


def run_variant(stage: Stage, rule: Property, variant: Variant) -> Result:
    start = partial(stage.start, assigns_at_once=variant.assigns_at_once)
    remarks = list[str]()
    without_rules = setting(IS_CORRECTED, value=True)  # Kafka has its own, and can't take those of the reference
    try:
        with setting(OTHER_SYSTEM, start), setting(ON_RESULT, remarks.append), without_rules, count_examined():
            variant.test()
    except NotOnKafka as skip:
        return Result("skipped", skip.reason)
    except NoVerdict as reason:
        lack = describe_result(rule.clause, "has no verdict", str(reason), variant.kind)
        raise DriverError(f"the scenario of {lack}") from reason
    except FAILURES as error:
        events = [] if stage.cluster is None else tell_run(stage.cluster.kafka_run)
        return result_of_failure(rule, variant.kind, error, events)
    return Result("passes", ": ".join(remarks), Outcome(examined={rule: 1}))


def result_of_failure(rule: Property, kind: str, error: Exception, events: list[str]) -> Result:
    known = find_known_outcome(rule.clause, error, events)
    if known is not None and known.finding is None:
        return Result("differs", str(known))
    is_of_judge = isinstance(error, RunDoesNotHold)
    found = "the judge finds a violation" if is_of_judge else f"{type(error).__name__} at `{failed_statement(error)}`"
    story = "\n".join((str(error), *getattr(error, "__notes__", ()))).strip().splitlines()
    outcome = Outcome(
        rule.violated(f"{found}, in a group of the kind {kind}" if kind else found),
        examined={rule: 1},
        reached=frozenset([known.finding] if known and known.finding else ()),
        story=story.copy,
    )
    return Result("fails", str(known or found), outcome)


@contextmanager
def start_scenarios(build: KafkaBuild) -> Iterator[Run]:
    def run(choices: Choices) -> Outcome:
        clause = CLAUSES[choices.seed() % len(CLAUSES)]
        return run_scenario(stage, scenarios[clause])

    scenarios = load_scenarios()
    with closing(Stage(build)) as stage:
        yield run
