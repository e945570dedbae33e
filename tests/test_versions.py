"""Release 0.10 comes after 0.9, although its text sorts before."""

import ast
import re
from dataclasses import replace

import pytest

from logproof.specs.catalogue import all_specs, find_spec
from logproof.specs.language.changes import ChangesSince
from logproof.specs.language.editions import edition_of, editions_of
from tests.test_plain_code import places_of
from tests.test_source_rules import sources
from tests.tree import ROOT

TEXT_OF_A_VERSION = re.compile(
    r"'\d+(\.\d+)+'|(\w+\.)?__version__|(\w+\.)*(edition|changes|since|counterexample)\.release"
)


def numbers_of(version):
    return tuple(map(int, version.split(".")))


def orders_a_version_as_text(node):
    if isinstance(node, ast.Compare) and any(isinstance(op, ast.Lt | ast.LtE | ast.Gt | ast.GtE) for op in node.ops):
        operands = [node.left, *node.comparators]
    elif isinstance(node, ast.Call) and getattr(node.func, "id", "") in ("sorted", "min", "max", "float"):
        operands = [getattr(argument, "elt", argument) for argument in node.args]
    else:
        return False
    return any(TEXT_OF_A_VERSION.fullmatch(ast.unparse(operand)) for operand in operands)


@pytest.mark.parametrize(
    "code", ['version < "0.9"', "saved >= __version__", "max(edition.release for edition in every)"]
)
def test_an_order_of_texts_is_recognised(code):
    assert any(map(orders_a_version_as_text, ast.walk(ast.parse(code))))


def test_no_source_orders_versions_as_text():
    assert places_of(orders_a_version_as_text, sources()) == []


def test_the_edition_of_0_9_lacks_what_came_after_0_10():
    spec = find_spec("group_offsets")
    spec = replace(spec, changes=(ChangesSince("0.10", added_actions=("transaction_commit",)), ChangesSince("0.9")))
    assert [edition.release for edition in editions_of(spec)] == ["", "0.10", "0.9"]
    assert edition_of(spec, "0.9").changes.added_actions == ("transaction_commit",)


def test_the_specs_and_the_changelog_have_the_newest_release_first():
    headings = re.findall(r"(?m)^## (\d+(?:\.\d+)+)", (ROOT / "CHANGELOG.md").read_text(encoding="utf-8"))
    assert headings
    for releases in headings, *([changes.release for changes in spec.changes] for spec in all_specs()):
        assert releases == sorted(releases, key=numbers_of, reverse=True)
