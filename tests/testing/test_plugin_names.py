"""Each option, marker and fixture of the plugin gives way to one of the project with the same name."""

import pytest

from logproof.outer_tools import PLUGINS, load
from logproof.testing import pytest_plugin
from logproof.testing.plugin_names import FIXTURES, MARKERS, OPTIONS

pytest_plugins = ["pytester"]
FLAGS = [f"--{option.name}" for option in OPTIONS]
OWN_OPTIONS = f"""
def pytest_addoption(parser):
    for flag in {FLAGS}:
        parser.addoption(flag, action="store_true")
"""
REGISTERS_PLUGIN = "def pytest_addoption(pluginmanager): pluginmanager.register(Plugin())"
SCENARIO = """
from logproof.simulator import start_cluster

def test_scenario():
    with start_cluster("orders"):
        pass
"""


def run(pytester, *arguments):
    return pytester.runpytest_subprocess("-p", "no:xdist", "-p", "no:benchmark", *arguments)


@pytest.mark.parametrize(("folder", "given"), [(".", []), (".", FLAGS), ("tests", FLAGS), ("project/unit", [])])
def test_a_project_keeps_its_own_options(pytester, folder, given):
    test = f"def test_own(request): assert [flag for flag in {FLAGS} if request.config.getoption(flag)] == {given}"
    pytester.makepyfile(**{f"{folder}/conftest": OWN_OPTIONS, f"{folder}/test_own": test})
    run(pytester, *given).assert_outcomes(passed=1)


def test_the_long_name_of_an_option_is_always_there(pytester):
    pytester.makepyfile(conftest=OWN_OPTIONS, test_scenario=SCENARIO)
    run(pytester, "--save-runs", "--logproof-save-runs", "runs").assert_outcomes(passed=1)
    assert len(list(pytester.path.glob("runs/*.html"))) == 1


def test_a_value_that_is_a_folder_does_not_hide_the_options_of_the_project(pytester):
    conftest = "def pytest_addoption(parser): parser.addoption('--own', action='store_true')"
    pytester.makepyfile(**{"tests/conftest": conftest, "tests/test_scenario": SCENARIO})
    runs = pytester.mkdir("runs")
    run(pytester, "--save-runs", "runs", "--own").assert_outcomes(passed=1)
    assert len(list(runs.glob("*.html"))) == 1


def test_a_conftest_can_load_the_plugin(pytester, monkeypatch):
    monkeypatch.setenv("PYTEST_DISABLE_PLUGIN_AUTOLOAD", "1")
    pytester.makepyfile(conftest=f"pytest_plugins = [{pytest_plugin.__name__!r}]", test_scenario=SCENARIO)
    pytester.runpytest_subprocess("--save-runs=runs").assert_outcomes(passed=1)


def test_a_project_keeps_its_own_markers_and_the_fixtures_of_its_plugins(pytester):
    defined = [pair for module in (pytest_plugin, *map(load, PLUGINS.values())) for pair in vars(module).items()]
    assert set(FIXTURES) == {name for name, value in defined if "Fixture" in type(value).__name__}
    names = *FIXTURES, "processes_seed"
    markers = [marker.partition("(")[0] for marker in MARKERS]
    fixtures = "".join(f"@pytest.fixture\ndef {name}(): return 'own'\n" for name in names)
    decorators = "".join(f"@pytest.mark.{marker}('own')\n" for marker in markers)
    test = f"import pytest\n{decorators}def test_own({', '.join(names)}): assert {{{', '.join(names)}}} == {{'own'}}"
    pytester.makeini("[pytest]\nmarkers =\n" + "".join(f"    {marker}: our own\n" for marker in markers))
    pytester.makepyfile(own_plugin=f"import pytest\n{fixtures}", test_own=test)
    pytester.syspathinsert()
    run(pytester, "-p", "own_plugin").assert_outcomes(passed=1)


@pytest.mark.parametrize(
    "plugin",
    [
        "@pytest.fixture(name='history')\ndef other_name(): return 'own'",
        "class Plugin:\n @pytest.fixture\n def history(self): return 'own'\n" + REGISTERS_PLUGIN,
    ],
    ids=["name", "class"],
)
def test_a_project_keeps_a_fixture_that_is_no_function_of_that_name(pytester, plugin):
    pytester.makepyfile(
        own_plugin=f"import pytest\n{plugin}", test_own="def test_own(history): assert history == 'own'"
    )
    pytester.syspathinsert()
    pytester.runpytest_inprocess("-p", "own_plugin", "-p", "no:asyncio").assert_outcomes(passed=1)


def test_a_project_may_list_our_marker_among_its_own(pytester):
    pytester.makeini("[pytest]\nmarkers = interleave: of logproof")
    test = "import pytest\nruns = []\n@pytest.mark.interleave(seeds=3)\nasync def test_it(): runs.append(1)\n"
    pytester.makepyfile(test_listed=f"{test}def test_after(): assert len(runs) >= 3")
    pytester.runpytest_subprocess("-p", "no:xdist").assert_outcomes(passed=2)
