"""The names of the files that failed tests keep."""

from logproof.testing.kept_files import name_of_file


def test_parameters_that_differ_only_in_punctuation_get_different_files():
    names = {name_of_file(f"test_a.py::test_b[x{mark}y]", ".jsonl") for mark in "/ :-"}
    assert len(names) == 4
    assert "test_a.py-test_b-x-y.jsonl" in names


def test_long_names_in_any_script_fit_the_file_system_and_stay_different(tmp_path):
    for letter in "aä確𠮷":
        for last in "12":
            (tmp_path / name_of_file(f"test_a.py::test_{letter * 300}{last}", ".brokers.jsonl.partial")).touch()
    assert len(list(tmp_path.iterdir())) == 8
