"""Plant each bug, and see whether a default test fails: `python -m tests.planted_bugs [WORD ...]`.

All tests run once without a bug, which must pass and shows the functions that each one calls. Then each bug gets a
forked process, which runs the tests that call its function until one fails: first the one that caught it last time, and
then the quick ones. That test must pass in another forked process without the bug. Words select the bugs that have one
of them in their names or files.

Tests that repeat recorded events or compare with recorded output are left out, since harmless changes fail them, too.
"""

import gc
import json
import os
import signal
import sys
from collections import Counter, defaultdict
from pathlib import Path

import pytest
from _pytest.runner import runtestprotocol

from tests.planted_bugs.bugs import REACHED, all_bugs, plant, restore, watch

TESTS = Path(__file__).parents[1]
DIRECTORIES = ("model", "checkers/runs", "checkers/refinement", "guarantees")
LEFT_OUT = ("model/theory", "checkers/runs/test_known_runs.py", "guarantees/test_catalogue.py")
SECONDS_MAX = 30
"""A test that takes so much more CPU time than without the bug hangs."""
CATCHERS = "planted_bugs/catchers"


def cpu_seconds():
    return os.times().user + os.times().system


def failure_of(item, following):
    """Why a test fails, in a line; empty if it passes."""
    failed = [report for report in runtestprotocol(item, log=False, nextitem=following) if report.failed]
    crash = failed and getattr(failed[0].longrepr, "reprcrash", None)
    return (crash.message if crash else str(failed[0].longrepr)).strip().partition("\n")[0] or "fails" if failed else ""


def is_control(item):
    """Whether a test is a check that a known bug is found, which often is one in a recorded run."""
    check = getattr(item, "callspec", None) and item.callspec.params.get("check")
    return any(bug in check.name for it in getattr(check, "evidence", ()) for bug in it.catches)


class Planter:
    """A plugin of pytest, which runs the collected tests in its own way."""

    def __init__(self, bugs):
        self.bugs, self.seconds, self.callers, self.verdicts = bugs, {}, defaultdict(list), {}

    def pytest_sessionstart(self):
        """No example that fails with one bug is shrunk, or stored for the next bug."""
        from hypothesis import Phase, settings  # noqa: PLC0415 - pytest must import it first

        settings.register_profile("planted bugs", database=None, phases=[Phase.explicit, Phase.generate], deadline=None)
        settings.load_profile("planted bugs")

    def pytest_runtestloop(self, session):
        if session.testsfailed:
            raise session.Interrupted("the tests can't be collected")
        self.run_without_bugs([item for item in session.items if not is_control(item)])
        catchers = session.config.cache.get(CATCHERS, {})
        for bug in self.bugs:
            last = catchers.get(bug.name)
            items = sorted(self.callers[bug.name], key=lambda item: (item.nodeid != last, self.seconds[item]))
            self.verdicts[bug], test, why = self.try_bug(bug, items)
            if test and self.try_bug(None, [item for item in items if item.nodeid == test])[1]:
                pytest.exit(f"{test} fails without a bug when it runs again", returncode=2)
            print(
                f"{self.verdicts[bug]:<9}{bug.file}: {bug.name}\n{'':9}{test or bug.why_harmless} {why[:120]}".rstrip(),
                flush=True,
            )
            catchers[bug.name] = test
            session.config.cache.set(CATCHERS, catchers)
        return True

    def run_without_bugs(self, items):
        before = watch(self.bugs)
        for item, following in zip(items, (*items[1:], None), strict=True):
            REACHED.clear()
            start = cpu_seconds()
            if why := failure_of(item, following):
                pytest.exit(f"{item.nodeid} fails without a bug: {why}", returncode=2)
            self.seconds[item] = cpu_seconds() - start
            for name in REACHED:
                self.callers[name].append(item)
        restore(before)
        print(f"{len(items)} tests pass without a bug, in {sum(self.seconds.values()):.0f} s of CPU time", flush=True)

    def try_bug(self, bug, items):
        """The verdict, the test that has failed or hangs, and why."""
        reader, writer = os.pipe()
        if not (child := os.fork()):
            try:
                self.run_with_bug(bug, items, os.fdopen(writer, "w", buffering=1))
            finally:
                os._exit(0)
        os.close(writer)
        with os.fdopen(reader) as pipe:
            told = pipe.readlines()
        if os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) == -signal.SIGPROF:
            return "hangs", json.loads(told[-1])[1], ""
        verdict, test, why = json.loads(told[-1]) if told else ("running", "", "")
        if verdict == "running":
            pytest.exit(f"a process has ended without a verdict, in the test {test!r}", returncode=2)
        return verdict, test, why

    def run_with_bug(self, bug, items, pipe):
        if bug is not None:
            plant(bug)
        gc.freeze()
        for item in items:
            print(json.dumps(("running", item.nodeid, "")), file=pipe)
            signal.setitimer(signal.ITIMER_PROF, self.seconds[item] + SECONDS_MAX)
            if why := failure_of(item, None):
                print(json.dumps(("caught", item.nodeid, why)), file=pipe)
                return
        print(json.dumps(("survives", "", "")), file=pipe)


def main(words):
    """Returns 1 if a bug survives that is not known to be harmless."""
    planter = Planter(
        [bug for bug in all_bugs() if not words or any(word in f"{bug.file} {bug.name}" for word in words)]
    )
    if not planter.bugs:
        print(f"no bug of bugs.toml has one of these in its name or file: {', '.join(words)}", file=sys.stderr)
        return 2
    paths = [*(str(TESTS / name) for name in DIRECTORIES), *(f"--ignore={TESTS / name}" for name in LEFT_OUT)]
    if pytest.main(["-n0", "-qq", "--tb=line", *paths], plugins=[planter]) != pytest.ExitCode.OK:
        return 2
    counts = Counter(planter.verdicts.values())
    print(f"{len(planter.bugs)} bugs: {counts['caught']} caught, {counts['hangs']} hang, {counts['survives']} survive")
    return int(any(verdict == "survives" and not bug.why_harmless for bug, verdict in planter.verdicts.items()))


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
