"""The proof that replication refines the main spec of the log. It builds on the theorem of `replication_messages`."""

from dataclasses import replace
from typing import Any

from logproof.checkers.prove.every_size.clause_controls import Control
from logproof.checkers.prove.every_size.obligations import Part, Theorem
from logproof.checkers.prove.included import ProtocolProof
from logproof.checkers.prove.proofs.replication_messages import EVERY_SIZE as OF_MESSAGES
from logproof.checkers.prove.proofs.replication_messages import messages_theorem
from logproof.specs.language.instance import FIXED, at
from logproof.specs.log import partition_log
from logproof.specs.replication.whole_replication import with_clients
from logproof.specs.replication.whole_replication.proof import refinement

OWN_BUGS = {bug.name for bug in with_clients.SPEC.ablations}
CONSTANTS_OF_THE_LOG: tuple[Any, ...] = (
    partition_log.KEYS,
    partition_log.PRODUCERS,
    partition_log.CONSUMERS,
    *(bug for bug in partition_log.SPEC.ablations if bug.name not in OWN_BUGS),
)
"""The step property calls the actions of `partition_log`, which read these. Its other bounds are shared by name."""
SPEC = replace(with_clients.SPEC, declared=CONSTANTS_OF_THE_LOG)
ONE_RECORD = with_clients.NO_FAULTS | {"gaps": 1, "max_partition_epoch": 1, "consumers": 1}
REFINEMENT = refinement.refines_partition_log.__name__


def refinement_theorem(variant: str) -> Theorem:
    return Theorem(
        at(SPEC, variant, consumers=1),
        refinement.CONJUNCTS,
        step_properties=(refinement.refines_partition_log,),
        fixed=("consumers",),
        given=refinement.GIVEN,
        given_steps=refinement.GIVEN_STEPS,
        part=Part("replication_messages", messages_theorem(FIXED)),
    )


EVERY_SIZE = ProtocolProof(
    "replication_refines_log",
    refinement_theorem,
    clauses={
        "LOG-1.final": Control("acknowledged_when_appended", REFINEMENT, ONE_RECORD),
        "LOG-2.total": Control("log_end_is_read", REFINEMENT, ONE_RECORD),
        "REP-2.safe": Control("log_end_is_read", REFINEMENT, ONE_RECORD),
    },
    builds_on=(OF_MESSAGES,),
)
PROOFS = (
    EVERY_SIZE.as_proof(
        "What a producer and a consumer see of a replicated partition, at any of its brokers, is a run of "
        "`partition_log`.",
        ("elections are clean", "one consumer stands for each, since none affects a broker or another consumer"),
        supports=("LOG-7",),
    ),
)
