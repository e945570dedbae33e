"""The fuzzer of a test: runs its seeds, checks that they repeat, and shrinks, saves and reports a failure."""

import inspect
import os
import shlex
import sys
import warnings
from collections.abc import Callable, Iterator, Mapping
from dataclasses import replace
from importlib import import_module
from importlib.util import find_spec
from math import inf
from pathlib import Path
from typing import Any, Final, NoReturn

import pytest

from logproof.checkers.environment.choices import Choices, choices_from_seed
from logproof.checkers.host.begun import NothingExamined
from logproof.checkers.host.files.json_input import read_json
from logproof.checkers.results.printable import printable
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.verdict import UserError
from logproof.checkers.results.violation import Property
from logproof.checkers.search.choice_case import RUNS_MAX, shrink
from logproof.checkers.search.saved import read_choices, save
from logproof.checkers.search.scripts import choices_from_script, script_of
from logproof.checkers.search.seeds import FailingRun, Totals, run_seeds
from logproof.checkers.search.subject import Outcome, Subject
from logproof.systems.event_loop.kept_clocks import replace_kept_clocks
from logproof.systems.event_loop.replacements import replacements
from logproof.systems.event_loop.trace import digest_of, first_difference
from logproof.systems.event_loop.world import NoVerdict
from logproof.systems.interleave.run import MarkedTest, Run
from logproof.systems.interleave.story import shown_story, story_of
from logproof.systems.traces.notes import TraceNotes
from logproof.testing.kept_files import shorten_path
from logproof.testing.notes import note
from logproof.testing.plugin_names import option_of

FUZZER: Final = "interleave"
SEEDS: Final = 100
DELAY_SECONDS: Final = 0.02
SHRINKING_RUNS_MIN = 10
SHRINKING_RUNS_WITH_NODES = 30
SHRINKING_STEPS = 20_000
"""A long run gets fewer attempts, so that shrinking takes a few seconds."""
LATE_STEPS: Final = (
    "no verdict: a node was killed between a write and its step, and the trace was then refused. It may only lack that "
    "step. Log `append` before the write, or leave such kills out with interleave(kill_before_step=False)"
)
PASSES: Final = Property("test", "passes", "the test passes", "clients")


def interleave(item: pytest.Function, function: Callable[..., Any], kept_file: Callable[[str], Path]) -> None:
    """Run a marked test. Raises its own exception, with the story as a note."""
    __tracebackhide__ = True
    if not inspect.iscoroutinefunction(function):
        raise UserError(f"{item.name}: @pytest.mark.interleave needs an `async def` test")
    seeds, delay, may_raise, kill_before_step = settings_of(item)

    def body(values: Mapping[str, object]) -> Any:
        return function(**{name: values[name] for name in item._fixtureinfo.argnames})

    cluster_mark = item.get_closest_marker("kafka_cluster") or pytest.mark.kafka_cluster.mark
    test = MarkedTest(
        body, item.funcargs, kept_file, cluster_mark, delay, may_raise=may_raise, kill_before_step=kill_before_step
    )
    search = Search(item, test)
    if "kafka_cluster" in item.funcargs and find_spec("aiokafka") is not None:
        import_module("aiokafka")  # if only the test did, its first run would differ from the others
    saved = option_of(item.config, "interleave-replay")
    try:
        with replacements(), replace_kept_clocks([item.instance, *item.funcargs.values()]):
            if saved is not None:
                search.replay(Path(saved))
            search.try_seeds(seeds)
    except NoVerdict as reason:
        advice = "Test such code without this marker, or with plain `logproof app`."
        seed = search.running_seed
        again = "" if seed is None else f"This happened in seed {seed}. To repeat it, add --interleave-seed={seed}.\n"
        raised = "".join(f"{sentence}\n" for sentence in search.node_exceptions.values())
        raise AssertionError(f"no verdict: {reason}\n{raised}{again}{advice}") from None


def settings_of(item: pytest.Function) -> tuple[range, float, tuple[type[BaseException], ...], bool]:
    """The seeds, and the fields of a `MarkedTest` from `delay` on. Raises UserError."""
    mark = next(item.iter_markers("interleave"))
    # A third positional argument gets the name "more", so that it is refused below.
    given = dict(zip(("seeds", "delay", "more"), mark.args, strict=False)) | dict(mark.kwargs)
    count = given.pop("seeds", SEEDS)
    delay = given.pop("delay", DELAY_SECONDS)
    may_raise = given.pop("may_raise", ())
    kill_before_step = bool(given.pop("kill_before_step", True))
    kinds = tuple(may_raise) if isinstance(may_raise, tuple | list) else (may_raise,)
    first_seed = option_of(item.config, "interleave-seed")
    if (requested := option_of(item.config, "interleave-seeds")) is not None:
        count = requested
    elif first_seed is not None:
        count = 1
    first_seed = first_seed or 0
    if given:
        names = "`seeds`, `delay`, `may_raise` and `kill_before_step`"
        raise UserError(f"@pytest.mark.interleave takes {names}, not {', '.join(given)}")
    if type(count) is not int or count < 1 or first_seed < 0:
        advice = "must be 1 or more seeds, from 0 or more on"
        raise UserError(f"interleave with {count!r} seeds from {first_seed} on: {advice}")
    if type(delay) not in (int, float) or not 0 <= delay < inf:
        raise UserError(f"@pytest.mark.interleave(delay={delay!r}): must be 0 or more seconds")
    if not all(isinstance(kind, type) and issubclass(kind, BaseException) for kind in kinds):
        raise UserError(f"@pytest.mark.interleave(may_raise={may_raise!r}): must be a class of exceptions, or several")
    return range(first_seed, first_seed + count), delay, kinds, kill_before_step


