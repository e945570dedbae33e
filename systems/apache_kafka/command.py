"""`logproof verify --kafka` and `logproof replay` of its runs: the guarantees of Apache Kafka's own classes."""

import shlex
from argparse import Namespace
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from math import inf
from pathlib import Path
from typing import Final

from logproof.checkers.host.clock import now
from logproof.checkers.host.files.atomic_write import explained_errors
from logproof.checkers.host.files.json_input import Text
from logproof.checkers.host.files.outputs import KAFKA_RUN, free_name, write_output
from logproof.checkers.results.verdict import UserError
from logproof.checkers.results.violation import Violation
from logproof.checkers.search.fault_sequences import describe_bounds
from logproof.checkers.search.saved import SavedChoices, to_json
from logproof.checkers.search.shrinking import SavableCase, shrink_case
from logproof.checkers.search.story import describe_violation, end_of_story
from logproof.checkers.search.subject import Subject
from logproof.cli.broker_options import SCRIPTS
from logproof.cli.report import Report
from logproof.cli.verify_output import publish
from logproof.cli.verify_selection import names_without
from logproof.reports.gallery import FOLDER
from logproof.reports.progress import status_line
from logproof.specs.catalogue.guarantees import GUARANTEES
from logproof.specs.language.nearest_names import hint_for
from logproof.systems.apache_kafka.classes.build import VERSION_PATTERN, find_build
from logproof.systems.apache_kafka.classes.jvm import DriverError
from logproof.systems.apache_kafka.classes.outcomes import Run
from logproof.systems.apache_kafka.comparison.command import verify_against
from logproof.systems.apache_kafka.expected import read_expected
from logproof.systems.apache_kafka.messages import STOPPED, TIME_IS_UP, command_of, warn_of_old_jars
from logproof.systems.apache_kafka.parts import (
    ON_WHOLE_SERVERS,
    SCENES,
    SCENES_BESIDE_SERVERS,
    SERVERS,
    Part,
    list_parts,
)
from logproof.systems.apache_kafka.report import NEW, KafkaVerdicts, Told
from logproof.systems.apache_kafka.scenarios.scene_results import key_of_runs
from logproof.systems.apache_kafka.scenarios.scene_search import SceneSearch
from logproof.systems.apache_kafka.scenarios.scenes import ScenePlayer
from logproof.systems.apache_kafka.search import PREFIX, FailureKind, Search, subject_of
from logproof.systems.kafka_install import java

OPTIONS_OF_OTHER_TARGETS: Final = "start bootstrap nodes in_memory patience command_config strict fresh jobs executor"


def verify_kafka(arguments: Namespace, ids: frozenset[str]) -> int:
    """Returns 0 if all is as expected, 1 if something is violated, and 2 if a part has no verdict."""
    for name in OPTIONS_OF_OTHER_TARGETS.split():
        if getattr(arguments, name) not in {None, False}:
            raise UserError(f"--{name.replace('_', '-')} can't be combined with --kafka")
    all_parts = list_parts(FOLDER)
    parts = select_parts(all_parts, arguments.part or (), ids, arguments.ids)
    expected = read_expected(arguments.expected_failures, all_parts) if arguments.expected_failures else {}
    java()
    build = find_build(arguments.kafka)
    warn_of_old_jars(build)
    if arguments.against is not None:
        return verify_against(arguments, build, parts, expected)

    verdicts = KafkaVerdicts(build, command_of(arguments), ids, expected, is_verbose=bool(arguments.verbose))
    verdicts.is_whole = ids == set(GUARANTEES) and not arguments.part and arguments.effort != "quick"
    parts = with_scenes(parts, arguments.effort, ids)
    searcher = Searcher(verdicts, arguments)
    for part in parts:
        searcher.search(part)
    report = Report(verdict=verdicts.verdict, lines=verdicts.lines, json=verdicts.as_json)
    return publish(arguments, report, verdicts.covered(), list(verdicts.results()))


def select_parts(
    parts: dict[str, Part], names: Sequence[str], ids: frozenset[str], asked: Sequence[str] = ()
) -> list[Part]:
    """The named parts, or the usual ones, that examine some of the guarantees.

    Raises UserError if none examines one of the guarantees or areas that the user has `asked` for by name.
    """
    for name in names:
        if name not in parts:
            hint = hint_for(name, parts, f"choose from {', '.join(parts)}")
            raise UserError(f"--part {name}: there is no such part; {hint}")
    named = [part for part in parts.values() if part.name in names or not (names or part.name in ON_WHOLE_SERVERS)]
    examinable = sorted({name for part in named for name in part.guarantees})
    if lacking := names_without(asked, examinable):
        raise UserError(f"--kafka does not examine {', '.join(lacking)}; it examines {', '.join(examinable)}")
    return [part for part in named if ids.intersection(part.guarantees)]


def with_scenes(parts: list[Part], effort: str, ids: frozenset[str]) -> list[Part]:
    """The random runs of whole servers come with some runs of the scenes, unless those are named themselves."""
    is_due = effort in SCENES_BESIDE_SERVERS.budgets and ids.intersection(SCENES.guarantees)
    return [*parts, SCENES_BESIDE_SERVERS] if is_due and SERVERS in parts and SCENES not in parts else parts


