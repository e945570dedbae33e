"""The guarantees of any broker: `pytest tests/guarantees --start COMMAND`, or `--bootstrap HOST:PORT`.

The scripts of all selected tests run together, before the first one. Without these options, the tests are deselected.
"""

from argparse import ArgumentParser

import pytest

from logproof.checkers.results.clauses import IN_PART, judge_clauses
from logproof.checkers.results.verdict import UserError
from logproof.cli import verify
from logproof.systems.blackbox.command import check_broker
from logproof.systems.blackbox.expected import PROTOCOL, RANDOM
from logproof.systems.blackbox.suite import VISIBLE
from tests.guarantees.plugin import BROKER_OPTIONS, is_long
from tests.guarantees.summary import BROKEN, OF_A_BROKER

OF_GUARANTEES = [pytest.param(name, marks=pytest.mark.guarantees(name)) for name in VISIBLE]


@pytest.fixture(scope="module")
def results(request):
    verify.add(parser := ArgumentParser())
    arguments, config = parser.parse_args(["--deep"] * is_long(request.config)), request.config
    vars(arguments).update({name: config.getoption(name) for name in BROKER_OPTIONS})
    arguments.strict, arguments.seed = config.option.strict_protocol, int(config.option.hypothesis_seed or 0)
    names = {item.callspec.params["name"] for item in request.session.items}
    try:
        checked = check_broker(arguments, VISIBLE if names & {RANDOM, PROTOCOL} else names)
    except UserError as error:
        pytest.exit(str(error), pytest.ExitCode.INTERRUPTED)
    return {verdict.guarantee: result for verdict, result in zip(checked.verdicts, checked.results, strict=True)}


@pytest.mark.parametrize("name", [*OF_GUARANTEES, RANDOM, PROTOCOL])
def test_broker(name, results, request):
    result = results[name]
    if result.outcome.problem:
        request.node.user_properties.append((BROKEN, result.outcome.breaks))
        pytest.fail(f"{result.outcome.problem}\nto reproduce: {result.check.command}", pytrace=False)
    if result.outcome.verdict != "holds":
        (pytest.xfail if result.outcome.figures["is_expected"] else pytest.skip)(result.outcome.summary)
    if name in VISIBLE:
        unexamined = judge_clauses(name, {evidence.clause for evidence in result.evidence}).unexamined
        request.node.user_properties.append((OF_A_BROKER, {name: IN_PART if unexamined else "holds"}))
