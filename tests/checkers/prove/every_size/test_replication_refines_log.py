"""The proof that replication refines the log may take its given properties from the theorem of replication."""

from dataclasses import replace

import pytest

from logproof.checkers.prove.every_size.obligations import Obligations
from logproof.checkers.prove.every_size.prover import Prover
from logproof.checkers.prove.included import read_table
from logproof.checkers.prove.logic.solving import USUAL
from logproof.checkers.prove.proofs.replication_refines_log import EVERY_SIZE, refinement_theorem
from logproof.specs.language.instance import FIXED


@pytest.mark.derived
@pytest.mark.parametrize(
    ("dropped", "action"), [("given", "replica_advance_log_start"), ("given_steps", "follower_truncate_in_gap")]
)
def test_the_given_properties_are_needed(dropped, action):
    def is_proved(theorem):
        *_, obligation = Obligations(theorem).of_section(action)
        return Prover(effort=USUAL).follows_at_last(obligation, read_table(EVERY_SIZE.file)[obligation.key])

    assert is_proved(refinement_theorem(FIXED))
    assert not is_proved(replace(refinement_theorem(FIXED), **{dropped: ()}))
