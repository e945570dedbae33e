"""A kept result depends on the code that its check has really run, however the check has got to that code."""

import os
import shutil
import subprocess
import sys

import pytest

from logproof.checkers.host.cache_key import inputs, prose
from logproof.checkers.verify.results.kept_results import KeptResults
from logproof.specs import catalogue
from tests.tree import ROOT

PROGRAM = """
import pathlib, sys
from logproof.checkers.host.worker_processes import prepare_processes
from logproof.checkers.verify.check import CheckOutcome, GuaranteeCheck
from logproof.checkers.verify.results.kept_results import KeptResults
from logproof.checkers.verify.results.runner import Resources, run_checks

def limit():
    return open("outside/limit").read()

def is_watched(file):
    return file.startswith(("model/", "checkers/simulator/known/"))

def run():
    STATEMENT
    return CheckOutcome("holds", "")

if __name__ == "__main__":
    prepare_processes(sys.argv[1])
    kept = KeptResults(pathlib.Path("results"))
    (result,) = run_checks([GuaranteeCheck("it", "", "", (), run, roots=())], Resources(workers=1), kept)
    print(result.outcome.verdict, result.is_kept, *filter(is_watched, kept._read("it").used.files))
"""


def run(folder, statement, preloaded="json", **variables):
    (folder / "program.py").write_text(PROGRAM.replace("STATEMENT", statement))
    command = [sys.executable, "program.py", preloaded]
    done = subprocess.run(command, cwd=folder, env=os.environ | variables, capture_output=True, text=True, check=True)  # noqa: S603
    return done.stdout.split()


@pytest.mark.parametrize("statement", ["import outside.ticks", "import runpy; runpy.run_path('outside/ticks.py')"])
def test_a_change_outside_the_model_repeats_a_check(tmp_path, statement):
    (tmp_path / "outside").mkdir()
    (tmp_path / "outside/ticks.py").write_text("STEP = 1")
    assert [run(tmp_path, statement) for _ in range(2)] == [["holds", "False"], ["holds", "True"]]
    (tmp_path / "outside/ticks.py").write_text("STEP = 22")
    assert run(tmp_path, statement) == ["holds", "False"]


def test_a_new_file_that_hides_a_standard_module_repeats_a_check(tmp_path):
    statement = "import colorsys; assert colorsys.rgb_to_hls"
    assert [run(tmp_path, statement) for _ in range(2)] == [["holds", "False"], ["holds", "True"]]
    (tmp_path / "colorsys.py").write_text("rgb_to_hls = 1")
    assert run(tmp_path, statement) == ["holds", "False"]


def test_a_module_of_the_model_counts_although_no_source_names_it(tmp_path):
    statement = "import pkgutil; pkgutil.resolve_name('.'.join(['logproof', 'model', 'theory', 'clocks']))"
    files = run(tmp_path, statement)
    assert ("model/theory/clocks.py" in files, "model/cluster/broker.py" in files) == (True, False)


def test_data_of_another_engine_counts_once_a_check_reads_it(tmp_path):
    name = "checkers/simulator/known/tombstones_removed_at_once.json"
    assert name in run(tmp_path, f"pathlib.Path({str(ROOT / name)!r}).read_text()")


def test_a_proof_that_a_name_is_constant_is_repeated_only_if_an_edit_sets_that_name(tmp_path):
    (tmp_path / "outside").mkdir()
    for name in ("__init__", "limits", "other"):
        (tmp_path / f"outside/{name}.py").write_text("LIMIT = 1")
    statement = (
        "from logproof.checkers.prove.programs.variables import why_no_constant\n"
        "    why_no_constant('LIMIT', 'outside/limits.py', is_code=False)"
    )
    assert run(tmp_path, statement) == ["holds", "False"]
    (tmp_path / "outside/other.py").write_text("LIMIT = 2")
    assert run(tmp_path, statement) == ["holds", "True"]
    (tmp_path / "outside/other.py").write_text("def raise_it():\n    limits.LIMIT = 3")
    assert run(tmp_path, statement) == ["holds", "False"]


def test_what_is_only_loaded_in_advance_does_not_count(tmp_path):
    files = run(tmp_path, "pass", preloaded="logproof.checkers.verify.preloaded")
    assert (files[0], "model/cluster/broker.py" in files) == ("holds", False)


IN_A_CHILD = """from logproof.checkers.host.worker_processes import process_pool
    with process_pool(1) as pool: pool.submit(limit).result()"""


@pytest.mark.parametrize(
    ("statement", "changed"),
    [
        ("limit()", "outside/limit"),
        ("exec(limit())", "outside/limit"),
        (IN_A_CHILD, "outside/limit"),
        ("pathlib.Path('outside/switch').exists()", "outside/switch"),
        ("list(pathlib.Path('outside').iterdir())", "outside/switch"),
        ("import contextlib\n    with contextlib.suppress(ImportError): import faster", "faster.py"),
        ("import os; os.getenv('LIMIT')", "LIMIT"),
    ],
    ids=["a file", "exec", "a child", "a missing file", "a folder", "an optional import", "a variable"],
)
def test_a_change_of_anything_that_a_check_has_read_repeats_it(tmp_path, statement, changed):
    (tmp_path / "outside").mkdir()
    (tmp_path / "outside/limit").write_text("1")
    assert [run(tmp_path, statement, OTHER=value)[1] for value in "12"] == ["False", "True"]
    if changed != "LIMIT":
        (tmp_path / changed).write_text("22")
    assert run(tmp_path, statement, LIMIT="22")[:2] == ["holds", "False"]


