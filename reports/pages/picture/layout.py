"""The parts of a picture.

A frame is the state after a step. It has a box for each node, with a cell for each record or partition. A row is a
frame that differs from the one before, with the sentences of the steps since then.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import Final, Literal, NamedTuple

COLUMNS_MAX: Final = 8
COLOURS: Final = 6
CELL_WIDTH: Final = 34
PADDING: Final = 9
BOX_WIDTH_MIN: Final = 128
BOX_HEIGHT: Final = 70
ROWS_MAX: Final = 40
"""Of a longer run, the picture has the last rows."""
SENTENCES_MAX: Final = 6

CellStyle = Literal["present", "removed", "lost", "wrong"]
"""A cell that a step has removed is drawn once more. A lost one should be there, and a wrong one should not."""


class Cell(NamedTuple):
    """A record, or a partition."""

    column: int
    text: str
    detail: str
    colour: int
    style: CellStyle = "present"

    @property
    def left(self) -> int:
        return PADDING + self.column * CELL_WIDTH


@dataclass(frozen=True, slots=True)
class Box:
    """A replica, a member or a coordinator."""

    name: str
    status: str
    cells: tuple[Cell, ...]
    tag: str = ""
    is_leader: bool = False
    is_outside: bool = False
    """Whether it is outside of the ISR, or of the group."""
    mark: int | None = None
    """The column before which the high watermark is."""
    is_changed: bool = True

    @property
    def is_wrong(self) -> bool:
        return any(cell.style in ("lost", "wrong") for cell in self.cells)

    @property
    def mark_left(self) -> int:
        return PADDING + (self.mark or 0) * CELL_WIDTH - 2


class Frame(NamedTuple):
    """The state after a step, and what the step has changed, in words."""

    number: str
    action: str
    sentences: tuple[str, ...]
    boxes: tuple[Box, ...]


@dataclass(frozen=True, slots=True)
class PictureRow:
    """`lines` are the numbers of steps, each with a sentence. `action` is that of the last step."""

    lines: tuple[tuple[str, str], ...]
    action: str
    boxes: tuple[Box, ...]
    is_wrong: bool


class LegendItem(NamedTuple):
    """A sample, and what it means. Without a cell, the sample is the mark of the high watermark."""

    text: str
    cell: Cell | None = None


@dataclass(frozen=True, slots=True)
class Picture:
    """`summary` says what the picture shows to be wrong, or is empty."""

    summary: str
    legend: tuple[LegendItem, ...]
    rows: tuple[PictureRow, ...]
    box_width: int
    rows_left_out: int
    box_height: int = BOX_HEIGHT


def lay_out_frames(frames: Sequence[Frame], summary: str, legend: Sequence[LegendItem]) -> Picture:
    """A step that changes no box gets no row of its own, unless it is the last."""
    rows: list[PictureRow] = []
    lines: list[tuple[str, str]] = []
    before: tuple[Box, ...] = ()
    for frame in frames:
        lines += ((frame.number, sentence) for sentence in frame.sentences)
        lasting = tuple(map(without_removed, frame.boxes))
        if lasting == before and frame is not frames[-1]:
            continue
        if not rows and not frame.sentences and not any(box.cells for box in frame.boxes):
            before = lasting  # an empty start shows nothing
            continue
        if not frame.sentences:
            lines.append((frame.number, "The last step changes nothing that is drawn here." if rows else "The start."))
        boxes = tuple(replace(box, is_changed=not rows or box not in before) for box in frame.boxes)
        is_wrong = any(box.is_wrong and box.is_changed for box in boxes)
        rows.append(PictureRow(tuple(lines[-SENTENCES_MAX:]), frame.action, boxes, is_wrong))
        lines = []
        before = lasting
    shown = rows[-ROWS_MAX:]
    columns = max((cell.column + 1 for row in shown for box in row.boxes for cell in box.cells), default=0)
    width = max(BOX_WIDTH_MIN, 2 * PADDING + columns * CELL_WIDTH)
    return Picture(summary, tuple(legend), tuple(shown), width, rows_left_out=len(rows) - len(shown))


def without_removed(box: Box) -> Box:
    return replace(box, cells=tuple(cell for cell in box.cells if cell.style != "removed"))


def listed(names: Sequence[str]) -> str:
    """Names in a sentence. Of more than four, only the first and the last."""
    if len(names) > 4:
        return f"{names[0]} to {names[-1]}"
    return " and ".join(filter(None, (", ".join(names[:-1]), names[-1]))) if names else "nobody"


def sentence(subject: str, deeds: Sequence[str]) -> str:
    """What a node does in one step."""
    return f"{subject[0].upper()}{subject[1:]} {', and '.join(deeds)}."
