"""The fields that a declaration of nodes names, such as "replicas[self].log"."""

import re
from typing import Final, NamedTuple

from logproof.checkers.prove.translation.shapes import ArrayShape, Path, RecordShape, Shape
from logproof.specs.language import SpecError
from logproof.specs.language.fields import SELF

STEP: Final = re.compile(rf"(\w+)({re.escape(SELF)})?")


class FieldPath(NamedTuple):
    """A field, with all that is inside it."""

    text: str
    names: Path
    own_position: int | None = None
    """Which of the array indexes on the way must be the acting node, counted from 0. None if any index will do."""

    def contains(self, names: Path) -> bool:
        return names[: len(self.names)] == self.names

    def overlaps(self, other: FieldPath) -> bool:
        return self.contains(other.names) or other.contains(self.names)


def parse_field_path(text: str, state: Shape) -> FieldPath:
    """Raises SpecError unless the state has such a field."""
    path = FieldPath(text, ())
    shape = state
    indexes = 0
    for step in text.split("."):
        matched = STEP.fullmatch(step)
        fields = dict(shape.fields) if isinstance(shape, RecordShape) else {}
        if matched is None or matched[1] not in fields:
            choices = f"choose from {', '.join(fields)}" if fields else "the field before it is no record"
            raise SpecError(f"the nodes name the field {text!r}, but there is no {step!r}: {choices}")
        shape = fields[matched[1]]
        path = path._replace(names=(*path.names, matched[1]))
        if matched[2]:
            if not isinstance(shape, ArrayShape) or path.own_position is not None:
                raise SpecError(f"the nodes name the field {text!r}: write {SELF} once, and only after an Array")
            path = path._replace(own_position=indexes)
        while isinstance(shape, ArrayShape):
            shape = shape.element
            indexes += 1
    return path
