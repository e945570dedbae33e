"""Each earlier release generates inputs. Today's code must give them the same verdicts, with the same keys of JSON."""

from collections import Counter
from contextlib import ExitStack, closing
from fnmatch import fnmatchcase

import pytest

from logproof.checkers.simulator.saved.old_properties import NARROWED, RETIRED
from logproof.specs.catalogue import NAMES
from tests.checkers.history.anomalies.groups import forms, runs
from tests.released.comparison import cases
from tests.released.comparison.release import (
    COMMITS,
    CORRECTIONS,
    ROOT,
    Difference,
    MissingCommitError,
    Release,
    compare,
    is_corrected,
    lost_keys,
    unpack,
)

TODAY = "today"
EACH_RELEASE = pytest.mark.parametrize("version", COMMITS)
EACH_SPEC = pytest.mark.parametrize("spec", NAMES)
PARTS = 8
EACH_PART = pytest.mark.parametrize("part", range(PARTS))
MAIN_SPECS = "whole_replication", "classic_group_offsets", "consumer_group_offsets", "group_offsets"


@pytest.fixture(scope="module")
def release(tmp_path_factory):
    """Gives the running release of a version."""
    started = {}
    with ExitStack() as processes:

        def start(version):
            if version == TODAY:
                return Release(version, ROOT)
            folder = tmp_path_factory.mktemp(f"release-{version}")
            return Release(version, unpack(COMMITS[version], folder / "checkout"), folder / "cache")

        def running(version):
            if version not in started:
                started[version] = processes.enter_context(closing(start(version)))
            return started[version]

        yield running


def assert_same(release, version, generated):
    comparison = compare(release(version), release(TODAY), generated)
    unexplained = [str(one) for one in comparison.differences if not is_corrected(one, version)]
    assert unexplained == [], "\n".join(unexplained)
    verdicts = Counter(comparison.verdicts.values())
    assert verdicts["error"] < verdicts.total() / 2, f"{version} refuses most of its own inputs: {comparison.verdicts}"
    return verdicts


def earlier_with(release, version, spec):
    if spec not in release(version).ask("spec_names"):
        pytest.skip(f"{version} has no spec {spec}")
    return release(version)


@EACH_RELEASE
def test_a_sample_of_each_kind(release, version, tmp_path):
    earlier = release(version)
    generated = [
        *cases.command_cases(cases.COMMANDS),
        *cases.counterexample_cases(earlier, cases.gallery_of(earlier, "group_offsets")[:1], tmp_path),
        *cases.saved_run_cases(earlier, cases.saved_runs_of(earlier)[::100], tmp_path),
        *cases.history_cases(earlier, ["--recipe=acks-1"], 0, tmp_path),
        *earlier.ask("scenario_cases")[::25],
        *({"name": f"replay/{file.stem}", "command": ["replay", file]} for file in cases.main_gallery_of(earlier)),
    ]
    for spec, seed in zip(MAIN_SPECS, (0, 1, 2, 0), strict=True):
        generated += earlier.ask("walk_cases", spec=spec, seeds=[seed], folder=tmp_path)
    for planted in (None, "member_stalls", "first_record_unprocessed", "commit_goes_back"):
        generated += cases.form_cases(earlier, planted, forms.single_changes()[::6], tmp_path)
    verdicts = assert_same(release, version, generated)
    assert verdicts["holds"] >= 15
    assert verdicts["violated"] >= 20


@EACH_RELEASE
def test_each_rule_still_exists_or_is_retired(release, version):
    """Saved runs and `--property` name rules."""
    earlier, later = release(version).ask("rules"), release(TODAY).ask("rules")
    assert earlier.keys() - later.keys() - RETIRED == set()
    reworded = {name for name in earlier.keys() & later.keys() if earlier[name] != later[name]}
    assert reworded - NARROWED == set(), "if such a rule finds less than it did, add it to NARROWED"


