"""Runs a user's function and the rules on every path that the groups of a size lead to.

The function gets real lists and strings. Only generations and numbers of partitions are symbolic values, and code that
could tell them from ints stops the proof. An error on a path is only a suspicion, which a run on plain values decides.
"""

import ast
import inspect
import traceback
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from types import FunctionType
from typing import Any, Final, NoReturn

import z3

from logproof.checkers.assignors.promises import ALWAYS, BALANCES, RULES, Rebalance
from logproof.checkers.assignors.proofs.symbolic_groups import FormerOwners, UnknownGroup, claim
from logproof.checkers.assignors.subject import ProofAttempt
from logproof.checkers.prove.claims import numbers, solver_with
from logproof.checkers.prove.symbolic.forks import using_forks
from logproof.checkers.prove.symbolic.paths import Infeasible, Paths
from logproof.checkers.prove.symbolic.values import Restrictions, SymbolicInt, restricted
from logproof.model.group.assignors.assignment import Group
from logproof.specs.language import SpecError
from logproof.systems.assignors.assignor_function.any_balance import (
    UnequalIterations,
    kept_balances,
    progressions,
)
from logproof.systems.assignors.assignor_function.any_partitions import (
    Unsupported,
    is_witness_valid,
    with_ranges,
    witness_range,
)
from logproof.systems.assignors.assignor_function.known_code import unknown_construct
from logproof.systems.assignors.assignor_function.named_numbers import numbers_in
from logproof.systems.assignors.assignor_function.partition_loops import LoopNames, independent_ranges
from logproof.systems.assignors.plain_function import PlainFunction

SIZES: Final = ((2, (1,)), (2, (2,)), (2, (1, 1)), (3, (2,)), (3, (3, 3)), (4, (3, 3)))
"""The groups to prove: the number of members, and the number of partitions of each topic."""
SIZES_OF_ANY_PARTITIONS: Final = ((1, 1), (2, 1), (3, 1), (4, 1), (5, 1), (2, 2))
"""The numbers of members and of topics."""
PATHS: Final = 700
"""The budget of paths for all sizes of one stage together."""
INDEX_MAX: Final = 16
"""An unknown index has a path for each value. This many suffice to choose a member."""
PARTITIONS_MAX: Final = 200_000
"""The limit on the partitions of a topic in a counterexample, since the counterexample must be run."""


class OutOfPaths(Exception):
    """The budget is spent."""


class ModelForks:
    """Decides every condition as a model of Z3 does."""

    def __init__(self, model: z3.ModelRef) -> None:
        self._model = model

    def decide(self, condition: z3.BoolRef) -> bool:
        return bool(z3.is_true(self._model.eval(condition, model_completion=True)))

    def number(self, value: Any) -> int:
        """The value of a number, known or not."""
        if isinstance(value, SymbolicInt):
            return int(self._model.eval(value.term, model_completion=True).as_long())
        return int(value)


def refuse_conversion() -> NoReturn:
    """Stands in for what would give a symbolic number another meaning than an int has."""
    raise Unsupported("an unknown number is hashed or turned into text")


