"""Release 0.1 offered two small specs with inductive invariants. No included proof uses them."""

import pytest

from logproof.checkers.explore.explore import explore
from logproof.checkers.results.verdict import Holds
from logproof.specs.language.instance import at
from logproof.specs.offsets.small import inductive_invariant as offsets_induction
from logproof.specs.replication.small.isr import inductive_invariant as replication_induction

pytestmark = pytest.mark.deep


def test_each_conjunct_of_offsets_holds():
    assert explore(at(offsets_induction.SPEC)).verdict == Holds()


def test_each_conjunct_of_replication_holds():
    exploration = explore(at(replication_induction.SPEC, replicas=3, log_size=2, max_records=2, max_leader_epoch=2))
    assert (exploration.verdict, exploration.distinct_states) == (Holds(), 917_953)