class Searcher:
    """Searches one part after the other, and adds to the verdicts."""

    def __init__(self, verdicts: KafkaVerdicts, arguments: Namespace) -> None:
        self.verdicts = verdicts
        self.arguments = arguments
        self.deadline = now() + (arguments.max_seconds or inf)

    def has_time(self) -> bool:
        return now() <= self.deadline

    def reason_to_stop(self) -> str | None:
        if not self.has_time():
            return TIME_IS_UP
        has_failed = self.arguments.exitfirst and not all(map(self.verdicts.is_expected, self.verdicts.faults))
        return STOPPED if has_failed else None

    def search(self, part: Part) -> None:
        search = Search(part, problem=self.reason_to_stop())
        self.verdicts.searches.append(search)
        if search.problem is None:
            try:
                with part.start(self.verdicts.build) as run:
                    if isinstance(run, ScenePlayer):
                        self.run_scenes(search, run)
                    else:
                        self.run_seeds(search, run)
                    self.tell_faults(search, run)
            except DriverError as error:
                search.problem = str(error)
        if search.problem in {TIME_IS_UP, STOPPED}:
            self.verdicts.is_whole = False

    def run_seeds(self, search: Search, run: Run) -> None:
        count = search.part.runs[self.arguments.effort]
        first = count * (self.arguments.seed or 0)

        def must_stop() -> bool:
            show(f"{search.part.name}: {search.totals.runs:,} of {count:,} runs")
            search.problem = self.reason_to_stop() if search.totals.runs < count else None
            return search.problem is not None

        with status_line() as show:
            search.run_seeds(run, range(first, first + count), must_stop)

    def run_scenes(self, search: Search, player: ScenePlayer) -> None:
        budgets = search.part.budgets[self.arguments.effort]
        scenes = SceneSearch(player.play, key_of_runs(self.verdicts.build), budgets, self.arguments.seed or 0)
        search.scenes = scenes

        def must_stop() -> bool:
            show(f"{search.part.name}: {describe_bounds(scenes.bounds)}")
            search.problem = self.reason_to_stop()
            return search.problem is not None

        with status_line() as show:
            search.run_seeds(scenes.report, scenes.seeds(), must_stop)
        search.problem = search.problem or scenes.problem

    def tell_faults(self, search: Search, run: Run) -> None:
        """Shrink and save a run for each fault that is not expected. After the deadline, a run is saved as it is."""
        for fault in self.verdicts.faults_of(search):
            if self.verdicts.is_expected(fault) and not self.arguments.verbose:
                continue
            violation, story, saved = self.shrink(search, run, fault)
            counts = f"{search.counts[fault]:,} of {search.totals.runs:,} runs"
            heading = f"{search.part.name}: {fault.finding or f'{NEW}, no finding explains it'} ({counts})"
            lines = heading, *describe_violation(violation), *end_of_story(story)
            name = f"{PREFIX}{search.part.name}-{fault.finding or 'new'}-{fault.property}.json"
            path = free_name((self.arguments.scripts or SCRIPTS) / name, KAFKA_RUN)
            try:
                with explained_errors(path):
                    path.parent.mkdir(parents=True, exist_ok=True)
                write_output(path, KAFKA_RUN, saved.encode())
                command = self.replay_command(path)
            except UserError as error:
                command = f"# {error}"
            self.verdicts.told[search.part.name, fault] = Told(lines, command)

    def shrink(self, search: Search, run: Run, fault: FailureKind) -> tuple[Violation, Sequence[str], str]:
        """The violation, the story and the file of a small run with a fault."""
        failure = search.shortest(fault)
        case = failure.outcome.case
        if isinstance(case, SavableCase):  # each of its runs takes seconds, which a known finding is not worth
            if fault.finding is None or self.arguments.verbose:
                case = shrink_case(case, search.part.shrinking_runs, has_time=self.has_time)
            return *case.tell(), case.to_json()
        subject = subject_of(search.part, self.verdicts.build, run, fault)
        failure = search.shrink(subject, fault) if self.has_time() else failure
        return failure.violation, failure.outcome.story(), to_json(subject, failure)

    def replay_command(self, path: Path) -> str:
        build = self.verdicts.build
        folder = [] if build.argument == build.version else ["--kafka", build.argument]
        return shlex.join(["logproof", "replay", str(path), *folder])


@contextmanager
def saved_subject(saved: SavedChoices, kafka: str | None) -> Iterator[Subject]:
    """The subject of a saved run, on the build that `kafka` names, or else on the version of the file.

    A file never names the code that runs: a folder must be given again. Raises UserError.
    """
    parts = list_parts(FOLDER)
    part = parts.get(saved.fuzzer.removeprefix(PREFIX))
    if part is None:
        saved.file.refuse(f"must be one of {', '.join(PREFIX + name for name in parts)}", "fuzzer")
    if kafka is None and not VERSION_PATTERN.fullmatch(saved.read_option("kafka")):
        saved.file.refuse("the run is of the build in a folder; name a build with --kafka", "options", "kafka")
    finding = saved.read_option("finding", Text | None)
    build = find_build(saved.read_option("kafka") if kafka is None else kafka)
    with part.start(build) as run:
        yield subject_of(part, build, run, FailureKind(guarantee="", property=saved.broken, finding=finding))
