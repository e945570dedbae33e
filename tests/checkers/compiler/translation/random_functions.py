"""Random functions of the whole spec language, as source text: what compiled, symbolic and plain runs are compared on.

They are meant to be nasty, not sensible: numbers near the ends of 64 bits, indexes that call functions which write,
variables of generator expressions with the names of locals, records that are copied into each other.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence

import numpy as np

from tests.checkers.compiler.translation.random_modules import MODULES, reach_modules

PREAMBLE = """
from logproof.specs.language import (
    NONE, Array, Bag, Bool, Id, Int, Maybe, Nested, Record, Seq, SetOf, Spec, ablation, action, add, append, bound,
    contains, count, enabled, insert, is_full, is_subset, remove, take, truncate,
)

LIMIT = bound("limit", 3, low=1, high=5, doc="some number")
BROKEN = ablation("broken", "It does something else.")
TABLE = (2, -1, LIMIT, 7)
HUGE = (1 << 62) + 5


class Part(Record):
    a = Int(-8, 7)
    flag = Bool()
    some = SetOf(Int(0, 3))
    pair = Array(Int(-2, 2), 2)


class State(Record):
    x = Int(-128, 127)
    y = Int(0, 9)
    wide = Int({low}, {high})
    row = Array(Int(-5, 5), 3)
    parts = Array(Part, 2)
    part = Nested(Part)
    members = SetOf(Int(0, 5))
    seen = Maybe(Int(0, 3))
    queue = Seq(Int(-3, 3), 3)
    log = Seq(Part, 2)
    post = Bag(Part, 2)


def half(n: int, *, more: int = 1) -> int:
    return n // 2 + more


def bump(s: State) -> int:
    s.y += 1
    return s.y - 1


def pick(s: State, i: int) -> Part:
    s.x -= 1
    return s.parts[i]


def both(s: State, n: int) -> tuple[int, int]:
    return n - s.y, s.row[0]


def at_least(low: int):
    def check(s: State, more: int = LIMIT) -> bool:
        return s.x >= low - more

    return check


def guarded(step):
    def attempt(*parameters):
        return step(*parameters) if parameters[0] is not None else False

    return step


above = at_least(4)


@action(p=Int(0, 1))
def move(s: State, p: int) -> bool:
    if s.row[p] > 2:
        return False
    s.row[p] += 1
    return True
