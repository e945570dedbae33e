"""Linearizability, broken on purpose: each mutant of its sources must fail the tests of it."""

from __future__ import annotations

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

ROOT = Path(__file__).parents[3]
HISTORY = Path("checkers/history")
KERNEL, SEARCH, VISITED, ENCODED = (
    f"linearizability/wing_gong_lowe/{name}.py" for name in ("kernel", "search", "visited", "encoding")
)

MUTANTS: dict[str, tuple[str, tuple[tuple[str, str], ...]]] = {
    "the memory forgets the state": (VISITED, (("for k in range(words):\n", "for k in range(0):\n"),)),
    "the memory forgets what has taken effect": (
        VISITED,
        (("        entries[entry + 2 + k] = current[MASK + k]\n", "        entries[entry + 2 + k] = 0\n"),),
    ),
    "the memory forgets what must take effect": (
        VISITED,
        (("if not is_done(current, slot) and not may_be_left_out(", "if may_be_left_out("),),
    ),
    "a configuration is compared the wrong way round": (
        VISITED,
        (("entries[other * width + k] & ~entries[entry", "entries[entry * width + k] & ~entries[other"),),
    ),
    "a write can be hidden before one that took effect earlier": (
        KERNEL,
        ((" and uint64(operations[operation, INVOKED]) < current[LAST_OVERWRITE]", ""),),
    ),
    "a write that was read counts as useless": (KERNEL, (("            current[IS_UNUSED] = 0\n", ""),)),
    "a compare-and-set that must happen counts as useless": (
        KERNEL,
        (("hidden = overwrites and operation", "hidden = operation"),),
    ),
    "only the first pending operation is tried": (
        KERNEL,
        (
            (
                "        operation = operations[operation, NEXT]\n        if operation",
                "        operation = NOTHING\n        if operation",
            ),
        ),
    ),
    "only one of several operations with the same effect is tried": (
        KERNEL,
        (
            (
                "    return bool(twin == operation)",
                "    return operations[operations[operation, TWIN_HEAD], NEXT_TWIN] == operation",
            ),
        ),
    ),
    "an operation may return without effect": (
        KERNEL,
        (("                outcome = NOT_LINEARIZABLE\n                break", "                break"),),
    ),
    "backtracking does not undo the events after a choice": (
        SEARCH,
        (("            undo(operations, events[at[POSITION]])\n        if int64(", "        if int64("),),
    ),
    "an optional operation is never left out": (
        SEARCH,
        (("uint64(LEAVE_OUT if optional else first)", "uint64(first)"),),
    ),
    "an optional operation is always left out": (
        SEARCH,
        (
            (
                "            at[POSITION] += 1\n            return LEGAL",
                "            at[POSITION] += 1\n            at[DEPTH] -= 1\n            return LEGAL",
            ),
        ),
    ),
    "every operation counts as a read": (
        ENCODED,
        (("[self.effects.end] == changes", "[self.effects.end] >= changes"),),
    ),
    "optional and required operations count as the same": (
        ENCODED,
        (("count + 2 * encoded.effect + encoded.optional", "count + 2 * encoded.effect"),),
    ),
    "a failed operation took effect": (
        "linearizability/calls.py",
        (("happened = outcome != EventType.FAIL", "happened = outcome >= 0"),),
    ),
    "an operation of unknown outcome took effect before it ended": (
        "linearizability/calls.py",
        (("complete = np.where(ok, partner, OPEN)", "complete = np.where(partner != NONE, partner, OPEN)"),),
    ),
    "a content that no get returned is never reached": (
        "linearizability/models/encoders.py",
        (("rows.append((put, UNREAD_CONTENT, 0))", "rows.append((append, UNREAD_CONTENT, UNREAD_CONTENT))"),),
    ),
    "alternatives are left out although a put follows": (
        "linearizability/models/encoders.py",
        ((" & (last_put[objects] < calls.invoke)", ""),),
    ),
    "contents with the same appends count as equal": (
        "linearizability/models/string_contents.py",
        (("if shared < end <= len(text)", "if shared + 1 < end <= len(text)"),),
    ),
    "backward zones are skipped": (
        "linearizability/gibbons_korach.py",
        (("    conflicts[_enclosed_zones(objects, first, last, forward, backward)] = True\n", ""),),
    ),
    "forward zones may overlap": (
        "linearizability/gibbons_korach.py",
        (("    conflicts[_overlapping_zones(objects, first, last, forward)] = True\n", ""),),
    ),
    "a read may complete before its write": (
        "linearizability/gibbons_korach.py",
        (("conflicts = (first < written) & ~ignored", "conflicts = (first < -1) & ~ignored"),),
    ),
    "the initial value of a register does not count as a write": (
        "linearizability/gibbons_korach.py",
        (("np.where(values == NIL, -1, first)", "first"),),
    ),
    "appends may take effect in any order": (
        "linearizability/log_order.py",
        (("np.maximum.accumulate(invoke + key * span)", "(invoke + key * span)"),),
    ),
    "a read does not set a deadline for its write": (
        "linearizability/log_order.py",
        (("of[records], self.calls.complete[records]", "of[sends], self.calls.complete[sends]"),),
    ),
    "end offsets are skipped": (
        "linearizability/log_order.py",
        (("np.flatnonzero(kind == Kind.END)", "np.flatnonzero(kind == -1)"),),
    ),
    "two values may lie at one offset": (
        "linearizability/log_order.py",
        (("        self._check_values(records)\n", ""),),
    ),
    "a read of a version may come after the next write": (
        "linearizability/version_order.py",
        (("ends.offset + 1, 0)", "ends.offset, 0)"),),
    ),
    "a queue may give the second value first": (
        "linearizability/fifo_order.py",
        (
            (
                "self.report(values.dequeue[dequeued[overtaker]], OVERTOOK_DEQUEUED, values.enqueue[order[overtaken]])",
                "pass",
            ),
        ),
    ),
    "a queue may keep what comes first": (
        "linearizability/fifo_order.py",
        (("first, last, base) > self._count_open_takes(last, base)", "first, last, base) > len(self.calls)"),),
    ),
    "dequeues without a response take nothing": (
        "linearizability/fifo_order.py",
        (("still_open & (calls.value == NIL)", "still_open & (calls.value == 0)"),),
    ),
    "a queue may be empty while it holds a value": (
        "linearizability/fifo_order.py",
        (
            (
                "(_count_certainly_queued(values, held, moments) == 0)",
                "(_count_certainly_queued(values, held, moments) >= 0)",
            ),
        ),
    ),
    "a value may be found twice": (
        "linearizability/fifo_order.py",
        (("again = earlier >= times_put[dequeued]", "again = earlier > times_put[dequeued]"),),
    ),
    "a value may be taken before it was put in again": (
        "linearizability/fifo_order.py",
        (("- times_put[dequeued] + earlier", "- times_put[dequeued]"),),
    ),
    "a value that is given again was lost": (
        "linearizability/fifo_order.py",
        (("            np.minimum.at(earliest_take, dequeued, self.begin[finds])\n", ""),),
    ),
    "an open dequeue takes a value each time that the queue is empty": (
        "linearizability/fifo_order.py",
        (
            (
                "is_decidable &= ~(np.isin(objects, calls.object[nothing & still_open]) & np.isin(objects, violating))",
                "pass",
            ),
        ),
    ),
    "no value is delivered again": (
        "linearizability/models/queue_encoders.py",
        (('"deliver" if again else "dequeue"', '"dequeue"'),),
    ),
    "a value may be read before it is written": (
        "linearizability/impossible_reads.py",
        (("number * span + moment, ", "number * span + OPEN, "),),
    ),
    "every write overwrites all earlier values": (
        "linearizability/impossible_reads.py",
        (("np.maximum.accumulate(complete[order] + base) - base", "invoke"),),
    ),
    "a write without a version disables the check of the others": (
        "linearizability/partitions.py",
        (("checkable = versioned if self.checks_conditions else fully_versioned", "checkable = fully_versioned"),),
    ),
    "a condition that is only necessary decides where the prefix ends": (
        "linearizability/partitions.py",
        (("        if self.breaks_condition[number]:\n", "        if False:\n"),),
    ),
    "a queue's prefix ends where the search does": (
        "linearizability/partitions.py",
        (("(self.model.narrow is None and self.model.sources_suffice)", "self.model.narrow is None"),),
    ),
    "the core leaves out its sources": (
        "linearizability/minimal_core.py",
        (("        return np.flatnonzero(is_source)", "        return np.flatnonzero(is_source)[:0]"),),
    ),
    "the core is not minimal": ("../search/delta_debugging.py", (("if size == 1 and", "if"),)),
    "pending calls of a prefix must match their later completion": (
        "linearizability/calls.py",
        (("        complete[cut] = OPEN\n", ""),),
    ),
    "a prefix knows the offsets that come later": (
        "linearizability/calls.py",
        (("        offset[cut] = invoked_offsets(history, prefix.select(cut))\n", ""),),
    ),
    "an operation without an invocation never happened": (
        "linearizability/calls.py",
        (("if len(alone) == 0:", "if len(alone) >= 0:"),),
    ),
    "an operation without an invocation began when it completed": (
        "linearizability/calls.py",
        (("begins[events[1:][same_process]] = events[:-1][same_process] + 1", "begins[events] = events"),),
    ),
}
"""By name: the file, and what is replaced by what in it."""


