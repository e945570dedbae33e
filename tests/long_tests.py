"""A plugin for `pytest --long`: the slow, deep and real tests, the most urgent first, for as long as there is time.

Each result is recorded at once, outside of the repository: the test, the commit, the outcome and the time. No edit
voids a result. The tests that failed last run first, then those whose area has changed since they passed, then the
oldest. A first pass runs each slow case, and the most urgent case of every other test function. Only then do further
cases get time. With `-n`, the workers order and run the tests, and the first process records the results.
"""

import json
import os
import re
import subprocess
import zlib
from collections import Counter, defaultdict
from functools import cache
from pathlib import Path

import pytest

from logproof.checkers.host.clock import now

LONG = "((slow or deep) and not in_verify) or real"
"""The checks of `logproof verify --deep` run once, in the test of their area."""
RELEASE = "(slow and not deep and not in_verify) or real or derived"
"""The deep tests are left to the night."""
UNPORTED = "port this test to the changed model"
"""Why a test that quotes the model is skipped. Among the long tests, that counts as a failure."""
REPORT_CHARACTERS = 20_000
"""So much of a failure is recorded at once. pytest prints it only at the end, which may be hours later."""
SOURCES_OF_TESTS = {
    "tests/cli": ("logproof/cli/",),
    "tests/testing": ("logproof/testing/",),
    "tests/systems/reproductions": ("systems/reproductions/", "docs/findings/"),
    **{
        f"tests/systems/{tool}": (f"systems/{tool}/", "logproof/testing/")
        for tool in ("crashing_disk", "nodes", "serve", "traces")  # the class of their fixture is there
    },
    "tests/guarantees": ("model/", "specs/", "checkers/"),
    "tests/mutation": ("model/", "checkers/reference/", "checkers/simulator/", "checkers/oracle/"),
}
"""The areas of the tests that don't mirror the source. Otherwise `tests/specs/log/` is about `specs/log/`."""
FAILED_LAST, DONE, CHANGED, OTHER = range(4)


def pytest_addoption(parser):
    add = parser.getgroup("long", "the slow, deep and real tests").addoption
    add("--long", action="store_true", help="run them, the most urgent first; with --co, only list them")
    add("--first-pass", action="store_true", help="with --long: only one case of each deep or real function")
    add("--release", action="store_true", help="the first pass without the deep tests, and the tests of derived files")
    add("--touched", metavar="COMMIT", help="the first pass, without real tests, in the areas changed since a commit")
    add("--resume", action="store_true", help="with --long: repeat no test that --results has as passed or skipped")
    add("--shard", metavar="I/N", default="1/1", help="with --long: run only this part of the files, such as 2/4")
    add("--minutes", type=float, metavar="N", help="with --long: start no test after this time")
    add(
        "--since",
        default="HEAD",
        metavar="COMMIT",
        help="with --long: what counts as changed for a test without a pass",
    )
    add(
        "--results",
        type=Path,
        metavar="FILE",
        help="with --long: where results are recorded (default: the user's cache)",
    )


def pytest_configure(config):
    option = config.option
    if option.touched or option.release:
        option.long = option.first_pass = True
    if option.long:
        option.markexpr = RELEASE if option.release else f"({LONG}) and not real" if option.touched else LONG
        config.pluginmanager.register(LongTests(config))


def default_results():
    return Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache", "logproof", "long-tests.jsonl")


def ask_git(root, *words):
    """The lines that git prints, or None if it fails, for example because it does not know a commit."""
    try:
        done = subprocess.run(["git", *words], cwd=root, capture_output=True, text=True, check=True)  # noqa: S603, S607
    except OSError, subprocess.CalledProcessError:
        return None
    return done.stdout.splitlines()


def area_of(test):
    """How the names of the files begin whose change concerns a test: its own file, and the source that it is about."""
    file = test.partition("::")[0]
    folders = Path(file).parent.parts
    mirrored = ("/".join(folders[1:3]) + "/",) if len(folders) > 1 else ()
    listed = SOURCES_OF_TESTS.get("/".join(folders[:3])) or SOURCES_OF_TESTS.get("/".join(folders[:2]))
    return file, *(listed or mirrored)