"""
"""The module that the functions are part of: a state of every type, and functions to call."""
NUMBERS = ("s.x", "s.y", "s.wide", "p", "p", "s.seen", "s.part.a", "LIMIT", "NONE", "len(s.queue)", "s.members")
CONSTANTS = ("0", "1", "2", "3", "-1", "7")
LARGE = ("63", "100", "HUGE", "(1 << 62)", "-(1 << 63)")
STEPS = ("-1", "-2", "1")
LOCALS = ("n", "m", "i", "k")
"""Locals and variables of loops alike."""
ARITHMETIC = ("+", "+", "+", "-", "-", "*", "//", "%", "<<", ">>", "&", "|", "^")
COMPARISONS = ("==", "!=", "<", "<=", ">", ">=")


class Writer:
    """Writes one function."""

    def __init__(self, seed: int, *, simple: bool = False) -> None:
        """`simple` functions leave out most of what can't be run on symbolic values."""
        self.chance = np.random.default_rng(seed)
        self.known: list[str] = []
        """The locals that have a value, most of the time."""
        self.depth = 2 if simple else 0
        self.operators = ("+", "-", "//", "%") if simple else ARITHMETIC
        self.constants = (*CONSTANTS, *LARGE) if not simple and self.rarely(0.25) else CONSTANTS

    def choose(self, options: Sequence[str]) -> str:
        """Any of them."""
        return options[int(self.chance.integers(len(options)))]

    def rarely(self, share: float) -> bool:
        """True now and then."""
        return bool(self.chance.random() < share)

    def one_of(self, *ways: Callable[[], str]) -> str:
        """Text written in any of some ways."""
        return ways[int(self.chance.integers(len(ways)))]()

    # ------------------------------------------------------------------------------------------------- expressions

    def index(self, end: int) -> str:
        """Mostly an index within an array."""
        if self.rarely(0.5):
            return str(int(self.chance.integers(end)))
        if self.rarely(0.1):
            return self.one_of(self.number, self.local)
        return self.one_of(lambda: f"p % {end}", lambda: f"{self.number()} % {end}", lambda: f"bump(s) % {end}")

    def local(self) -> str:
        """A local, rarely one that may have no value."""
        return self.choose(self.known if self.known and not self.rarely(0.01) else ["p"])

    def number(self) -> str:
        """An int."""
        self.depth += 1
        try:
            if self.depth > 4 or self.rarely(0.35):
                return self.one_of(lambda: self.choose(NUMBERS), lambda: self.choose(self.constants), self.local)
            return self.one_of(self.operation, self.operation, self.element, self.call, self.fold, self.chosen)
        finally:
            self.depth -= 1

    def operation(self) -> str:
        """Arithmetic."""
        operator = self.choose(self.operators)
        right = self.choose(("1", "2", "p", "3")) if operator in {"<<", ">>", "*"} else self.number()
        if self.rarely(0.2):
            return f"{self.choose(('-', '~', '+'))}({self.number()})"
        return f"({self.number()} {operator} {right})"

    def element(self) -> str:
        """What lies in an array, a table or a sequence."""
        return self.one_of(
            lambda: f"s.row[{self.index(3)}]",
            lambda: f"TABLE[{self.index(4)}]",
            lambda: f"{self.part()}.{self.choose(('a', 'flag', 'some'))}",
            lambda: f"{self.part()}.pair[{self.index(2)}]",
            lambda: f"s.queue[{self.index(2)}]",
        )

    def part(self) -> str:
        """A record."""
        return self.one_of(
            lambda: "s.part", lambda: f"s.parts[{self.index(2)}]", lambda: f"pick(s, {self.index(2)})", lambda: "mine"
        )

    def call(self) -> str:
        """A call of a function."""
        return self.one_of(
            lambda: f"half({self.number()})",
            lambda: f"half(more={self.number()}, n={self.number()})",
            lambda: "bump(s)",
            lambda: f"{self.choose(('abs', 'int'))}({self.number()})",
            lambda: f"{self.choose(('min', 'max'))}({self.number()}, {self.number()})",
            lambda: f"count({self.choose(('s.members', 's.part.some'))})",
            lambda: f"{self.choose(('insert', 'remove'))}({self.choose(('s.members', '5'))}, {self.index(5)})",
        )

    def fold(self) -> str:
        """A sum, or a least or greatest element."""
        default = f", default={self.choose(('0', '-3', 'p'))}" if self.rarely(0.7) else ""
        return self.one_of(
            lambda: f"sum({self.generator(self.number)})",
            lambda: f"{self.choose(('min', 'max'))}(({self.generator(self.number)}){default})",
        )

    def generator(self, element: Callable[[], str]) -> str:
        """A generator expression, whose variables may have the names of locals."""
        known, self.known = self.known, list(self.known)
        clauses = ""
        for _ in range(1 + self.rarely(0.2)):
            span, name = self.span(), self.choose(LOCALS)
            self.known.append(name)
            condition = f" if {self.truth()}" if self.rarely(0.3) else ""
            clauses += f" for {name} in {span}{condition}"
        text = f"{element()}{clauses}"
        self.known = known
        return text

    def span(self) -> str:
        """A short range."""
        return self.one_of(
            lambda: f"range({self.choose(('2', '3', 'LIMIT', 'p % 4', 's.y % 4', 'len(s.row)'))})",
            lambda: f"range({self.choose(('0', '-1', 'p % 4', 's.part.a'))}, {self.choose(('2', '3', 's.y % 4'))})",
            lambda: f"range({self.choose(('3', 's.y % 4'))}, {self.choose(('-1', '0'))}, {self.choose(STEPS)})",
            lambda: f"range({self.number()} % 4)",
        )

    def chosen(self) -> str:
        """One value or another."""
        return self.one_of(
            lambda: f"({self.number()} if {self.truth()} else {self.number()})",
            lambda: f"({self.number()} {self.choose(('and', 'or'))} {self.number()})",
            self.truth,
        )

    def truth(self) -> str:
        """A bool."""
        self.depth += 1
        try:
            if self.depth > 4:
                return self.choose(("s.part.flag", "BROKEN", "p > 0", "True"))
            return self.one_of(self.comparison, self.comparison, self.joined, self.quantified, self.query)
        finally:
            self.depth -= 1

    def comparison(self) -> str:
        """A comparison, maybe a chain."""
        text = f"{self.number()} {self.choose(COMPARISONS)} {self.number()}"
        return f"({text} {self.choose(COMPARISONS)} {self.number()})" if self.rarely(0.2) else f"({text})"

    def joined(self) -> str:
        """Truths taken together."""
        return self.one_of(
            lambda: f"(not {self.truth()})",
            lambda: f"({self.truth()} {self.choose(('and', 'or', '&', '|', '^', '==', '!='))} {self.truth()})",
        )

    def quantified(self) -> str:
        """`all` or `any`."""
        return f"{self.choose(('all', 'any'))}({self.generator(self.truth)})"

    def query(self) -> str:
        """Other queries."""
        return self.one_of(
            lambda: f"({self.number()} {self.choose(('in', 'not in'))} ({self.number()}, {self.number()}))",
            lambda: f"({self.number()} in {self.choose(('s.row', 's.queue', 'TABLE', 'range(-1, 3)'))})",
            lambda: f"contains({self.choose(('s.members', 's.part.some'))}, {self.index(5)})",
            lambda: f"is_subset(s.part.some, {self.choose(('s.members', '6'))})",
            lambda: f"enabled(move, s{self.choose(('', f', {self.index(2)}'))})",
            lambda: f"({self.part()} == {self.part()})",
            lambda: "above(s)",
            lambda: f"is_full({self.choose(('s.queue', 's.log', 's.post'))})",
            lambda: f"bool({self.number()})",
        )

    # -------------------------------------------------------------------------------------------------- statements

    def target(self) -> str:
        """A field to write."""
        return self.one_of(
            lambda: self.choose(("s.x", "s.y", "s.wide", "s.part.a", "s.part.flag", "s.seen")),
            lambda: f"s.row[{self.index(3)}]",
            lambda: f"{self.part()}.{self.choose(('a', 'flag'))}",
            lambda: f"{self.part()}.pair[{self.index(2)}]",
        )

    def value(self) -> str:
        """A number that most fields hold."""
        return self.number() if self.rarely(0.1) else f"{self.number()} % {self.choose(('2', '3'))}"

    def statements(self, indent: str, room: int) -> Iterator[str]:
        """Some statements."""
        for _ in range(int(self.chance.integers(1, 4))):
            yield from self.statement(indent, room)

    def statement(self, indent: str, room: int) -> Iterator[str]:
        """One statement, with what is in it."""
        way = int(self.chance.integers(12 if room else 8))
        if way < 2:
            name = self.choose(LOCALS)
            yield f"{indent}{name} = {self.one_of(self.number, self.number, self.truth)}"
            self.known.append(name)
        elif way < 4:
            yield f"{indent}{self.target()} {self.choose(('=', '=', '=', '+=', '-=', '*=', '|='))} {self.value()}"
        elif way == 4:
            yield f"{indent}{self.change()}"
        elif way == 5:
            yield f"{indent}{self.together()}"
        elif way == 6:
            yield f"{indent}{self.local()} {self.choose(('+=', '-=', '^='))} {self.number()}"
        elif way == 7:
            yield f"{indent}assert {self.truth()} or {self.truth()} or p < 2"
        else:
            yield from self.branches(indent, room - 1) if way < 10 else self.loop(indent, room - 1)

    def change(self) -> str:
        """A change of a container or a record."""
        return self.one_of(
            lambda: f"s.part = {self.part()}",
            lambda: f"s.parts[{self.index(2)}] = {self.part()}",
            lambda: f"mine = {self.part()}",
            lambda: f"append(s.queue, {self.value()})",
            lambda: f"append(s.log, {self.part()})",
            lambda: f"s.x = take(s.queue, {self.index(2)})",
            lambda: f"truncate({self.choose(('s.queue', 's.log'))}, {self.index(3)})",
            lambda: f"add(s.post).a = {self.value()}",
            lambda: f"take(s.post, {self.index(2)})" if self.rarely(0.3) else "bump(s)",
            lambda: "bump(s)",
        )

    def together(self) -> str:
        """Several values assigned at once."""
        return self.one_of(
            lambda: f"{self.target()}, {self.target()} = {self.value()}, {self.value()}",
            lambda: f"s.x, s.y = both(s, {self.number()})",
            lambda: "s.row[0], s.row[1] = s.row[1], s.row[0]",
        )

    def branches(self, indent: str, room: int) -> Iterator[str]:
        """An `if`; what only one branch assigns has no value after it."""
        known = list(self.known)
        yield f"{indent}if {self.truth()}:"
        yield from self.statements(f"{indent}    ", room)
        if self.rarely(0.3):
            yield f"{indent}    return {self.value()}"
        self.known = list(known)
        if self.rarely(0.4):
            yield f"{indent}else:"
            yield from self.statements(f"{indent}    ", room)
        self.known = known

    def loop(self, indent: str, room: int) -> Iterator[str]:
        """A `for`."""
        known, name = list(self.known), self.choose(LOCALS)
        yield f"{indent}for {name} in {self.span()}:"
        self.known.append(name)
        yield from self.statements(f"{indent}    ", room)
        if self.rarely(0.4):
            yield f"{indent}    if {self.truth()}:"
            yield f"{indent}        {self.choose(('break', 'continue', 'return False'))}"
            yield from self.statements(f"{indent}    ", room)
        self.known = known


def function(number: int, seed: int, *, simple: bool = False) -> str:
    """The source of one function."""
    writer = Writer(seed, simple=simple)
    lines = [f"@action(p=Int(0, 2))\ndef f{number}(s: State, p: int) -> int:", "    mine = s.parts[1]"]
    lines += writer.statements("    ", 1 if simple else 2)
    lines.append(f"    return {writer.one_of(writer.truth, writer.number, lambda: 'True')}")
    return "\n".join(lines)


def module(seeds: Sequence[int], wide: int = 100, *, simple: bool = False) -> str:
    """The source of a module with a function for each seed; `wide` is the end of its widest field."""
    functions = (reach_modules(function(k, seed, simple=simple), seed) for k, seed in enumerate(seeds))
    preamble = MODULES + PREAMBLE.replace("{low}", str(-wide)).replace("{high}", str(wide))
    return "\n\n\n".join([preamble, *functions]) + "\n"
