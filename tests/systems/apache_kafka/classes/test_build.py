"""Which jars of a source tree are checked, and how the drivers are fitted to them."""

import os
from dataclasses import replace
from pathlib import Path

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.results.verdict import UserError
from logproof.reports.gallery import FOLDER
from logproof.systems.apache_kafka.classes.adapter import ADAPTER, read_replacements
from logproof.systems.apache_kafka.classes.build import find_build
from logproof.systems.apache_kafka.classes.jvm import SOURCES, DriverError
from logproof.systems.apache_kafka.group_coordinator.kafka_coordinator import PROGRAM
from logproof.systems.apache_kafka.parts import list_parts

BROKER = "core/build/libs/kafka_2.13-4.4.0.jar"
MODULE = "metadata/build/libs/kafka-metadata-4.4.0.jar"


def build_of(folder, files):
    for name, text in {BROKER: "", **files}.items():
        Path(folder, name).parent.mkdir(parents=True, exist_ok=True)
        Path(folder, name).write_text(text, encoding="utf-8")
    return find_build(str(folder))


@pytest.mark.parametrize(
    ("copy", "content", "notes"),
    [
        ("core/build/dependant-libs-2.13.18/kafka-metadata-4.4.0.jar", "old", 1),
        ("core/build/dependant-libs-2.13.18/kafka-metadata-4.4.0.jar", "new", 0),
        ("metadata/build/libs/kafka-metadata-4.3.0.jar", "old", 1),
    ],
)
def test_the_jar_of_a_module_wins_over_a_copy(tmp_path, copy, content, notes):
    build = build_of(tmp_path, {MODULE: "new", copy: content})
    assert build.jars == (tmp_path / BROKER, tmp_path / MODULE)
    assert [copy in note for note in build.notes] == [True] * notes


@pytest.mark.parametrize(("folder", "seconds", "warnings"), [("main", 10, 1), ("main", -10, 0), ("test", 10, 0)])
def test_a_class_that_is_newer_than_its_jar_gets_a_warning(tmp_path, folder, seconds, warnings):
    compiled = f"metadata/build/classes/java/{folder}/org/A.class"
    build_of(tmp_path, {MODULE: "", compiled: ""})
    modified = (tmp_path / MODULE).stat().st_mtime + seconds
    os.utime(tmp_path / compiled, (modified, modified))
    found = find_build(str(tmp_path)).warnings
    assert [warning.startswith(f"{MODULE} is older than {compiled}") for warning in found] == [True] * warnings


def test_a_folder_with_only_the_clients_is_a_build(tmp_path):
    (tmp_path / "kafka-clients-2.7.0.jar").touch()
    assert find_build(str(tmp_path)).version == "2.7.0"


def test_a_fork_has_its_own_adapter(tmp_path):
    adapter = '\ufeff[before."4.4"]\r\na = "b"\n[before."4.10"]\nc = "d"\n[always]\ne = "f"'
    assert build_of(tmp_path, {ADAPTER.name: adapter}).replacements == (("c", "d"), ("e", "f"))


@pytest.mark.parametrize("text", ["[", "[allways]", "[always]\na = 1", "[before.next]", '[always]\n"" = "a"'])
def test_a_wrong_adapter_is_refused(tmp_path, text):
    with pytest.raises(UserError, match=ADAPTER.name):
        build_of(tmp_path, {ADAPTER.name: text})


def test_each_line_of_the_adapter_has_a_text_to_replace():
    sources = "".join(path.read_text(encoding="utf-8") for path in (*SOURCES.glob("*.java"), PROGRAM))
    for old, new in read_replacements(ADAPTER, "4.2.0"):
        assert old in sources
        sources = sources.replace(old, new)


@pytest.mark.real
def test_a_renamed_field_gives_no_verdict(kafka_build):
    build = replace(kafka_build, replacements=(('"offsetMetadataManager"', '"renamed"'),))
    with pytest.raises(DriverError, match="has no field renamed"), list_parts(FOLDER)["groups"].start(build):
        pass


FIXED_SINCE = "is REFUSED, where ASSIGNED would be right", "lacks a new producer id"
"""What KAFKA-20601 and KAFKA-20090 look like."""


@pytest.mark.real
@pytest.mark.parametrize("version", ["4.2.0", "4.3.0"])
@pytest.mark.parametrize("part", ["controller", "groups", "transactions"])
def test_the_drivers_fit_earlier_releases(version, part):
    try:
        build = find_build(version)
    except UserError as error:
        pytest.skip(str(error))
    with list_parts(FOLDER)[part].start(build) as run:
        outcomes = [run(choices_from_seed(seed)) for seed in range(4)]
    assert all(outcome.examined for outcome in outcomes)
    failures = (one for outcome in outcomes for one in (outcome, *outcome.further) if one.violation)
    new = [failure.violation for failure in failures if not failure.reached]
    unfixed = (violation for violation in new if not any(text in str(violation) for text in FIXED_SINCE))
    assert {violation.property for violation in unfixed} == set()
