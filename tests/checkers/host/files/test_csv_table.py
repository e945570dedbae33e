"""A table gives the rows that were written, however it was saved."""

import csv
import io
from itertools import product

import pytest

from logproof.checkers.host.files.csv_table import DELIMITERS, find_header, read_rows, text_lines
from logproof.checkers.results.verdict import UserError
from tests.command_line import logproof


def rows_of(data, **options):
    lines = list(text_lines([data], "f"))
    return list(read_rows(lines, find_header(lines, lambda names: "key" in names), "f", **options))


def test_the_rows_that_python_writes_are_read():
    header = ["key", "size, in bytes"]
    rows = [[str(number), "".join(text)] for number, text in enumerate(product('aé ,;|\t"\n', repeat=3))]
    for delimiter, quoting, encoding in product(DELIMITERS, (csv.QUOTE_MINIMAL, csv.QUOTE_ALL), ("utf-8", "cp1252")):
        text = io.StringIO()
        writer = csv.writer(text, delimiter=delimiter, quoting=quoting)
        writer.writerows([["A title"], [], header, *rows[:2], ["", ""], header, *rows[2:]])
        assert [cells for _, cells, _ in rows_of(text.getvalue().encode(encoding))] == rows


def test_a_row_has_its_first_line_and_a_total_is_marked():
    rows = rows_of(b'title\nkey,size\nsum,"1\n"\nb,2\nTotal:,3\n')
    assert [(line, is_total) for line, _, is_total in rows] == [(3, False), (5, False), (6, True)]


def test_surplus_cells_are_refused_unless_the_last_column_is_a_text():
    assert rows_of(b"key;text\n1;a;b\n", ends_with_text=True) == [(2, ["1", "a;b"], False)]
    with pytest.raises(UserError, match='f, line 2: has 3 cells, and the header has 2; put cells with ";" in quotes'):
        rows_of(b"key;text\n1;a;b\n")


def test_calls_may_stand_below_a_long_title(tmp_path):
    title = f"{'a long title ' * 10}\n" * 50
    (tmp_path / "calls").write_text(f"{title}client,op,value,start,end\na,write,1,10,20\nb,read,2,30,40\n")
    assert logproof("check", tmp_path / "calls")[0] == 1
