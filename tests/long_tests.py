"""A plugin for `pytest --long`: the deep, real and browser tests, in shards that go on where they were stopped.

Each result is recorded at once, with a digest of what it depends on: its file, the test files that this imports, all
other files of the tree that are no tests, and the installed packages. pytest's own cache only knows what has failed
last, and that of `verify` follows imports, which misses the programs that these tests start.

The number of our own version does not count, so that a release can be tested before it gets one.
"""

import json
import re
import sys
import zlib
from collections import Counter
from functools import cache
from hashlib import sha256
from importlib.metadata import distributions
from pathlib import Path

import pytest

from tests.tree import files_of_the_tree

LONG = "(deep and not in_verify) or real or browser"
"""The checks of `logproof verify --deep` run once, as a command that the manual shows."""
READS_THE_MANUAL = re.compile(r"\.md\b|\bdocs\b")
PACKAGES = "packages.txt"
"""The file beside the results that lets another machine install the same packages, so that the results count there."""
OWN_VERSION = re.compile(rb'^version = ".*"$', re.MULTILINE)


def pytest_addoption(parser):
    add = parser.getgroup("long", "the deep, real and browser tests").addoption
    add("--long", action="store_true", help="run those that have not passed for this tree; with --co, only list them")
    add("--shard", default="1/1", metavar="K/N", help="with --long: only the K-th of N shares of the files")
    add("--results", type=Path, metavar="FOLDER", help="with --long: where results are kept (default: pytest's cache)")


def pytest_configure(config):
    if config.option.long:
        config.option.markexpr = LONG
        config.pluginmanager.register(LongTests(config))


def digest_of_files(root, paths):
    digest = sha256()
    for path in sorted(paths):
        content = path.read_bytes()
        if path == root / "pyproject.toml":
            content = OWN_VERSION.sub(b"", content)
        digest.update(f"{path.relative_to(root)} {sha256(content).hexdigest()}".encode())
    return digest.hexdigest()


def installed_packages():
    """The packages besides logproof, as `pip install -r` reads them."""
    pins = {f"{package.name}=={package.version}\n" for package in distributions() if package.name != "logproof"}
    return "".join(sorted(pins))


def is_result(path, results):
    return path.parent == results and (path.suffix == ".jsonl" or path.name == PACKAGES)


class Dependencies:
    """What the tests of a tree depend on. That is never their results, which may be kept in the tree."""

    def __init__(self, root, results):
        self.root = root
        files = {path for path in files_of_the_tree(root) if path.is_file() and not is_result(path, results)}
        self.tests = {path for path in files if path.match("test_*.py") and path.is_relative_to(root / "tests")}
        self.manual = {path for path in files if path.suffix == ".md" and path.parent.name != "findings"}
        shared = files - self.tests - self.manual
        self.packages = installed_packages()
        self.shared = f"{sys.version} {self.packages} {digest_of_files(root, shared)}"
        self.digest_of = cache(self.digest_of)

    def digest_of(self, file):
        own = set()
        unread = {file}
        while unread:
            path = unread.pop()
            own.add(path)
            text = path.read_text("utf-8")
            names = set(re.findall(r"\btest_\w+", text))
            unread |= {other for other in self.tests - own if other.stem in names}
            if READS_THE_MANUAL.search(text):
                own |= self.manual
        return sha256(f"{self.shared} {digest_of_files(self.root, own)}".encode()).hexdigest()[:20]


def parse_shard(text):
    match = re.fullmatch(r"([0-9]+)/([0-9]+)", text)
    if match is None or not 1 <= int(match[1]) <= int(match[2]):
        raise pytest.UsageError(f"--shard {text}: must be K/N with K from 1 to N, such as 2/4")
    return int(match[1]), int(match[2])


class LongTests:
    """Each shard appends to a file of its own, so the folders of several machines can be copied together."""

    def __init__(self, config):
        if config.getoption("numprocesses", default=None):
            raise pytest.UsageError("--long runs in one process; start one for each --shard")
        self.shard, self.shards = parse_shard(config.option.shard)
        self.folder = config.option.results or config.cache.mkdir("long_tests")
        self.folder.mkdir(parents=True, exist_ok=True)
        self.dependencies = Dependencies(config.rootpath, results=self.folder.resolve())
        self.digests = {}
        self.reports = []

    def read_outcomes(self):
        """The last outcome of each test for this tree. A line that was cut short is left out."""
        lines = (line for path in self.folder.glob("*.jsonl") for line in path.read_text("utf-8").splitlines())
        results = sorted(
            (json.loads(line) for line in lines if line.endswith('"ended": true}')), key=lambda result: result["at"]
        )
        current = (result for result in results if self.digests.get(result["test"]) == result["depends_on"])
        return dict.fromkeys(self.digests, "not run") | {result["test"]: result["outcome"] for result in current}

    def is_own(self, item):
        """The tests of a file stay together, since they share brokers and compiled specs."""
        return zlib.crc32(item.nodeid.partition("::")[0].encode()) % self.shards + 1 == self.shard

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, config, items):
        tests = [item for item in items if "benchmark" not in item.fixturenames]
        self.digests = {item.nodeid: self.dependencies.digest_of(item.path) for item in tests}
        outcomes = self.read_outcomes()
        due = [item for item in tests if outcomes[item.nodeid] != "passed" and self.is_own(item)]
        config.hook.pytest_deselected(items=list(set(items) - set(due)))
        items[:] = due

    def pytest_runtest_logreport(self, report):
        self.reports.append(report)
        if report.when != "teardown":
            return
        outcomes = {"passed" if hasattr(phase, "wasxfail") else phase.outcome for phase in self.reports}
        if all(phase.when != "call" for phase in self.reports):
            outcomes.add("skipped")
        result = {
            "test": report.nodeid,
            "depends_on": self.digests[report.nodeid],
            "outcome": next(outcome for outcome in ("failed", "skipped", "passed") if outcome in outcomes),
            "seconds": round(sum(phase.duration for phase in self.reports), 1),
            "at": report.stop,
            "ended": True,
        }
        self.reports.clear()
        with (self.folder / f"{self.shard}-of-{self.shards}.jsonl").open("a", encoding="utf-8") as file:
            file.write(f"\n{json.dumps(result)}")
        (self.folder / PACKAGES).write_text(self.dependencies.packages, "utf-8")

    def pytest_sessionfinish(self, session):
        if session.exitstatus == pytest.ExitCode.NO_TESTS_COLLECTED and self.digests:
            session.exitstatus = pytest.ExitCode.OK

    def pytest_terminal_summary(self, terminalreporter):
        outcomes = self.read_outcomes()
        left = Counter((test.partition("::")[0], outcome) for test, outcome in outcomes.items() if outcome != "passed")
        terminalreporter.section(
            f"{len(outcomes) - left.total()} of {len(outcomes)} long tests have passed for this tree"
        )
        for (file, outcome), count in sorted(left.items()):
            terminalreporter.line(f"{file}: {count} {outcome}")
        for report in terminalreporter.stats.get("skipped", ()):
            if report.when == "collect":
                terminalreporter.line(f"{report.nodeid}: skipped as a whole, and not counted")