@pytest.fixture(scope="module")
def project(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A copy of the project."""
    copy = tmp_path_factory.mktemp("mutants") / "project"
    copy.mkdir()
    for name in ("logproof", "checkers", "specs", "model", "reports", "systems", "tests", "tools"):
        shutil.copytree(ROOT / name, copy / name, symlinks=True, ignore=shutil.ignore_patterns("__pycache__"))
    shutil.copy(ROOT / "pyproject.toml", copy)
    return copy


TESTS = [f"tests/checkers/history/{name}.py" for name in ("test_crashed_operations", "linearizability/test_check")]
SECONDS_MAX = 300
"""After which the tests of a mutant are taken to hang, so to fail."""


def suite_passes(project: Path) -> bool:
    """Whether the copy's tests of linearizability pass. It is an error if pytest can't load them."""
    command = [sys.executable, "-m", "pytest", "-q", "-x", "-n0", "-m", "not deep", "-p", "no:cacheprovider", *TESTS]
    try:
        done = subprocess.run(command, cwd=project, capture_output=True, check=False, timeout=SECONDS_MAX)  # noqa: S603
    except subprocess.TimeoutExpired:
        return False
    has_crashed = done.returncode < 0  # compiled code does not check its indices
    has_failed_test = b"\nFAILED " in done.stdout
    assert done.returncode == 0 or has_crashed or has_failed_test, f"no test has failed: {done.stdout + done.stderr!r}"
    return done.returncode == 0


def test_a_copy_that_cannot_be_imported_is_not_taken_for_a_caught_mutant(tmp_path):
    for name in TESTS:
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text("import missing_module\n")
    with pytest.raises(AssertionError, match=r"no test has failed.*missing_module"):
        suite_passes(tmp_path)


@pytest.mark.deep
def test_the_copy_passes_as_it_is(project: Path) -> None:
    assert suite_passes(project)


def test_each_mutant_replaces_what_is_in_its_file_once() -> None:
    texts = [(name, ROOT / HISTORY / file, old) for name, (file, changes) in MUTANTS.items() for old, _ in changes]
    assert [] == [(name, old) for name, path, old in texts if path.read_text(encoding="utf-8").count(old) != 1]


@pytest.mark.deep
@pytest.mark.parametrize("name", MUTANTS)
def test_mutants_are_caught(name: str, project: Path) -> None:
    file, replacements = MUTANTS[name]
    path = project / HISTORY / file
    source = mutant = path.read_text(encoding="utf-8")
    for old, new in replacements:
        assert mutant.count(old) == 1, old
        mutant = mutant.replace(old, new)
    path.write_text(mutant, encoding="utf-8")
    try:
        assert not suite_passes(project)
    finally:
        path.write_text(source, encoding="utf-8")
