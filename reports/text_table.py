"""A table of texts that fits a given width.

Columns get their widths from their contents, and long cells are wrapped.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from itertools import zip_longest

SEPARATOR = " │ "
RULE = "─┼─"
NARROWEST = 13
"""The smallest width at which a cell is readable."""
LONGEST_WORD = 24
"""Each column is first made as wide as its longest word, up to this width. The remaining space is then distributed."""
SAMPLE = 100
"""The number of rows from which the widths are computed."""
LINE_COST = 10
"""The weight of a line of the table, compared with a line of a single cell."""
BREAKS_AFTER = "_(,."

Style = Callable[[str], str]


@dataclass(frozen=True, slots=True)
class Row:
    """A row of a table. `margin` is to the left of its first line, and `continuation_margin` of its other lines."""

    cells: tuple[str, ...]
    margin: str = ""
    continuation_margin: str = ""


def narrowest_table(columns: int, margin: int) -> int:
    """The smallest width at which a table with this many columns is readable."""
    return margin + columns * NARROWEST + (columns - 1) * len(SEPARATOR)


def widths_of(rows: Sequence[Row], width: int) -> list[int]:
    """Choose the widths of the columns so that the table is at most `width` wide and has few lines.

    Columns are widened one by one, always the one that saves the most lines.
    """
    columns = list(zip(*(row.cells for row in rows), strict=True))
    full_widths = [max(1, *map(len, column)) for column in columns]
    available = width - max(len(row.margin) for row in rows) - len(SEPARATOR) * (len(columns) - 1)
    if sum(full_widths) <= available:
        return full_widths
    widths = [min(full, max(_longest_word(column), 1)) for full, column in zip(full_widths, columns, strict=True)]
    while sum(widths) > available and max(widths) > NARROWEST:
        widest = widths.index(max(widths))
        widths[widest] -= 1
    sample = _Heights([column[:SAMPLE] for column in columns])
    while (wider := sample.widen(widths, full_widths, available - sum(widths))) is not None:
        widths = wider
    return widths


class _Heights:
    """Computes the number of lines of cells for different widths."""

    def __init__(self, columns: Sequence[Sequence[str]]) -> None:
        self.columns = columns
        self.cache: dict[tuple[int, int], list[int]] = {}

    def line_counts(self, column: int, width: int) -> list[int]:
        if (column, width) not in self.cache:
            self.cache[column, width] = [len(wrap(cell, width)) for cell in self.columns[column]]
        return self.cache[column, width]

    def cost(self, widths: Sequence[int]) -> int:
        """The weighted sum of the lines of the table and the lines of its cells."""
        heights = [self.line_counts(column, width) for column, width in enumerate(widths)]
        return sum(LINE_COST * max(row) + sum(row) for row in zip(*heights, strict=True))

    def widen(self, widths: Sequence[int], full_widths: Sequence[int], spare: int) -> list[int] | None:
        """Widen the column that saves the most lines per character. None if no column saves any."""
        cost = self.cost(widths)
        best: list[int] | None = None
        most_saved = 0.0
        for column, width in enumerate(widths):
            for more in range(1, min(spare, full_widths[column] - width) + 1):
                wider = [*widths[:column], width + more, *widths[column + 1 :]]
                saved = (cost - self.cost(wider)) / more
                if saved > most_saved:
                    best = wider
                    most_saved = saved
        return best


def _longest_word(cells: Sequence[str]) -> int:
    return max(1, *(min(len(word), LONGEST_WORD) for cell in cells for word in cell.split(" ")))


def lines_of(rows: Sequence[Row], widths: Sequence[int], styles: Sequence[Style]) -> list[str]:
    """The lines of a table. The first row is its header and has a rule below it. `styles` colours each column."""
    margin = max(len(row.margin) for row in rows)
    lines: list[str] = []
    for number, row in enumerate(rows):
        lines += _lines_of_row(row, widths, styles, margin)
        if number == 0:
            lines.append(" " * margin + RULE.join("─" * width for width in widths))
    return lines


def _lines_of_row(row: Row, widths: Sequence[int], styles: Sequence[Style], margin: int) -> Iterator[str]:
    """Yield as many lines as the highest cell of a row has."""
    wrapped = [wrap(cell, width) for cell, width in zip(row.cells, widths, strict=True)]
    for index, texts in enumerate(zip_longest(*wrapped, fillvalue="")):
        padded = [text.ljust(width) for text, width in zip(texts, widths, strict=True)]
        coloured = [style(text) if text.strip() else text for style, text in zip(styles, padded, strict=True)]
        left = row.margin if index == 0 else row.continuation_margin
        yield (left.ljust(margin) + SEPARATOR.join(coloured)).rstrip()


def wrap(text: str, width: int) -> list[str]:
    """Split a text into lines of at most `width`.

    Lines are broken at spaces, and words that are too long after `_`, `(`, `,` or `.`.
    """
    lines = [""]
    for word in text.split(" "):
        lines += _place_word(lines.pop(), word, width)
    return lines


def _place_word(line: str, word: str, width: int) -> list[str]:
    """Add a word to a line. Returns the resulting lines."""
    joined = f"{line} {word}" if line else word
    if len(joined) <= width:
        return [joined]
    done = [line] if line else []
    while len(word) > width:
        cut = max((index + 1 for index in range(width) if word[index] in BREAKS_AFTER), default=width)
        done.append(word[:cut])
        word = word[cut:]
    return [*done, word]
