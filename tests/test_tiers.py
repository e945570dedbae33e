"""Each test is in a tier, and at a release each tier keeps its budget. No test here measures a time."""

import json
import shutil

import pytest

from tests import tiers
from tests.tree import ROOT

pytest_plugins = ["pytester"]

BUDGETS = {"plain": 190, "ci": 1900}
"""In recorded seconds, without the checks of `verify`. Their budgets are in `tests/checkers/verify/test_budgets.py`."""
ADVICE = "run `python tools/regenerate.py times` on an idle machine"


@pytest.fixture
def tests_by_tier(request):
    if request.config.args_source is not pytest.Config.ArgsSource.TESTPATHS:
        pytest.skip("it needs all tests: pytest -m derived")
    by_tier = {}
    for item, tier in request.config.stash[tiers.TIERS].items():
        by_tier.setdefault(tier, []).append(item)
    return by_tier


@pytest.mark.derived
def test_each_case_has_a_recorded_time_and_so_a_tier(tests_by_tier):
    assert tiers.without_record(item for items in tests_by_tier.values() for item in items) == [], ADVICE


@pytest.mark.derived
@pytest.mark.parametrize("tier", BUDGETS)
def test_a_tier_keeps_its_budget(tier, tests_by_tier):
    assert 0 < tiers.recorded_seconds(tests_by_tier[tier]) <= BUDGETS[tier]


def test_the_listed_paths_exist():
    assert [path for path in (*tiers.PLAIN, *tiers.NEVER_SLOW) if not (ROOT / path.partition("::")[0]).exists()] == []


CONFTEST = """
import pytest
from tiers import *
def pytest_addoption(parser, own=pytest_addoption):
    own(parser)
    for name in "--bug", "--hypothesis-profile", "--benchmark-only":
        parser.addoption(name)
pytest_collection_modifyitems = pytest.hookimpl(tryfirst=True)(lambda config, items: select_tier(config, items))
"""
CASES = "import pytest\n@pytest.mark.parametrize('n', [1, 2])\ndef test_it(n): assert n\n"


@pytest.fixture
def selected_by(pytester, monkeypatch):
    """A project with one file of each tier. The second case of each has been slow."""
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    shutil.copytree(ROOT / "tools", pytester.path / "tools")
    pytester.makeini(f"[pytest]\ntestpaths = tests\nmarkers =\n slow\n derived\naddopts = -m '{tiers.USUAL_MARKERS}'")
    pytester.makepyfile(**{"tests/model/test_a": CASES, "tests/other/test_b": CASES, "tests/conftest": CONFTEST})
    shutil.copy(tiers.__file__, pytester.path / "tests")
    slow = dict.fromkeys(("tests/model/test_a.py::test_it[2]", "tests/other/test_b.py::test_it[2]"), 3)
    (pytester.path / "tests" / "times.json").write_text(json.dumps({"quick": {}, "slow": slow}))

    def select(*arguments):
        lines = pytester.runpytest_subprocess("-v", *arguments).outlines
        return [line.split("/test_")[1].split()[0].replace(".py::test_it", "") for line in lines if " PASSED" in line]

    return select


@pytest.mark.parametrize(
    ("arguments", "cases"),
    [([], ["a[1]"]), (["--tier", "ci"], ["b[1]"]), (["-m", "slow"], ["a[2]", "b[2]"]), (["tests/other"], ["b[1]"])],
)
def test_the_recorded_time_decides_the_tier(selected_by, arguments, cases):
    assert selected_by(*arguments) == cases


def test_plain_pytest_imports_no_other_file(selected_by, pytester):
    pytester.makepyfile(**{"tests/other/test_c": "raise ImportError"})
    assert selected_by() == ["a[1]"]


def test_a_test_of_a_derived_file_runs_only_on_request(selected_by, pytester):
    pytester.makepyfile(**{"tests/model/test_c": CASES.replace("@", "@pytest.mark.derived\n@")})
    assert (selected_by(), selected_by("-m", "derived")) == (["a[1]"], ["c[1]", "c[2]"])


def test_without_recorded_times_no_test_is_left_out(selected_by, pytester):
    (pytester.path / "tests" / "times.json").unlink()
    assert selected_by() == ["a[1]", "a[2]"]
