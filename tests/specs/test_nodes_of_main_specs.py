"""Each action of a main spec has a node, and the manual says how many use more than that node can know."""

import re

import pytest

from logproof.checkers.prove.locality import require_locality
from logproof.specs.catalogue import find_spec
from tests.tree import ROOT


@pytest.mark.parametrize(
    "name", ["whole_replication", "group_offsets", "classic_group_offsets", "consumer_group_offsets"]
)
def test_only_the_declared_exceptions_are_not_local(name):
    spec = find_spec(name)
    assert require_locality(spec)
    page = (ROOT / "docs/internals/architecture.md").read_text(encoding="utf-8")
    assert re.findall(rf"^\| `{name}` \| (\d+) \|", page, re.MULTILINE) == [str(len(spec.nodes.exceptions))]