def write_limits(folder):
    for name in "first", "second":
        (folder / name).mkdir()
        (folder / name / "limit").write_text(name)


def test_a_switched_link_repeats_a_check_that_has_opened_only_its_target(tmp_path):
    write_limits(tmp_path)
    link = tmp_path / "current"
    link.symlink_to(tmp_path / "first")
    statement = f"(pathlib.Path({str(link)!r}).resolve() / 'limit').read_text()"
    assert [run(tmp_path, statement)[1] for _ in range(2)] == ["False", "True"]
    link.unlink()
    link.symlink_to(tmp_path / "second")
    assert run(tmp_path, statement)[:2] == ["holds", "False"]


@pytest.mark.parametrize(
    ("statement", "is_kept"), [("pathlib.Path('limit').absolute().read_text()", "False"), ("pass", "True")]
)
def test_another_working_folder_repeats_a_check_only_if_it_has_asked_for_that(tmp_path, statement, is_kept):
    write_limits(tmp_path)
    assert [run(tmp_path / "first", statement)[1] for _ in range(2)] == ["False", "True"]
    (tmp_path / "second/results").symlink_to(tmp_path / "first/results")
    assert run(tmp_path / "second", statement)[:2] == ["holds", is_kept]


@pytest.mark.parametrize("statement", ["import ctypes; ctypes.CDLL(None)", "import os; os.system('true')"])
def test_a_check_whose_reads_are_not_known_is_always_repeated(tmp_path, statement):
    assert [run(tmp_path, statement)[:2] for _ in range(2)] == [["holds", "False"]] * 2


def test_workers_run_the_code_of_their_program_also_within_a_second_checkout(tmp_path):
    (tmp_path / "second/logproof").mkdir(parents=True)
    (tmp_path / "second/logproof/__init__.py").write_text("open('imported', 'w')")
    (tmp_path / "program.py").write_text(PROGRAM.replace("STATEMENT", "pass"))
    subprocess.run([sys.executable, "../program.py", "json"], cwd=tmp_path / "second", check=True)
    assert not (tmp_path / "second/imported").exists()


def test_the_proof_of_a_main_spec_does_not_depend_on_the_model(tmp_path):
    statement = "from logproof.checkers.prove.proofs import main_specs; main_specs.PARTITION_LOG(deep=False)"
    assert run(tmp_path, statement, preloaded="logproof.model.deployment") == ["holds", "False"]


def test_a_check_records_the_functions_of_engines_and_the_modules_that_it_gets_by_name(tmp_path):
    statement = (
        "import importlib; importlib.import_module('logproof.checkers.verify.core')\n"
        "    importlib.import_module('logproof.specs.catalogue.guarantees').CLAUSES['OFF-1.kept'].sentence"
    )
    records = []
    for one in "pass", statement:
        run(tmp_path, one, preloaded="logproof.checkers.verify.preloaded")
        records.append(KeptResults(tmp_path / "results")._read("it").used)
        shutil.rmtree(tmp_path / "results")
    assert "run_one" in records[0].functions["checkers/verify/results/runner.py"]
    assert "groups_of" not in records[0].functions["checkers/verify/results/runner.py"]
    assert ["checkers/verify/core.py" in record.exposed for record in records] == [False, True]
    assert [prose.PART in record.functions[prose.FILE] for record in records] == [False, True]
    ranks = records[0].import_ranks
    importer, imported = ranks["checkers/verify/catalogue.py"], ranks["checkers/verify/fuzzing.py"]
    assert (importer[0] < imported[0], importer[1] > imported[1]) == (True, True)


@pytest.mark.parametrize("has_catalogue", [False, True])
def test_what_discovery_reads_counts_only_for_its_users(tmp_path, has_catalogue, monkeypatch):
    statement = "import logproof.checkers.prove.catalogue" if has_catalogue else "pass"
    run(tmp_path, statement, preloaded="logproof.checkers.verify.preloaded")
    used = KeptResults(tmp_path / "results")._read("it").used
    assert ("listing:{logproof.checkers}/prove/proofs" in used.inputs) == has_catalogue
    assert ("checkers/prove/proofs/quorums.py" in used.files) == has_catalogue
    assert has_catalogue or "specs/log/log_order.py" in used.functions
    assert used.inputs[inputs.INCLUDED_SPECS] == inputs.input_version(inputs.INCLUDED_SPECS)
    monkeypatch.setitem(catalogue.MODULES, "further", "log.further")
    assert used.inputs[inputs.INCLUDED_SPECS] != inputs.input_version(inputs.INCLUDED_SPECS)
