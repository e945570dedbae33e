"""The names of the files that failed tests keep."""

from logproof.testing.kept_files import name_of_file


def test_parameters_that_differ_only_in_punctuation_get_different_files():
    names = {name_of_file(f"test_a.py::test_b[x{mark}y]", ".jsonl") for mark in "/ :-"}
    assert len(names) == 4
    assert "test_a.py-test_b-x-y.jsonl" in names