@EACH_RELEASE
def test_a_sample_of_the_programs_that_build_on_a_release(release, version, tmp_path):
    earlier = release(version)
    generated = [
        *(case for case in cases.project_cases() if case["name"] == "project/--save-runs"),
        *cases.edit_cases(),
        *earlier.ask("derived_cases", spec="group_offsets", folder=tmp_path),
        *cases.property_cases(earlier, [("classic-group", "generation_reused")]),
    ]
    assert_same(release, version, generated)


@pytest.mark.deep
@EACH_RELEASE
def test_projects_with_names_of_their_own(release, version):
    comparison = compare(release(version), release(TODAY), cases.project_cases())
    assert "holds" in comparison.verdicts.values()
    assert comparison.differences == []


@pytest.mark.deep
@EACH_RELEASE
def test_derived_specs(release, version, tmp_path):
    earlier = release(version)
    by_spec = (earlier.ask("derived_cases", spec=spec, folder=tmp_path) for spec in earlier.ask("spec_names"))
    assert_same(release, version, [case for of_spec in by_spec for case in of_spec])


@pytest.mark.deep
@EACH_PART
@EACH_RELEASE
def test_searches_for_one_property(release, version, part):
    earlier = release(version)
    assert_same(release, version, cases.property_cases(earlier, earlier.ask("fuzzers_with_bugs")[part::PARTS]))


@pytest.mark.deep
@EACH_SPEC
@EACH_RELEASE
def test_walks(release, version, spec, tmp_path):
    earlier = earlier_with(release, version, spec)
    with_each_bug = range(3, 4 * earlier.ask("bug_count", spec=spec), 4)
    seeds = sorted({*range(12 if spec in MAIN_SPECS else 3), *with_each_bug})
    assert_same(release, version, earlier.ask("walk_cases", spec=spec, seeds=seeds, folder=tmp_path))


@pytest.mark.deep
@EACH_SPEC
@EACH_RELEASE
def test_counterexamples(release, version, spec, tmp_path):
    earlier = earlier_with(release, version, spec)
    if not (files := cases.gallery_of(earlier, spec)):
        pytest.skip(f"the gallery of {version} has no counterexample of {spec}")
    assert_same(release, version, cases.counterexample_cases(earlier, files, tmp_path))


@pytest.mark.deep
@EACH_SPEC
@EACH_RELEASE
def test_searches_and_bounds(release, version, spec, tmp_path):
    earlier = earlier_with(release, version, spec)
    assert_same(
        release, version, [*cases.search_cases(earlier, spec, tmp_path), *earlier.ask("bound_cases", spec=spec)]
    )


@pytest.mark.deep
@pytest.mark.parametrize("spec", MAIN_SPECS)
@EACH_RELEASE
def test_z3_still_runs_each_action_at_given_sizes(release, version, spec):
    assert_same(release, version, cases.command_cases([f"prove {spec} --max-steps 1"]))


@pytest.mark.deep
@EACH_PART
@EACH_RELEASE
def test_saved_runs(release, version, part, tmp_path):
    earlier = release(version)
    assert_same(release, version, cases.saved_run_cases(earlier, cases.saved_runs_of(earlier)[part::PARTS], tmp_path))


@pytest.mark.deep
@EACH_PART
@EACH_RELEASE
def test_histories_of_the_reference(release, version, part, tmp_path):
    earlier = release(version)
    generated = cases.history_cases(earlier, [], part, tmp_path)
    for option in cases.recording_options(earlier, tmp_path)[part::PARTS]:
        generated += cases.history_cases(earlier, [option], 0, tmp_path)
    assert_same(release, version, generated)


@pytest.mark.deep
@pytest.mark.parametrize("planted", [None, *runs.HABITS, *runs.FAULTS])
@EACH_RELEASE
def test_forms_of_a_recording(release, version, planted, tmp_path):
    assert_same(release, version, cases.form_cases(release(version), planted, forms.single_changes(), tmp_path))


@pytest.mark.deep
@pytest.mark.parametrize("version", [version for version in COMMITS if version != "0.8"])
def test_scenarios(release, version):
    assert_same(release, version, release(version).ask("scenario_cases"))