class FunctionProver:
    """Proves rules for a function. `on_path` is called before each path, so that the caller can limit its time."""

    def __init__(self, plain: PlainFunction, on_path: Callable[[], object], *, is_cooperative: bool) -> None:
        self._plain = plain
        self._on_path = on_path
        self._is_cooperative = is_cooperative
        self._attempt = ProofAttempt()
        self._open_rules: list[str] = []
        """The rules that are still to be proved. None is left once `ends` or `valid` has failed."""
        self._paths_left = 0
        self._file, self._tree = source_of(plain.function)

    def prove(self, rules: Sequence[str], factor: int = 1) -> ProofAttempt:
        """Try larger and larger sizes, within `factor` times the usual number of paths."""
        self._open_rules = list(rules)
        # Each stage, by how its note begins if it gives up.
        stages = {
            "Z3 stops": self._prove_sizes,
            "The proof for any number of partitions stops": self._prove_any_validity,
            "The proof of balance for any number of partitions stops": self._prove_any_balance,
        }
        with restricted(Restrictions(INDEX_MAX, on_conversion=refuse_conversion)):
            for note_start, stage in stages.items():
                self._paths_left = PATHS * factor
                try:
                    stage()
                except OutOfPaths:
                    if not self._attempt.sizes:
                        self._attempt.notes.append(f"{note_start}: even the smallest group has too many paths.")
                except Unsupported as error:
                    self._attempt.notes.append(f"{note_start}{self._place_of(error.__cause__ or error)}: {error}.")
                    break
        self._attempt.numbers += [
            number for number in numbers_in(self._plain.function, self._file) if INDEX_MAX <= number < PARTITIONS_MAX
        ]
        return self._attempt

    def _prove_sizes(self) -> None:
        for members, partitions in SIZES:
            size = f"{members} x {'+'.join(map(str, partitions))}"
            unknown = UnknownGroup(members, partitions, FormerOwners.ANY)
            self._prove_size(size, unknown, partition_counts=(), check=self._check_rules)

    def _prove_any_validity(self) -> None:
        function = self._plain.function
        if not isinstance(function, FunctionType) or self._plain.takes_racks or "valid" not in self._open_rules:
            return
        self._refuse_reflection()
        call = self._caller_with(witness_range)

        def check(group: Group) -> dict[str, bool]:
            return {"ends": True, "valid": is_witness_valid(group, call(group))}

        for members, topics in SIZES_OF_ANY_PARTITIONS:
            self._prove_any_size(members, topics, check)

    def _prove_any_balance(self) -> None:
        def check_with(period: int) -> Callable[[Group], dict[str, bool]]:
            call = self._caller_with(partial(progressions, period))
            return lambda group: kept_balances(group, call(group), self._open_rules)

        for members, topics in SIZES_OF_ANY_PARTITIONS:
            is_valid = name_of_any_size(members, topics) in self._attempt.sizes.get("valid", ())
            if not is_valid or set(BALANCES).isdisjoint(self._open_rules):
                return
            try:  # whole ranges are much easier for Z3 than their remainder classes
                self._prove_any_size(members, topics, check_with(period=1))
            except UnequalIterations:
                self._prove_any_size(members, topics, check_with(period=members))

    def _caller_with(self, stand_in: Callable[[Any, Any, int], Iterable[Any]]) -> Callable[[Group], Any]:
        """Calls the function with unknown claims, and with a stand-in for the ranges of its independent loops."""
        function = self._plain.function
        assert isinstance(function, FunctionType)
        loops: dict[int, LoopNames] = {}
        nodes = () if self._tree is None else ast.walk(self._tree)
        for node in nodes:
            if isinstance(node, ast.FunctionDef) and node.lineno == function.__code__.co_firstlineno:
                loops = independent_ranges(node)
        copy = PlainFunction(with_ranges(function, loops, stand_in))
        copy.fields_read = self._plain.fields_read

        def call(group: Group) -> Any:
            members = tuple(replace(member, owned=UnknownClaims()) for member in group.members)
            return copy.call(Group(members, group.topics))

        return call

    def _prove_any_size(self, members: int, topics: int, check: Callable[[Group], dict[str, bool]]) -> None:
        unknown = UnknownGroup(members, (0,) * topics, FormerOwners.ANY)  # `group_of` replaces the zeros
        self._prove_size(name_of_any_size(members, topics), unknown, numbers("partitions of t", topics), check)

    def _check_rules(self, group: Group) -> dict[str, bool]:
        """Whether each open rule that applies is kept."""
        rebalance = Rebalance(self._plain, group, is_cooperative=self._is_cooperative)
        violations = {name: RULES[name](rebalance) for name in self._open_rules}
        result_again = self._plain(group)
        _, first_result = rebalance.rounds[0]
        if result_again != first_result:
            self._attempt.sizes.clear()
            raise Unsupported("the function gives different results for the same group")
        return {name: not problem for name, problem in violations.items() if problem is not None}

    def _prove_size(
        self,
        size: str,
        unknown: UnknownGroup,
        partition_counts: Sequence[SymbolicInt],
        check: Callable[[Group], dict[str, bool]],
    ) -> None:
        if "valid" not in self._open_rules:
            return
        fields_read = self._plain.fields_read - {"generation"}  # generations are always unknown
        unknown = replace(unknown, may_be_static="instance_id" in fields_read, has_racks="rack" in fields_read)
        assumptions = assumptions_of(unknown, partition_counts)
        make_group = partial(group_of, unknown, partition_counts)
        errors: list[BaseException] = []
        outcomes = Paths((), assumptions).outcomes(self._run_path, make_group, check, errors)
        for outcome in outcomes:
            if not all(outcome.returned.values()):
                self._suspect(make_group, [*assumptions, *outcome.condition], partition_counts)
        if errors:
            raise Unsupported(describe_stop(errors[0])) from errors[0]
        if self._paths_left < 0:
            raise OutOfPaths
        if "generation" in self._plain.fields_read:
            self._refuse_reflection()
        if self._plain.fields_read - {"generation"} != fields_read:  # it has read a field that was not unknown
            self._prove_size(size, unknown, partition_counts, check)
            return
        for name in self._open_rules:
            if any(name in outcome.returned for outcome in outcomes):
                self._attempt.sizes.setdefault(name, []).append(size)

    def _run_path(
        self, make_group: Callable[[], Group], check: Callable[[Group], dict[str, bool]], errors: list[BaseException]
    ) -> dict[str, bool]:
        self._paths_left -= 1
        if not self._open_rules or self._paths_left < 0:
            return {}  # the remaining paths end at once, and the counterexamples so far are kept
        self._on_path()
        try:
            is_kept_by_rule = check(make_group())
        except Infeasible:
            raise
        except (Exception, SystemExit) as error:  # noqa: BLE001 - the user's code may raise anything
            errors.append(error)
            is_kept_by_rule = {"ends": False}
        is_sound = all(is_kept_by_rule.get(name, True) for name in ALWAYS)
        self._open_rules = [name for name in self._open_rules if is_sound and is_kept_by_rule.get(name, True)]
        return is_kept_by_rule

    def _suspect(
        self, make_group: Callable[[], Group], facts: list[z3.BoolRef], partition_counts: Sequence[SymbolicInt]
    ) -> None:
        """Add a group that meets the facts to the suspects, with small topics if possible."""
        for limit in (8, 1000, PARTITIONS_MAX):
            solver = solver_with([*facts, *(count.term <= limit for count in partition_counts)])
            if solver.check() == z3.sat:
                self._attempt.suspects.append(plain_group(make_group, ModelForks(solver.model())))
                return
        self._attempt.notes.append(f"Z3 suspects a violation, but has no example within {PARTITIONS_MAX:,} partitions.")

    def _refuse_reflection(self) -> None:
        """Raise Unsupported if the function, or code that it can reach, could tell a symbolic number apart."""
        if construct := unknown_construct(self._plain.function):
            raise Unsupported(f"{construct}, which may treat an unknown number differently from an int")

    def _place_of(self, error: BaseException) -> str:
        lines = [frame.lineno for frame in traceback.extract_tb(error.__traceback__) if frame.filename == self._file]
        return f" at {Path(self._file).name}:{lines[-1]}" if lines else ""


