"""Runs of the reference cluster, judged by the contracts alone."""

from logproof import check_trace
from logproof.checkers.simulator.bugs import bugs_of
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.plan import Replay
from logproof.checkers.simulator.profiles import simulate
from logproof.checkers.simulator.saved.file import known_run
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from tests.systems.traces.contract_trace.quorum import QuorumTraceWriter
from tests.systems.traces.contract_trace.writer import TraceWriter

CONTRACTS = "log_contract", "isr_contract", "group_contract", "offsets_contract"


def run_of_seed(profile, seed, bug=None):
    return simulate(seed, RunOptions(profile, bugs_of(bug)), (TraceWriter,))


def run_of_bug(bug, writer=TraceWriter):
    """The short run that is kept for a bug, and then a time without faults."""
    plan = known_run(bug).read_plan(requires_all_steps=False)
    simulation = Simulation(Scenario(plan.system, checks=(writer,)))
    replay = Replay(simulation.state)
    for step in plan.steps:
        replay.take(step)
    if simulation.scheduler.error is None:
        replay.resume()
        simulation.heal(events_max=3000)
    return simulation


def judge(simulation):
    return check_trace(simulation.check(TraceWriter).end_trace(), *CONTRACTS)


def trace_of_quorum(seed, bug=None):
    """A random run of the controllers alone."""
    return simulate(seed, RunOptions("controllers", bugs_of(bug)), (QuorumTraceWriter,)).check(QuorumTraceWriter).lines


def trace_of_quorum_bug(bug):
    return run_of_bug(bug, QuorumTraceWriter).check(QuorumTraceWriter).lines
