"""Scripts are drawn, saved and refused without Java."""

import json
from typing import get_args

import msgspec
import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.specs.catalogue.guarantees import GUARANTEES
from logproof.systems.apache_kafka.command import FOLDER, select_parts
from logproof.systems.apache_kafka.parts import SERVERS, list_parts
from logproof.systems.apache_kafka.servers.plan import draw_script
from logproof.systems.apache_kafka.servers.script import API_KEYS, Action, Script
from logproof.systems.reproductions.apache_kafka.simulated import SCRIPTS
from logproof.systems.wire import codec
from tests.command_line import logproof

SMALL = {"topics": {"a": [[1]]}, "programs": [{"name": "p0", "family": "scripted producer"}]}


def test_the_default_seeds_and_the_findings_take_each_action_and_can_be_saved():
    scripts = [draw_script(choices_from_seed(seed), (4, 4)) for seed in range(SERVERS.runs["default"])]
    scripts += (create("bug") for create in SCRIPTS.values())
    assert {step.action for script in scripts for step in script.steps} == set(get_args(Action))
    assert msgspec.json.decode(msgspec.json.encode(scripts), type=list[Script]) == scripts


def test_the_keys_are_those_of_the_protocol():
    assert API_KEYS.items() <= codec.API_KEYS.items()


def test_the_servers_run_only_if_they_are_named():
    parts = list_parts(FOLDER)
    assert SERVERS not in select_parts(parts, (), frozenset(GUARANTEES))
    assert select_parts(parts, ["servers"], frozenset(GUARANTEES)) == [SERVERS]


@pytest.mark.parametrize(
    ("fields", "of_script", "message"),
    [
        ({"version": 4}, {}, "version = 4: a newer logproof"),
        ({"kafka": "/some/build"}, {}, "name a build with --kafka"),
        ({}, {"steps": [{"action": "kill", "host": "n5"}]}, "the host 'n5' must be one of n1, n2, n3, n7, p0"),
        ({}, {"steps": [{"action": "hold request", "subject": "Fech"}]}, "the API 'Fech' must be one of Produce, "),
        ({}, {"steps": [{"action": "tell", "host": "p0", "subject": "sned"}]}, "script.steps[0] = {"),
        ({}, {"steps": [{"action": "await output", "subject": "a\tb"}]}, "must be printable"),
        ({}, {"steps": [{"action": "tell", "host": "p0", "subject": "send a-1"}]}, "'a-1' must be one of a-0"),
        ({}, {"steps": [{"action": "tell", "host": "n1", "subject": "begin"}]}, "'n1' must be one of p0"),
        ({}, {"topics": {"a": [[4]]}}, "the broker 4 must be one of 1, 2, 3"),
        ({}, {"settings": {"metadata.log.dir": "data"}}, "name no file"),
    ],
)
def test_a_wrong_script_is_refused(tmp_path, capsys, fields, of_script, message):
    saved = {"format": "logproof-servers", "version": 1, "kafka": "4.4.0", "script": SMALL | of_script}
    (tmp_path / "run.json").write_text(json.dumps(saved | fields))
    assert logproof("replay", tmp_path / "run.json")[0] == 2
    assert message in capsys.readouterr().err


def test_a_finding_without_a_script_names_those_with_one(capsys):
    assert logproof("findings", "deaf-broker", "--reproduce", "--simulate")[0] == 2
    assert "these have: returning-leader, " in capsys.readouterr().err
