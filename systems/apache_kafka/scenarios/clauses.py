"""The part `scenarios` of `verify --kafka`: the scenario of each clause of the core, unchanged, on whole servers.

The scenarios are the tests in `tests/guarantees`, so the part needs a checkout of logproof.
"""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from importlib import import_module
from pathlib import Path
from typing import Final

from logproof.checkers.environment.choices import Choices
from logproof.checkers.environment.event_loop.world import NoVerdict
from logproof.checkers.results.violation import Property, count_examined
from logproof.checkers.search.subject import Outcome
from logproof.checkers.simulator.scripted.failures import RunDoesNotHold
from logproof.checkers.simulator.scripted.surroundings import ON_RESULT, OTHER_SYSTEM, setting
from logproof.specs.catalogue.guarantees import CORE_GUARANTEES, GUARANTEES
from logproof.systems.apache_kafka.classes.build import KafkaBuild
from logproof.systems.apache_kafka.classes.jvm import DriverError
from logproof.systems.apache_kafka.classes.outcomes import Run
from logproof.systems.apache_kafka.scenarios.known_outcomes import failed_statement, find_known_outcome
from logproof.systems.apache_kafka.scenarios.limits import NotOnKafka
from logproof.systems.apache_kafka.scenarios.stage import Stage
from logproof.systems.apache_kafka.scenarios.story import tell_run

CHECKOUT: Final = Path(__file__).resolve().parents[3]
WITH_SCENARIOS: Final = tuple(name for name in GUARANTEES if name in CORE_GUARANTEES and not name.startswith("ASSIGN"))
CLAUSES: Final = tuple(clause.id for name in WITH_SCENARIOS for clause in GUARANTEES[name].clauses)
FAILURES: Final = AssertionError, TimeoutError, ValueError, LookupError, AttributeError
"""The last two are how a statement fails that expects a record or a response, and finds none."""


def load_scenarios() -> dict[str, Callable[[], None]]:
    """The test function of each clause. Raises DriverError."""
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
    return {scenario.clause: scenario.test for scenario in scenarios}


def run_scenario(stage: Stage, clause: str, test: Callable[[], None]) -> Outcome:
    """The only count of the outcome is the clause's line of the report: "CLAUSE RESULT: REASON"."""
    rule = Property(clause, "scenario_passes", test.__name__.removeprefix("test_").replace("_", " "), "clients")
    remarks = list[str]()
    try:
        with setting(OTHER_SYSTEM, stage.start), setting(ON_RESULT, remarks.append), count_examined():
            test()
    except NotOnKafka as skip:
        return Outcome(counts={f"{clause} skipped: {skip.reason}": 1})
    except NoVerdict as reason:
        raise DriverError(f"the scenario of {clause} has no verdict: {reason}") from reason
    except FAILURES as error:
        return outcome_of_failure(rule, error, [] if stage.cluster is None else tell_run(stage.cluster.kafka_run))
    return Outcome(examined={rule: 1}, counts={": ".join((f"{clause} passes", *remarks)): 1})


def outcome_of_failure(rule: Property, error: Exception, events: list[str]) -> Outcome:
    known = find_known_outcome(rule.clause, error, events)
    if known is not None and known.finding is None:
        return Outcome(counts={f"{rule.clause} differs: {known}": 1})
    is_of_judge = isinstance(error, RunDoesNotHold)
    found = "the judge finds a violation" if is_of_judge else f"{type(error).__name__} at `{failed_statement(error)}`"
    story = "\n".join((str(error), *getattr(error, "__notes__", ()))).strip().splitlines()
    return Outcome(
        rule.violated(found),
        examined={rule: 1},
        reached=frozenset([known.finding] if known and known.finding else ()),
        story=story.copy,
        counts={f"{rule.clause} fails: {known or found}": 1},
    )


@contextmanager
def start_scenarios(build: KafkaBuild) -> Iterator[Run]:
    def run(choices: Choices) -> Outcome:
        clause = CLAUSES[choices.seed() % len(CLAUSES)]
        return run_scenario(stage, clause, tests[clause])

    tests = load_scenarios()
    with closing(Stage(build)) as stage:
        yield run
