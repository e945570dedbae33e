"""The hooks of the marker `interleave`.

Every run of pytest loads this module, so it imports no engine until a test needs one.
"""

from collections.abc import Callable, Generator
from functools import partial
from inspect import iscoroutinefunction, signature
from itertools import chain
from types import MethodType
from typing import Any

import pytest

from logproof.testing import plugin_names
from logproof.testing.pytest_plugin import UNWRAPPED, kept_file
lazy from logproof.systems.interleave.drawn import relax_settings, run_examples
lazy from logproof.systems.interleave.fixtures import Deferred
lazy from logproof.systems.interleave.search import interleave

__dir__ = plugin_names.without_lazy_names(globals())


def pytest_configure(config: pytest.Config) -> None:
    config.pluginmanager.register(InterleaveHooks())


class InterleaveHooks:
    """Takes a marked test and its fixtures away from pytest, pytest-asyncio and anyio."""

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> None:
        """Keep the original functions, before other plugins wrap them to run on an event loop of theirs."""
        if isinstance(item, pytest.Function) and plugin_names.is_interleaved(item):
            definitions = chain.from_iterable(item._fixtureinfo.name2fixturedefs.values())
            functions: dict[object, Callable[..., Any]] = {item: item.obj}
            functions.update((fixture, fixture.func) for fixture in definitions if fixture.scope == "function")
            item.stash[UNWRAPPED] = functions
            if hasattr(item.obj, "hypothesis"):
                relax_settings(item.obj)

    @pytest.hookimpl(tryfirst=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef[object], request: Any) -> object:
        function = request.node.stash.get(UNWRAPPED, {}).get(fixturedef)
        if function is None:
            return None
        if isinstance(function, MethodType) and isinstance(request.instance, type(function.__self__)):
            # A fixture of a class is bound to the instance of this test, as pytest would do.
            function = MethodType(function.__func__, request.instance)
        names = [name for name in fixturedef.argnames if name in signature(function).parameters]
        deferred = Deferred(fixturedef.argname, function, {name: request.getfixturevalue(name) for name in names})
        if not deferred.is_per_run:
            return None
        fixturedef.cached_result = deferred, fixturedef.cache_key(request), None  # the last is for an exception
        return deferred

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_pyfunc_call(self, pyfuncitem: pytest.Function) -> Generator[None, object, object]:
        """Replace the test with a plain function that runs all seeds. No async plugin takes over such a function."""
        __tracebackhide__ = True
        if UNWRAPPED not in pyfuncitem.stash:
            return (yield)

        def run_all_seeds(**_fixtures: object) -> None:
            __tracebackhide__ = True
            test = pyfuncitem.stash[UNWRAPPED][pyfuncitem]
            run_seeds = partial(interleave, pyfuncitem, kept_file=partial(kept_file, pyfuncitem._request))
            if hasattr(test, "hypothesis") and iscoroutinefunction(test.hypothesis.inner_test):
                run_examples(pyfuncitem, test, run_seeds)
            else:
                run_seeds(test)

        with pytest.MonkeyPatch.context() as patch:
            patch.setattr(pyfuncitem, "obj", run_all_seeds)
            return (yield)
