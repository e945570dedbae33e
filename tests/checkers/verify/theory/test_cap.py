"""The CAP theorem: no protocol gets around it, and the ways out are found."""

from __future__ import annotations

import pytest
import z3

from logproof.checkers.prove.proofs.theory.cap import INITIAL, ONE, OTHER, PROOFS, UNKNOWN, protocol_exists
from logproof.checkers.simulator.experiments.cut_off import (
    CONFIGURATIONS,
    PARTITIONS,
    Outcomes,
    Side,
    cut_off,
)
from logproof.checkers.verify.theory.cap import is_linearizable, linearizable_protocols, responses_of
from logproof.model.theory.cap import Replicas, every_run


def test_no_protocol_is_available_and_linearizable_without_messages() -> None:
    (proof,) = PROOFS
    assert proof.run(deep=False).is_sound


def test_the_protocol_that_z3_finds_with_messages_works_in_plain_python() -> None:
    solver = z3.Solver()
    solver.add(protocol_exists(2, 1)[1])
    assert z3.sat == solver.check()
    found = solver.model()
    numbers = {found.eval(value).get_id(): number for number, value in enumerate((INITIAL, ONE, OTHER))}
    values = dict(enumerate((INITIAL, ONE, OTHER)))
    replicas = Replicas(
        start=tuple(map(found.eval, UNKNOWN.start)),
        write=lambda state, value: found.eval(UNKNOWN.write(state, values[value]), model_completion=True),
        read=lambda state: found.eval(UNKNOWN.read(state), model_completion=True),
        hear=lambda state, reported: found.eval(UNKNOWN.hear(state, reported), model_completion=True),
        respond=lambda state: numbers[found.eval(UNKNOWN.respond(state), model_completion=True).get_id()],
    )
    assert all(is_linearizable(responses_of(replicas, run, 1)) for run in every_run((1, 2), 2))


@pytest.mark.parametrize(("messages", "right"), [(0, (0, 512)), (1, (32, 8192))])
def test_small_protocols_are_right_only_with_a_message(messages: int, right: tuple[int, int]) -> None:
    assert right == linearizable_protocols(messages)


def test_acks_1_loses_what_a_leader_that_is_cut_off_has_acknowledged() -> None:
    safe, fast = (cut_off(PARTITIONS[0], configuration) for configuration in (CONFIGURATIONS[0], CONFIGURATIONS[2]))
    assert Outcomes(Side(0, 1), Side(0.9, 0.9), lost=0, outdated=41, is_linearizable=False) == safe
    assert (1, 200, False) == (fast.small.writes, fast.lost, fast.is_linearizable)


@pytest.mark.deep
def test_a_partition_that_cuts_nothing_contradicts_the_theorem() -> None:
    assert cut_off(PARTITIONS[0], CONFIGURATIONS[0], is_cut=False).contradicts_cap
