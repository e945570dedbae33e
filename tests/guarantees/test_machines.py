"""Each state machine catches a bug of its area within its default budget, and the failing run is shrunk."""

import pytest
from hypothesis import Phase

from logproof.checkers.simulator.shrinking.shrink import shrink
from tests.guarantees.machines import Transactions, run_machine
from tests.guarantees.test_log import Log
from tests.guarantees.test_offsets import Offsets
from tests.guarantees.test_rebalancing import Rebalancing
from tests.guarantees.test_replication import Replication

MACHINES = pytest.mark.parametrize("machine", [Log, Replication, Offsets, Rebalancing, Transactions])


@MACHINES
def test_a_machine_catches_its_control_and_the_engine_shrinks_its_events(machine):
    found = run_machine(machine, machine.control, phases=[Phase.generate], database=None)
    assert len(shrink(found.plan, found.violation, budget=60_000).plan) < len(found.plan) / 2


@pytest.mark.deep
@MACHINES
def test_hypothesis_shrinks_the_steps_of_a_machine(machine):
    first = run_machine(machine, machine.control, phases=[Phase.generate], database=None)
    assert len(run_machine(machine, machine.control, database=None).plan) < len(first.plan)