def discard_output(config: pytest.Config) -> None:
    """Drop what pytest has captured of the runs so far, so that a report has only the output of the last run."""
    capture = config.pluginmanager.get_plugin("capturemanager")
    if capture is not None and capture.is_globally_capturing():
        capture.read_global_capture()
    logs = config.pluginmanager.get_plugin("logging-plugin")
    if logs is not None:
        logs.report_handler.clear()
        logs.caplog_handler.clear()


class Search:
    """The runs of one test. Its methods raise NoVerdict."""

    latest: Run

    def __init__(self, item: pytest.Function, test: MarkedTest) -> None:
        self.item = item
        self.test = test
        self.fuzzer = Subject(FUZZER, self.run)
        self.schedules = set[int]()
        self.has_struck: dict[str, bool] = {}
        """For each fault of `nodes` that must strike, whether it has in any run."""
        self.trace_notes = TraceNotes()
        self.node_exceptions: dict[str, str] = {}
        self.files_outside: dict[str, str] = {}
        self.changed_memory: dict[str, set[str]] = {}
        """As in `Run`, for all runs: a global may already have its value when a run with a crash begins."""
        self.restarted: set[str] = set()
        self.has_late_steps = False
        """Whether a run had to be played again without its kills between a write and its step."""
        self.idle_reason = ""
        """Why the latest run that was skipped had nothing to examine."""
        self.running_seed: int | None = None
        """The seed that is being tried. It is None in a replay, a repetition, and while shrinking."""

    def play(self, choices: Choices, *, is_careful: bool = False) -> Run:
        run = Run(self.test, choices, self.trace_notes, is_careful=is_careful)
        self.latest = run
        discard_output(self.item.config)
        try:
            run.play()
        finally:
            self.node_exceptions = run.node_exceptions | self.node_exceptions
        return run

    def run(self, choices: Choices) -> Outcome:
        run = self.play(choices, is_careful=not self.test.kill_before_step)
        if run.may_lack_step():
            careful = self.play(choices, is_careful=True)
            if run.may_lack_step(careful):
                self.has_late_steps = True
                run = careful
            self.latest = run
        self.schedules.add(hash(tuple(run.steps)))
        for name, has_struck in run.injected_faults.items():
            self.has_struck[name] = has_struck or self.has_struck.get(name, False)
        self.files_outside.update(run.files_outside)
        for name, variables in run.changed_memory.items():
            self.changed_memory.setdefault(name, set()).update(variables)
        self.restarted |= run.restarted
        if isinstance(run.error, NothingExamined):
            self.idle_reason = str(run.error).partition("\n")[0]
            return Outcome()
        violation = None
        if run.error is not None:
            violation = replace(PASSES, name=printable(run.failure)).violated(str(run.error))
        faults = sum(step.is_fault for step in run.steps)
        return Outcome(violation, {PASSES: 1}, story=lambda: story_of(run), size=faults)

    def run_seeds(self, seeds: range) -> Totals:
        """Run seeds up to the first failure. If one gets no verdict, it stays in `running_seed`."""

        def noted_seeds() -> Iterator[int]:
            for seed in seeds:
                self.running_seed = seed
                yield seed

        totals = run_seeds(self.fuzzer, noted_seeds())
        self.running_seed = None
        return totals

    def try_seeds(self, seeds: range) -> None:
        """The first seed runs again at the end, which shows state that the runs have left behind."""
        __tracebackhide__ = True
        modules_before = len(sys.modules)
        totals = self.run_seeds(seeds[:1])
        skipped = totals.skipped_runs
        first = self.latest
        # An import may draw random numbers, but only the first time.
        if totals.failure is None and len(sys.modules) > modules_before:
            repeated = self.run(choices_from_seed(seeds[0]))
            if repeated.violation is None:
                first = self.latest
        if totals.failure is None:
            totals = self.run_seeds(seeds[1:])
            skipped += totals.skipped_runs
        failure = totals.failure
        last = self.latest
        self.run(choices_from_seed(seeds[0]))
        self.require_repetition(first, seeds[0], last)
        if failure is not None:
            runs_max = min(max(SHRINKING_STEPS // len(last.steps), SHRINKING_RUNS_MIN), RUNS_MAX)
            if last.has_nodes:  # few of their steps are noted
                runs_max = SHRINKING_RUNS_WITH_NODES
            self.report(shrink(Subject(FUZZER, self.attempt), failure, runs_max), last)
        if 2 * skipped > len(seeds):
            reason = f"{self.idle_reason} (in {skipped} of {quantity(len(seeds), 'seed')})"
            raise AssertionError("; ".join([reason, *self.node_exceptions.values()]))
        if unmet := [f"{name} ({need})" for name, need in self.trace_notes.unmet.items()]:
            tried = quantity(len(seeds), "seed")
            raise NothingExamined(f"unknown: required, but not examined in {tried}: {', '.join(unmet)}")
        self.require_faults(seeds)
        for sentence in (*self.node_exceptions.values(), *self.trace_notes.sentences()):
            note(printable(sentence))
        if len(seeds) >= SEEDS and len(self.schedules) == 1:
            advice = "only sleeps above 0, connections and executors take a time that varies"
            warnings.warn(f"interleave: all {len(seeds)} seeds gave the same schedule; {advice}", stacklevel=1)

    def require_faults(self, seeds: range) -> None:
        """Raise AssertionError if a fault has never struck, was left out, or has not reached the state of its node."""
        __tracebackhide__ = True
        if idle := [f"  {printable(name)}" for name, has_struck in self.has_struck.items() if not has_struck]:
            advice = (
                "Check `when` and the target, and let the test run for longer before it heals or ends. "
                "For a fault that need not strike, pass must_strike=False."
            )
            raise NothingExamined(
                "\n".join((f"no verdict: this never struck in {quantity(len(seeds), 'seed')}:", *idle, advice))
            )
        if self.has_late_steps:
            raise NothingExamined(LATE_STEPS)
        for name, file in self.files_outside.items():
            raise NothingExamined(
                printable(
                    f"no verdict: {name} changes {file} outside its folder, where it survives each crash. Keep a "
                    "node's state in node.folder, or name a file without state with nodes.start(..., outside=PATH)"
                )
            )
        for name in sorted(self.restarted):
            if variables := sorted(self.changed_memory.get(name, ())):
                raise NothingExamined(
                    printable(
                        f"no verdict: changes of {', '.join(variables)} survive each crash of {name}, which a real "
                        "process would lose. Keep a node's state in objects that its `main` creates, or name what may "
                        f"survive with nodes.start(..., keeps={variables})"
                    )
                )

    def attempt(self, choices: Choices) -> Outcome:
        """A run of the shrinker. One without a verdict must not hide the failure."""
        try:
            return self.run(choices)
        except NoVerdict:
            return Outcome()

    def require_repetition(self, earlier: Run, seed: int, last: Run) -> None:
        """Raise NoVerdict unless the latest run has the steps of `earlier`. It also reports a failure of `last`."""
        if difference := first_difference(earlier.steps, self.latest.steps):
            failure = f"\nA run has failed with {last.failure}\n{last.error}" if last.error else ""
            raise NoVerdict(f"with seed {seed}, {difference}{failure}")

    def report(self, failure: FailingRun, original: Run) -> NoReturn:
        __tracebackhide__ = True
        script = script_of(failure.record)
        self.run(choices_from_script(script))
        first = self.latest
        self.run(choices_from_script(script))
        self.require_repetition(first, failure.seed, original)
        if self.latest.error is None:
            raise NoVerdict(f"seed {failure.seed} has failed with {original.failure}, but not when it ran again")
        path = self.test.kept_file(".run.json")
        options = {"test": self.item.nodeid, "steps": digest_of(first.steps)}
        save(replace(self.fuzzer, options=options), failure, path)
        self.fail(f"Seed {failure.seed} fails. Its simplest run:", path)

    def replay(self, path: Path) -> None:
        """Repeat a saved run of this test. If it passes, changed code may just need other choices to fail."""
        __tracebackhide__ = True
        saved = read_choices(read_json(path), FUZZER)
        if saved.read_option("test", str) != self.item.nodeid:
            return
        saved.replay(self.fuzzer)
        is_same = digest_of(self.latest.steps) == saved.read_option("steps")
        if self.latest.error is not None:
            how = "exactly as before" if is_same else "with other steps, since the code or PYTHONHASHSEED has changed"
            self.fail(f"The saved run fails, {how}:", path)

    def fail(self, heading: str, path: Path) -> NoReturn:
        __tracebackhide__ = True
        error = self.latest.error
        assert error is not None
        story = shown_story(self.latest)
        _, _, name_in_file = self.item.nodeid.partition("::")
        test = f"{shorten_path(self.item.path)}::{name_in_file}"
        words = ["pytest", test, f"--interleave-replay={shorten_path(path)}"]
        if (hash_seed := os.environ.get("PYTHONHASHSEED", "")).isdigit():
            words.insert(0, f"PYTHONHASHSEED={hash_seed}")
        else:
            story += [
                "",
                "If the order of a set of strings matters, search with PYTHONHASHSEED=0 to repeat it.",
            ]
        error.add_note(
            "\n".join(
                [
                    *map(printable, self.latest.node_exceptions.values()),
                    "",
                    heading,
                    *story,
                    "",
                    f"Again: {shlex.join(words)}",
                ]
            )
        )
        raise error
