"""The settings of Apache Kafka 4.4, with their types, defaults and valid values.

A test writes definitions.tsv from the `ConfigDef`s of KafkaConfig, LogConfig, ProducerConfig, ConsumerConfig and
GroupConfig. Source of `parse`: ConfigDef.parseType.
Left out: validators other than ranges and lists of words.
"""

import re
from collections.abc import Mapping
from functools import cache
from numbers import Integral
from pathlib import Path
from typing import Final, NamedTuple

TABLE: Final = Path(__file__).with_suffix(".tsv")
ROLES: Final = "broker", "topic", "producer", "consumer", "group"
BITS: Final = {"SHORT": 16, "INT": 32, "LONG": 64}
WHOLE_NUMBER: Final = re.compile(r"[-+]?[0-9]{1,40}")
NUMBER: Final = re.compile(r"[-+]?([0-9]+\.?[0-9]*|\.[0-9]+)([eE][-+]?[0-9]+)?")
TRUTH_VALUES: Final = {"true": True, "false": False}
IN_ANY_CASE: Final = "(?i)"


class Definition(NamedTuple):
    """A row of the table. A field is empty if Kafka defines nothing for it."""

    kind: str
    default_text: str
    least: str
    most: str
    words: str
    """The valid texts, or items of a list, separated by bars. `IN_ANY_CASE` may precede them."""

    @property
    def default(self) -> object:
        return self.parse(self.default_text) if self.default_text or self.kind == "LIST" else None

    def parse(self, value: object) -> object:
        """A text or a value of Python as a bool, a number, a text or a tuple of texts.

        Raises ValueError with the requirement, which does not quote the value.
        """
        if self.kind == "LIST":
            items = value if isinstance(value, list | tuple) else str(value).split(",")
            return tuple(self.parse_word(item) for item in items if str(item).strip())
        if self.kind == "BOOLEAN":
            truth = bool(value) if value in (0, 1) else TRUTH_VALUES.get(str(value).strip().lower())
            if truth is None:
                raise ValueError("must be True or False")
            return truth
        if self.kind == "DOUBLE":
            if not NUMBER.fullmatch(str(value).strip()):
                raise ValueError("must be a number")
            return self.in_range(float(str(value)), float("inf"))
        if self.kind in BITS:
            is_whole = isinstance(value, Integral | str) and WHOLE_NUMBER.fullmatch(str(value).strip())
            if not is_whole:
                raise ValueError("must be a whole number")
            return self.in_range(int(str(value)), 1 << BITS[self.kind] - 1)
        return self.parse_word(value)

    def in_range(self, number: float, end: float) -> float:
        least = number_in(self.least) if self.least else -end
        most = number_in(self.most) if self.most else end - 1
        if not least <= number <= most:
            raise ValueError(f"must be at least {least}" if number < least else f"must be at most {most}")
        return number

    def parse_word(self, value: object) -> str:
        text = str(value).strip()
        if self.words.startswith(IN_ANY_CASE):
            text = text.lower()
        words = self.words.removeprefix(IN_ANY_CASE).split("|")
        if self.words and text not in words:
            raise ValueError(f"must be one of {', '.join(words)}")
        return text


def number_in(text: str) -> float:
    return int(text) if WHOLE_NUMBER.fullmatch(text) else float(text)


@cache
def definitions() -> Mapping[str, Mapping[str, Definition]]:
    """For each role, its settings by their names."""
    found: dict[str, dict[str, Definition]] = {role: {} for role in ROLES}
    for line in TABLE.read_text(encoding="utf-8").splitlines()[1:]:
        role, name, *columns = line.split("\t")
        found[role][name] = Definition(*columns, *[""] * (len(Definition._fields) - len(columns)))
    return found
