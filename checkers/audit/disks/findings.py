"""What an audit of disks can find."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final, Literal

Severity = Literal["damage", "unknown", "note"]
KINDS: Final[Mapping[str, Severity]] = {
    "damaged batch": "damage",
    "cut-off batch": "damage",
    "offsets go back": "damage",
    "records are missing": "damage",
    "epochs go back": "damage",
    "wrong index": "damage",
    "damaged file": "damage",
    "sequence repeats": "damage",
    "hanging transaction": "damage",
    "replicas differ": "damage",
    "committed offset beyond the log": "damage",
    "not read": "unknown",
    "not decided": "unknown",
    "unfinished tail": "note",
    "uncommitted tail": "note",
    "open transaction": "note",
    "behind": "note",
}
OF_THE_PARTITION: Final = frozenset({"sequence repeats", "hanging transaction", "committed offset beyond the log"})
"""Damage that a faithful copy has, too. It does not count against the copy."""
SHOWN_MAX: Final = 5
"""How many findings of a kind are kept for a copy. The others are only counted."""


@dataclass(frozen=True, slots=True)
class Finding:
    """Something that is wrong or worth knowing, and where it is. `position` counts the bytes of the file."""

    kind: str
    file: Path
    text: str
    position: int | None = None
    offset: int | None = None

    @property
    def severity(self) -> Severity:
        """Whether it is damage, leaves the verdict open, or is no fault."""
        return KINDS[self.kind]

    @property
    def place(self) -> str:
        """The file, the position and the offset, as far as they are known."""
        parts = (("byte", self.position), ("offset", self.offset))
        return ", ".join([str(self.file), *(f"{name} {value}" for name, value in parts if value is not None)])


@dataclass
class Findings:
    """The findings of one copy: the first few of each kind, and how many there are."""

    shown: list[Finding] = field(default_factory=list)
    counts: Counter[str] = field(default_factory=Counter)

    def add(self, finding: Finding, more: int = 0) -> None:
        """Add a finding, and count `more` of its kind."""
        if self.counts[finding.kind] < SHOWN_MAX:
            self.shown.append(finding)
        self.counts[finding.kind] += 1 + more

    def has(self, severity: Severity) -> bool:
        """Whether some finding has a severity."""
        return any(KINDS[kind] == severity for kind in self.counts)

    @property
    def is_faithful(self) -> bool:
        """Whether nothing speaks against the copy itself."""
        return all(KINDS[kind] == "note" or kind in OF_THE_PARTITION for kind in self.counts)
