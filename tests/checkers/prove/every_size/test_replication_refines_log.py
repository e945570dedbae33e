"""The proof that replication refines the log may take its given properties from the theorem of replication."""

from dataclasses import replace

import pytest

from logproof.checkers.prove.every_size.obligations import Obligations
from logproof.checkers.prove.every_size.prover import Prover
from logproof.checkers.prove.included import read_table
from logproof.checkers.prove.logic.solving import USUAL
from logproof.checkers.prove.proofs.replication_messages import messages_theorem
from logproof.checkers.prove.proofs.replication_refines_log import EVERY_SIZE, refinement_theorem
from logproof.checkers.prove.translation.system import System
from logproof.specs.language.instance import FIXED
from logproof.specs.replication.whole_replication import spec as whole_protocol
from logproof.specs.replication.whole_replication import state


def test_the_theorem_of_replication_proves_each_given_property_without_fixing_a_bound():
    refinement, replication = refinement_theorem(FIXED), messages_theorem(FIXED)
    assert set(refinement.given) <= set(replication.state_predicates)
    assert set(refinement.given_steps) <= set(replication.step_predicates)
    assert replication.fixed == ()


def test_each_action_is_one_of_that_theorem_or_leaves_the_partition_alone():
    instance = refinement_theorem(FIXED).instance
    assert instance.spec.initial is whole_protocol.SPEC.initial
    system = System(instance)
    of_clients = [action for action in instance.spec.actions if action not in whole_protocol.ACTIONS]
    changed = {symbol for action in of_clients for symbol in system.step(action).after}
    written = {path[0] for path, symbol in system.state.symbols.items() if symbol in changed}
    assert written
    assert written.isdisjoint(state.State.fields)


@pytest.mark.parametrize(
    ("dropped", "action"), [("given", "replica_advance_log_start"), ("given_steps", "follower_truncate_in_gap")]
)
def test_the_given_properties_are_needed(dropped, action):
    def is_proved(theorem):
        *_, obligation = Obligations(theorem).of_section(action)
        return Prover(effort=USUAL).follows_at_last(obligation, read_table(EVERY_SIZE.file)[obligation.key])

    assert is_proved(refinement_theorem(FIXED))
    assert not is_proved(replace(refinement_theorem(FIXED), **{dropped: ()}))
