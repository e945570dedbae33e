"""Each action of a main spec has a node, and uses only what that node can know unless it says why not."""

import pytest

from logproof.checkers.prove.locality import require_locality
from logproof.specs.catalogue import find_spec


@pytest.mark.parametrize(
    "name",
    ["whole_replication", "group_offsets", "classic_group_offsets", "consumer_group_offsets", "offset_coordinators"],
)
def test_only_the_declared_exceptions_are_not_local(name):
    assert require_locality(find_spec(name))
