"""A step of a spec follows several rules. A wrong step is blamed on the clause of the rule that it breaks."""

import inspect
import re

import pytest

from logproof.checkers.simulator.reproduce import Search
from logproof.checkers.simulator.saved.file import known_run
from logproof.specs.catalogue.action_clauses import clauses_of, upholds
from logproof.specs.catalogue.guarantees import ID_PATTERN
from logproof.specs.followed import FOLLOWED_SPECS
from logproof.specs.language import SpecError
from logproof.specs.language.instance import at


@pytest.mark.parametrize(
    ("name", "action", "clause"),
    [
        ("truncate_to_own_high_watermark", "broker_read_metadata", "REP-4"),
        ("follower_state_kept_on_readd", "broker_read_metadata", "REP-3"),
        ("high_watermark_before_truncation", "follower_take_response", "REP-2"),
        ("partitions_kept_while_joining", "consumer_join", "GRP-2.eager"),
        ("high_watermark_is_furthest", "leader_advance_high_watermark", "REP-3"),
        ("high_watermark_below_min_isr", "leader_advance_high_watermark", "REP-3"),
        ("unfenced_fetch", "leader_handle_fetch", "REP-5.leader"),
        ("instance_joins_twice", "coordinator_handle_join", "GRP-3.unique"),
    ],
)
def test_the_wrong_field_or_the_refusing_guard_decides_the_clause(name, action, clause):
    violation = Search(action).reproduce(known_run(name).read_plan()).violation
    assert (violation.property, violation.clause) == (action, clause)


@pytest.mark.parametrize("spec", FOLLOWED_SPECS.values(), ids=FOLLOWED_SPECS)
def test_each_action_names_the_clauses_of_its_guards_and_only_fields_that_exist(spec):
    fields = {step for path, _ in at(spec).struct.leaves() for step in path}
    for action in spec.initial, *spec.actions:
        clauses = clauses_of(action)
        assert set(clauses.by_field) <= fields, action.__name__
        of_guards = re.findall(rf"return False  # ({ID_PATTERN})", inspect.getsource(action))
        assert set(of_guards) <= set(clauses.of_action), action.__name__


def test_an_action_cannot_name_a_clause_that_does_not_exist():
    with pytest.raises(SpecError, match=r"upholds OFF-1\.lost, which is no guarantee or clause"):
        upholds("OFF-1.lost")(lambda _: True)
