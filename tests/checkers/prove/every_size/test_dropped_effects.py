"""Each clause that a proof of a spec gives the letter P needs the effect that it promises."""

import pytest

from logproof.checkers.prove.catalogue import proofs
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.proofs import replication_messages
from logproof.specs.catalogue.guarantees import CLAUSES
from logproof.specs.replication.whole_replication import spec as whole_protocol

PROTOCOL_PROOFS = [proof.run for proof in proofs().values() if isinstance(proof.run, ProtocolProof)]
ONLY_FORBID = {clause.id for clause in CLAUSES.values() if clause.only_forbids}


def test_each_clause_that_promises_an_effect_has_a_control_without_it():
    clauses = {clause for proof in PROTOCOL_PROOFS for clause in proof.clauses}
    assert clauses - {clause for proof in PROTOCOL_PROOFS for clause in proof.effects} == ONLY_FORBID


@pytest.mark.parametrize("proof", PROTOCOL_PROOFS, ids=lambda proof: proof.name)
def test_an_effect_is_of_a_clause_of_its_proof_and_its_name_says_of_which_action(proof):
    assert proof.effects.keys() <= proof.clauses.keys()
    controls = {(effect.undo.__name__, effect.action) for effect in proof.effects.values()}
    assert len(controls) == len(dict(controls))


@pytest.mark.parametrize(
    ("proof", "clause", "bug"),
    [
        (proofs()["group_offsets"].run, "OFF-1.kept", "nothing_is_written"),
        (replication_messages.EVERY_SIZE, "REP-4", "log_is_not_truncated"),
    ],
)
def test_a_spec_that_does_nothing_is_not_proved(proof, clause, bug):
    (control,) = (one for one in proof.traced_controls(deep=False) if one.broken == bug)
    assert (control.failed, control.clauses) == (True, (clause,))


def test_the_verdict_names_the_actions_of_the_oracle_that_the_proof_leaves_out():
    assert proofs()["replication_messages"].left_out == ()
    proof = proofs()["replication_settings"]
    proved = {action.name for action in replication_messages.settings_theorem("fixed").instance.actions}
    assert set(proof.left_out) == {action.__name__ for action in whole_protocol.SPEC.actions} - proved
    assert ", without the actions controller_elect_uncleanly, " in proof.scope(deep=False)