class UnknownClaims(tuple[Any, ...]):
    """The claims of a member among any number of partitions."""

    __slots__ = ()

    def __iter__(self) -> NoReturn:
        raise Unsupported("it reads the claims, of which there may be any number")


def name_of_any_size(members: int, topics: int) -> str:
    """A size with any numbers of partitions, as reports show it."""
    return f"{members} x {'+'.join(['any'] * topics)}"


def describe_stop(error: BaseException) -> str:
    """Why a path has ended, without the error's message, which may have symbolic values."""
    if isinstance(error, SpecError):
        return "an unknown number is used as a length, or with something that is no int"
    return f"on unknown values, it raises {type(error).__name__}"


def source_of(function: Callable[..., object]) -> tuple[str, ast.Module | None]:
    """The file of a function, and its syntax if that can be read."""
    try:
        file = inspect.getfile(function)
        lines, _ = inspect.findsource(function)
        return file, ast.parse("".join(lines))
    except OSError, TypeError, SyntaxError:
        return "", None


def assumptions_of(unknown: UnknownGroup, partition_counts: Sequence[SymbolicInt]) -> list[z3.BoolRef]:
    """A topic has a partition, and a generation is a positive int32, or -1 for a member without claims."""
    facts = [*unknown.assumptions(), *(count.term >= 1 for count in partition_counts)]
    for member, generation in enumerate(unknown.generations):
        facts += [generation.term != 0, generation.term < 2**31]
        facts += [
            z3.Implies(claim(member, partition).term, generation.term >= 1) for partition in unknown.all_partitions
        ]
    return facts


def group_of(unknown: UnknownGroup, partition_counts: Sequence[Any]) -> Group:
    """The group of the current path, with unknown numbers of partitions if there are `partition_counts`."""
    group = unknown.group()
    if not partition_counts:
        return group
    topics = (replace(topic, partitions=count) for topic, count in zip(group.topics, partition_counts, strict=True))
    return Group(group.members, tuple(topics))


def plain_group(make_group: Callable[[], Group], forks: ModelForks) -> Group:
    """The group that a model describes."""
    members = []
    with using_forks(forks):
        group = make_group()
        for member in group.members:
            generation = forks.number(member.generation)
            plain_member = replace(member, topics=tuple(member.topics), owned=tuple(member.owned))
            members.append(replace(plain_member, generation=generation if generation > 0 else None))
    topics = tuple(replace(topic, partitions=forks.number(topic.partitions)) for topic in group.topics)
    return Group(tuple(members), topics)
