"""The table of settings is that of Apache Kafka. `pytest -m real --rewrite-scenarios` writes it."""

import re
import subprocess
from pathlib import Path

import pytest

from logproof.checkers.results.verdict import UserError
from logproof.checkers.simulator.scripted.settings.definitions import IN_ANY_CASE, TABLE, definitions, number_in
from logproof.specs.catalogue.findings import CURRENT_KAFKA
from logproof.systems.kafka_install import installed_jars, java

HEADER = "role\tname\ttype\tdefault\tleast\tmost\twords"
RANGE = re.compile(r"Range \[(-?[\d.]+),\.\.\.,?(-?[\d.]*)\]")
WORDS = re.compile(r"(CaseInsensitive)?Valid(?:String|List) (?:\(case insensitive\) )?\[(.+)\]")
TEXTS = (
    "",
    "x",
    "0",
    "-1",
    "-3",
    "+7",
    " 7 ",
    "1.5",
    "1e3",
    "1_000",
    "0x10",
    "TRUE",
    "false",
    "yes",
    "32768",
    "2147483648",
)


def ask_kafka(command, lines=()):
    try:
        words = [java(), "-cp", f"{installed_jars(CURRENT_KAFKA)}/*", Path(__file__).with_name("Definitions.java")]
    except UserError as error:
        pytest.skip(str(error))
    text = "".join(f"{line}\n" for line in lines)
    done = subprocess.run([*words, command], input=text, capture_output=True, text=True, check=True)  # noqa: S603
    return done.stdout.splitlines()


def row_of(line):
    *columns, validator = line.split("\t")
    if bounds := RANGE.fullmatch(validator):
        columns += bounds.groups()
    elif words := WORDS.fullmatch(validator):
        listed = "|".join(sorted(words[2].split(", ")))
        columns += "", "", IN_ANY_CASE + listed.lower() if words[1] else listed
    return "\t".join(columns).rstrip("\t")


@pytest.mark.real
def test_the_table_has_kafkas_definitions(request):
    wanted = "".join(f"{row}\n" for row in (HEADER, *map(row_of, ask_kafka("list"))))
    if request.config.getoption("--rewrite-scenarios"):
        TABLE.write_text(wanted, encoding="utf-8")
    assert TABLE.read_text(encoding="utf-8") == wanted


def is_taken(definition, text):
    try:
        definition.parse(text)
    except ValueError:
        return False
    return True


def texts_for(definition):
    bounds = (number_in(bound) + step for bound in (definition.least, definition.most) if bound for step in (-1, 0, 1))
    words = definition.words.removeprefix(IN_ANY_CASE).split("|")
    return *TEXTS, *map(str, bounds), *words, *map(str.upper, words), definition.default_text


@pytest.mark.real
def test_a_value_is_taken_if_and_only_if_kafka_takes_it():
    """Left out are free texts and lists, and the level of gzip, which has a validator of its own."""
    cases = [
        (role, name, text)
        for role, settings in definitions().items()
        for name, definition in settings.items()
        if (definition.words or definition.kind not in ("STRING", "LIST", "CLASS", "PASSWORD")) and "gzip" not in name
        for text in texts_for(definition)
        if text or definition.kind != "LIST"
    ]
    answers = ask_kafka("parse", map("\t".join, cases))
    ours = [str(is_taken(definitions()[role][name], text)).lower() for role, name, text in cases]
    assert set(answers) == {"true", "false"}
    assert [case for case, answer, own in zip(cases, answers, ours, strict=True) if answer != own] == []