@pytest.mark.deep
@EACH_RELEASE
def test_keys_of_other_commands(release, version):
    assert_same(release, version, cases.command_cases(cases.SLOW_COMMANDS))


# ----------------------------------------------------------------------------------------------------- the test itself


def stalls(earlier, folder):
    return cases.form_cases(earlier, "member_stalls", [forms.Form()], folder)


def dropped_records(earlier, folder):
    return cases.form_cases(earlier, "first_record_unprocessed", forms.single_changes(), folder)


def searches(earlier, folder):
    return cases.search_cases(earlier, "consumer_group_offsets", folder, "assignment_epoch_ignored")


def bounds(earlier, _):
    return earlier.ask("bound_cases", spec="consumer_group_offsets")


def walks(earlier, folder):
    return earlier.ask("walk_cases", spec="classic_group_offsets", seeds=[9, 10], folder=folder)


def classes(earlier, folder):
    return earlier.ask("walk_cases", spec="group_offsets", seeds=[0], folder=folder)


def keys(*_):
    return cases.command_cases(cases.COMMANDS)


@pytest.mark.deep
@pytest.mark.parametrize(
    ("generate", "breaks"),
    [
        (stalls, ["form/fault/member_stalls/*: violated -> holds*"]),
        (dropped_records, ["form/fault/first_record_unprocessed/*: violated -> holds*"]),
        (searches, ["search/*assignment_epoch_ignored*commits=1*: violated -> holds*"]),
        (bounds, ["bound/consumer_group_offsets/commits: effective -> no effect*"]),
        (walks, ["walk/*/steps: holds -> unknown*", "walk/*/fields: holds -> violated*"]),
        (classes, ["walk/*class: * -> error*lacks operator_create_topic*", "walk/*class: * -> error*TypeError*"]),
        (keys, [f"command/explore *: key /bounds/{name} -> gone*" for name in ("max_note", "max_interruptions")]),
    ],
    ids=lambda value: getattr(value, "__name__", ""),
)
def test_it_would_have_caught_what_release_0_9_broke(release, generate, breaks, tmp_path):
    comparison = compare(release("0.8"), release("0.9"), generate(release("0.8"), tmp_path))
    found = [str(one) for one in comparison.differences if not is_corrected(one, "0.8")]
    missed = [pattern for pattern in breaks if not any(fnmatchcase(text, pattern) for text in found)]
    assert missed == [], "\n".join(found)


@pytest.mark.deep
def test_it_would_have_caught_what_release_0_10_broke(release, tmp_path):
    earlier = release("0.9")
    generated = [
        *cases.project_cases(),
        *cases.edit_cases(),
        *earlier.ask("derived_cases", spec="group_offsets", folder=tmp_path),
        *cases.property_cases(earlier, [("classic-group", "generation_reused")]),
        *(case for case in earlier.ask("scenario_cases") if "'wait'" in case["name"]),
    ]
    differences = compare(earlier, release("0.10"), generated).differences
    kinds = {difference.case.partition("/")[0] for difference in differences}
    assert kinds == {"project", "edited", "derived", "property", "scenario"}


def test_a_missing_commit_is_an_error(tmp_path):
    with pytest.raises(MissingCommitError, match="needs the commit 0000000"):
        unpack("0000000", tmp_path)


def test_only_the_outermost_lost_key_counts_and_none_below_null():
    before = {"keys": ["/", "/a", "/a/", "/a/x", "/b", "/b/", "/b/y", "/c", "/c/", "/c/z"]}
    assert lost_keys(before, {"keys": ["/", "/a", "/a/", "/b"]}) == ["/a/x", "/c"]


def test_each_correction_has_a_reason_and_excuses_no_error():
    for entry in CORRECTIONS["corrected"]:
        assert entry.keys() == {"releases", "cases", "changes", "reason"}
        assert set(entry["releases"]) <= COMMITS.keys()
        assert len(entry["reason"].split()) >= 8
        for case in entry["cases"]:
            assert not any(is_corrected(Difference(case, "holds", "error"), version) for version in COMMITS)
