"""With `pytest --kafka VERSION`, only the scenarios of this folder run, and their known failures are expected."""

import pytest

from logproof.systems.apache_kafka.scenarios.known_outcomes import find_known_outcome
from logproof.testing.plugin_names import option_of


def has_kafka(config):
    return option_of(config, "kafka") is not None


def scenario_of(item):
    return getattr(getattr(item, "function", None), "scenario", None)


@pytest.hookimpl(trylast=True)
def pytest_collection_modifyitems(config, items):
    if has_kafka(config):
        others = {item for item in items if item.nodeid.startswith("tests/guarantees/") and not scenario_of(item)}
        config.hook.pytest_deselected(items=list(others))
        items[:] = [item for item in items if item not in others]


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item):
    __tracebackhide__ = True
    try:
        return (yield)
    except (AssertionError, TimeoutError) as error:
        if has_kafka(item.config) and scenario_of(item):
            known = find_known_outcome(scenario_of(item).clause, error)
            if known is not None:
                pytest.xfail(str(known))
        raise
