"""At the end of a test, the pytest plugin judges all that the test and its fixtures have begun.

What belongs to one test is judged after its body, and again after its teardown if there is more to judge. What a
fixture of a wider scope has begun is inspected after each test, and judged whole when the fixture ends.

pytest has reported a test as passed before its teardown. If logproof finds something then, the test counts as failed
all the same.
"""

from collections.abc import Generator
from functools import partial
from inspect import isasyncgenfunction, isgeneratorfunction, unwrap
from traceback import walk_tb
from typing import Any, Final

import pytest

from logproof.checkers.host.begun import End, Judges, collecting, conclude

FAILED: Final = pytest.StashKey[bool]()
"""Whether a test or its setup has failed."""
IN_BODY: Final = pytest.StashKey[bool]()
"""Whether the function of a test is running. A report that is made meanwhile is that of a subtest."""
FAILS_LATE: Final = "logproof_fails_late"
"""The attribute that marks the report of such a teardown. xdist hands it on."""


class EndOfTest:
    """The hooks that collect the judges, and call them."""

    def __init__(self) -> None:
        self._item: pytest.Item | None = None
        self._has_passed = False
        self._has_teardown = False
        """Whether code of the project may run after the body of the test."""
        self._of_test: Judges = {}
        self._of_fixtures: dict[pytest.FixtureDef[object], Judges] = {}
        self._of_ended_fixtures: list[Judges] = []

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        self._item = item
        try:
            with collecting(self._of_test):
                return (yield)
        finally:
            self._item = None

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_setup(self, item: pytest.Item) -> Generator[None]:
        self._has_passed = False
        self._has_teardown = isinstance(item, pytest.Function) and "request" in item._fixtureinfo.argnames
        return (yield)

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(
        self, fixturedef: pytest.FixtureDef[object], request: pytest.FixtureRequest
    ) -> Generator[None, object, object]:
        module = getattr(fixturedef.func, "__module__", None) or ""
        if fixturedef.scope == "function" and not module.startswith(("logproof.", "_pytest.")):
            self._has_teardown |= may_have_teardown(fixturedef)
        with collecting(self._of_fixtures.setdefault(fixturedef, {})) as judges:
            value = yield
        if module.startswith("logproof."):  # this runs before the fixture's own teardown, which ends its recording
            request.addfinalizer(partial(self._conclude_fixture, fixturedef, judges))
        return value

    def pytest_fixture_post_finalizer(self, fixturedef: pytest.FixtureDef[object]) -> None:
        judges = self._of_fixtures.pop(fixturedef, None)
        if judges and (self._has_passed or fixturedef.scope != "function"):
            self._of_ended_fixtures.append(judges)
        elif judges:
            judges.clear()

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtest_call(self, item: pytest.Item) -> Generator[None]:
        __tracebackhide__ = True
        item.stash[IN_BODY] = True
        try:
            yield
        finally:
            del item.stash[IN_BODY]
        own_end = End.OF_THE_BODY if self._has_teardown else End.OF_ALL
        for fixture, judges in list(self._of_fixtures.items()):
            conclude(judges, own_end if fixture.scope == "function" else End.OF_ONE_USER)
        conclude(self._of_test, own_end)

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtest_teardown(self) -> Generator[None]:
        __tracebackhide__ = True
        try:
            yield
            for judges in (*self._of_ended_fixtures, self._of_test if self._has_passed else {}):
                conclude(judges, End.OF_ALL)
        finally:
            self._of_ended_fixtures.clear()
            self._of_test.clear()

    def _conclude_fixture(self, fixturedef: pytest.FixtureDef[object], judges: Judges) -> None:
        __tracebackhide__ = True
        if self._item is not None and (self._has_passed or fixturedef.scope != "function"):
            try:
                conclude(judges, End.OF_ALL)
            except AssertionError:
                self._item.stash[FAILED] = True
                raise

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_runtest_makereport(
        self, item: pytest.Item, call: pytest.CallInfo[None]
    ) -> Generator[None, pytest.TestReport, pytest.TestReport]:
        report = yield
        if report.failed:
            item.stash[FAILED] = True
        if IN_BODY in item.stash:  # whatever has become of a subtest, the test goes on
            return report
        if call.when == "teardown":
            if report.failed and self._has_passed and call.excinfo is not None and is_verdict(call.excinfo.value):
                setattr(report, FAILS_LATE, True)
        elif call.excinfo is not None:
            for judges in (*self._of_fixtures.values(), self._of_test):
                conclude(judges, End.WITHOUT_PASS)
        elif call.when == "call":
            self._has_passed = True
        return report

    @pytest.hookimpl(tryfirst=True)
    def pytest_report_teststatus(self, report: pytest.TestReport) -> tuple[str, str, str] | None:
        return ("failed", "F", "FAILED") if hasattr(report, FAILS_LATE) else None

    @pytest.hookimpl(wrapper=True, tryfirst=True)
    def pytest_terminal_summary(self, terminalreporter: Any) -> Generator[None]:
        stats = terminalreporter.stats
        if failed := {report.nodeid for report in stats.get("failed", ()) if hasattr(report, FAILS_LATE)}:
            stats["passed"] = [report for report in stats.get("passed", ()) if report.nodeid not in failed]
        return (yield)


def may_have_teardown(fixture: pytest.FixtureDef[object]) -> bool:
    function = unwrap(fixture.func)
    return isgeneratorfunction(function) or isasyncgenfunction(function) or "request" in fixture.argnames


def is_verdict(error: BaseException) -> bool:
    """Whether an error is a judge's, or that of one of logproof's assertions."""
    if isinstance(error, BaseExceptionGroup):
        return all(map(is_verdict, error.exceptions))
    modules = [frame.f_globals.get("__name__", "") for frame, _ in walk_tb(error.__traceback__)]
    return isinstance(error, AssertionError) and any(module.startswith("logproof.") for module in modules[-1:])