def parse_shard(text):
    match = re.fullmatch(r"([0-9]+)/([0-9]+)", text)
    if match is None or not 1 <= int(match[1]) <= int(match[2]):
        raise pytest.UsageError(f"--shard {text}: must be I/N with 1 <= I <= N, such as 2/4")
    return int(match[1]), int(match[2])


def read_results(path):
    """The recorded results, the oldest first. A line that was cut short is left out."""
    lines = path.read_text("utf-8").splitlines() if path.exists() else []
    return [json.loads(line) for line in lines if line.endswith("}")]


class LongTests:
    """Orders the tests, records their results, and says at the end what has not passed."""

    def __init__(self, config):
        self.is_worker = hasattr(config, "workerinput")
        minutes = config.option.minutes
        if minutes is not None and not minutes > 0:
            raise pytest.UsageError(f"--minutes {minutes:g}: must be more than 0")
        self.deadline = now() + 60 * (minutes or float("inf"))
        self.root = config.rootpath
        self.since = config.option.since
        self.commit = (ask_git(self.root, "rev-parse", "HEAD") or ["unknown"])[0]
        self.path = config.option.results or default_results()
        self.path.parent.mkdir(parents=True, exist_ok=True)
        self.earlier = config.workerinput["long_results"] if self.is_worker else read_results(self.path)
        self.last = {result["test"]: result for result in self.earlier}
        self.last_pass = {result["test"]: result for result in self.earlier if result["outcome"] == "passed"}
        self.changed_files = cache(lambda commit: ask_git(self.root, "diff", "--name-only", commit, "--"))
        self.touched = config.option.touched
        if self.touched and self.changed_files(self.touched) is None:
            raise pytest.UsageError(f"--touched {self.touched}: must be a commit that git knows, such as origin/main")
        self.shard = parse_shard(config.option.shard)
        ended = (test for test, result in self.last.items() if result["outcome"] != "failed")
        self.done = set(ended) if config.option.resume else set()
        self.tests = []
        self.whole_files = []
        self.reports = defaultdict(list)
        self.has_passed_any = False

    def has_changed(self, test):
        files = self.changed_files(self.last_pass[test]["commit"] if test in self.last_pass else self.since)
        return files is None or any(file.startswith(area_of(test)) for file in files)

    def is_in_shard(self, test):
        """The tests of a file stay together, since they share brokers."""
        number, total = self.shard
        return zlib.crc32(test.partition("::")[0].encode()) % total == number - 1

    def pytest_ignore_collect(self, collection_path):
        """With --touched, only the files of the changed areas are imported."""
        if not (self.touched and collection_path.match("test_*.py")):
            return None
        area = area_of(collection_path.relative_to(self.root).as_posix())
        return None if any(file.startswith(area) for file in self.changed_files(self.touched)) else True

    def urgency(self, item):
        """Small values come first. Tests of equal age stay in their order, since they share brokers."""
        test = item.nodeid
        if test in self.last and self.last[test]["outcome"] == "failed":
            return FAILED_LAST, 0
        if test in self.done:  # so that it stays the first case of its function
            return DONE, 0
        return CHANGED if self.has_changed(test) else OTHER, self.last.get(test, {"at": 0})["at"]

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, config, items):
        config.hook.pytest_deselected(items=[item for item in items if "benchmark" in item.fixturenames])
        items[:] = sorted((item for item in items if "benchmark" not in item.fixturenames), key=self.urgency)
        first_cases = {}
        for item in items:
            is_only_slow = not any(map(item.get_closest_marker, ("deep", "real")))
            first_cases.setdefault(item.nodeid if is_only_slow else item.nodeid.partition("[")[0], item)
        first_pass = set(first_cases.values())
        further = [item for item in items if item not in first_pass]
        if config.option.first_pass:
            config.hook.pytest_deselected(items=further)
            further = []
        planned = *first_cases.values(), *further
        items[:] = (item for item in planned if item.nodeid not in self.done and self.is_in_shard(item.nodeid))
        self.tests = [item.nodeid for item in items]
        if config.option.results and getattr(config, "workerinput", {}).get("workerid", "gw0") == "gw0":
            self.write_plan(planned)

    def write_plan(self, items):
        """The tests of all shards, so that the table of the release suite can count those that have not run."""
        names = *(item.nodeid for item in items), *self.whole_files
        self.path.with_suffix(".planned").write_text("\n".join(names), encoding="utf-8")

    @pytest.hookimpl(optionalhook=True)
    def pytest_configure_node(self, node):
        """All workers must have the same order, also one that replaces a crashed worker."""
        node.workerinput["long_results"] = self.earlier

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_node_collection_finished(self, ids):
        self.tests = ids

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self):
        """After the deadline, tell pytest that each further test has been dealt with."""
        return True if now() >= self.deadline else None

    def pytest_runtest_logreport(self, report):
        """The last report of a test is that of its teardown, or that of the crash of its worker."""
        if self.is_worker:
            return
        self.reports[report.nodeid].append(report)
        if report.when in ("setup", "call"):
            return
        phases = self.reports.pop(report.nodeid)
        outcomes = {"passed" if hasattr(phase, "wasxfail") else phase.outcome for phase in phases}
        if all(phase.when != "call" for phase in phases):
            outcomes.add("skipped")
        result = {
            "test": report.nodeid,
            "commit": self.commit,
            "outcome": next(outcome for outcome in ("failed", "skipped", "passed") if outcome in outcomes),
            "seconds": round(sum(phase.duration for phase in phases), 1),
            "at": report.stop,
        }
        if result["outcome"] == "failed":
            result["report"] = "\n".join(phase.longreprtext for phase in phases if phase.failed)[:REPORT_CHARACTERS]
        if result["outcome"] == "skipped":
            result["reason"] = next((phase.longrepr[2] for phase in phases if phase.skipped), "")
            if UNPORTED in result["reason"]:
                result["outcome"] = "failed"
        self.has_passed_any |= result["outcome"] == "passed"
        self.record(result)

    def pytest_collectreport(self, report):
        """A file that can't be imported, or is skipped as a whole, counts as one test."""
        if report.passed:
            return
        self.whole_files.append(report.nodeid)
        if not self.is_worker:
            reason = report.longrepr[2] if report.skipped else "it can't be collected"
            self.record({"test": report.nodeid, "commit": self.commit, "outcome": report.outcome, "reason": reason})

    def record(self, result):
        self.last[result["test"]] = result
        with self.path.open("a", encoding="utf-8") as file:
            file.write(f"\n{json.dumps(result)}")

    def pytest_sessionfinish(self, session):
        """A session in which every test was skipped, or none has started, has shown nothing."""
        if not (self.is_worker or session.exitstatus or self.has_passed_any or session.config.option.collectonly):
            session.exitstatus = pytest.ExitCode.NO_TESTS_COLLECTED

    def pytest_terminal_summary(self, terminalreporter):
        outcomes = {test: self.last.get(test, {"outcome": "not run"})["outcome"] for test in self.tests}
        left = Counter((test.partition("::")[0], outcome) for test, outcome in outcomes.items() if outcome != "passed")
        terminalreporter.section(
            f"{len(outcomes) - left.total()} of {len(outcomes)} long tests passed when they last ran"
        )
        for (file, outcome), count in sorted(left.items()):
            terminalreporter.line(f"{file}: {count} {outcome}")
        for report in terminalreporter.stats.get("skipped", ()):
            if report.when == "collect":
                terminalreporter.line(f"{report.nodeid}: skipped as a whole, and not counted")
            else:
                terminalreporter.line(f"{report.nodeid}: skipped")
        terminalreporter.line(f"the results are in {self.path}")
