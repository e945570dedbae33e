"""What the theorems of a spec take for granted besides its steps: the fairness, and the values of its bounds.

Liveness says less if it assumes more fairness, or if its goal need no longer stay. A proof for every size says less if
a bound begins at a higher value. None of that is a formula about states, so it is stored as data.

Left out: a fair action that gets further steps. Its fairness then assumes more, too.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Final

import msgspec

from logproof.checkers.prove.translation.shapes import is_switch
from logproof.specs.language import Eventually, Include, Spec

ONCE: Final = "at least once"
RECURS: Final = "again and again"
STAYS: Final = "from some time on"
DEMANDS: Final = ONCE, RECURS, STAYS
"""When a goal must hold, the weakest demand first."""


class Liveness(msgspec.Struct, frozen=True):
    """What a liveness property demands, and what it assumes."""

    demand: str
    fairness: dict[str, bool]
    """Whether each fairness condition is strong."""


class Premises(msgspec.Struct, frozen=True):
    """The liveness properties of a spec, the `low` of each bound, and the bounds that are only 0 or 1."""

    liveness: dict[str, Liveness]
    lowest: dict[str, int]
    switches: list[str]
    proved: list[str] = []
    """The properties and the actions that the proof covers. Only searches check a spec's other properties."""
    fixed: dict[str, int] = {}
    """The bounds for which the proof covers only one value."""
    replaced: list[str] = []
    """The bounds and the ids of included specs that the whole replaces, such as `records.log_size=max_offset`."""

    def losses_from(self, stored: Premises) -> Iterator[str]:
        """A sentence for each further premise. The stored formulas notice a liveness property that is gone."""
        for name, old in stored.liveness.items():
            new = self.liveness.get(name, old)
            if DEMANDS.index(new.demand) < DEMANDS.index(old.demand):
                yield f"{name} claims less than it did; its goal must hold only {new.demand}"
            for actions, is_strong in new.fairness.items():
                if actions not in old.fairness or is_strong > old.fairness[actions]:
                    kind = "strong" if is_strong else "weak"
                    yield f"{name} claims less than it did; it now assumes {kind} fairness of {actions}"
        yield from self._losses_of_cover(stored)

    def _losses_of_cover(self, stored: Premises) -> Iterator[str]:
        for name in stored.proved:
            if name not in self.proved:
                yield f"the theorem claims less than it did; it no longer covers {name}"
        for name, value in self.fixed.items():
            if stored.fixed.get(name) != value and name in stored.lowest:
                yield f"the theorem claims less than it did; it now covers only {name}={value}"
        for replacement in self.replaced:
            if replacement not in stored.replaced:
                yield f"the theorem claims less than it did; it now covers only {replacement}"
        for name, low in stored.lowest.items():
            if self.lowest.get(name, low) > low:
                yield f"the theorem claims less than it did; it no longer covers {name}={low}"
            if name in self.switches and name not in stored.switches:
                yield f"the theorem claims less than it did; it no longer covers {name}=2"


def premises_of(spec: Spec, proved: Iterable[str], fixed: Mapping[str, int]) -> Premises:
    return Premises(
        liveness={eventually.name: liveness_of(eventually) for eventually in spec.liveness},
        lowest={bound.name: bound.low for bound in spec.bounds},
        switches=[bound.name for bound in spec.bounds if is_switch(bound)],
        proved=sorted(proved),
        fixed=dict(fixed),
        replaced=sorted(replacement for part in spec.parts for replacement in replacements_in(part)),
    )


def replacements_in(part: Include) -> Iterator[str]:
    label = part.under or part.name
    yield from (f"{label}.{name}={new!r}" for name, new in part.substitute.bounds.items())
    yield from (f"{label}.{kind}={new.kind}" for kind, new in part.substitute.ids.items())


def liveness_of(eventually: Eventually) -> Liveness:
    """Fairness of a group of actions neither implies that of a member nor follows from it, so each is a condition."""
    conditions: dict[str, bool] = {}
    for fair in eventually.fairness:
        names = sorted(action.__name__ for action in fair.actions)
        if fair.each is True:
            groups = [f"each step of {name}" for name in names]
        else:
            groups = [" or ".join(names) + "".join(f" for each {name}" for name in sorted(fair.each or ()))]
        conditions |= {group: fair.strong or conditions.get(group, False) for group in groups}
    if eventually.stays:
        return Liveness(STAYS, conditions)
    return Liveness(ONCE if eventually.once else RECURS, conditions)
