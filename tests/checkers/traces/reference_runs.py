"""Runs of the reference cluster, judged by the contracts alone."""

from logproof import check_trace
from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.fuzzers.components.harness import Harness
from logproof.checkers.fuzzers.components.quorum_network import QuorumNetwork
from logproof.checkers.simulator.bugs import bugs_of
from logproof.checkers.simulator.contract_trace.quorum import QuorumSteps
from logproof.checkers.simulator.contract_trace.writer import TraceWriter
from logproof.checkers.simulator.options import RunOptions
from logproof.checkers.simulator.plan import Replay
from logproof.checkers.simulator.profiles import simulate
from logproof.checkers.simulator.saved.file import known_run
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.quorum.observer import Observer
from logproof.model.quorum.quorum import Quorum

CONTRACTS = "log_contract", "isr_contract", "group_contract", "offsets_contract"


def run_of_seed(profile, seed, bug=None):
    return simulate(seed, RunOptions(profile, bugs_of(bug)), (TraceWriter,))


def run_of_bug(bug):
    """The short run that is kept for a bug, and then a time without faults."""
    plan = known_run(bug).read_plan(requires_all_steps=False)
    simulation = Simulation(Scenario(plan.system, checks=(TraceWriter,)))
    replay = Replay(simulation.state)
    for step in plan.steps:
        replay.take(step)
    if simulation.scheduler.error is None:
        replay.resume()
        simulation.heal(events_max=3000)
    return simulation


def judge(simulation):
    return check_trace(simulation.check(TraceWriter).end_trace(), *CONTRACTS)


def trace_of_quorum(seed, bug=None, events=1500):
    """A run of the quorum alone, under the faults and the operators of its fuzzer."""
    network = QuorumNetwork(Harness(choices_from_seed(seed), bug, announce=lambda _step: None))
    quorum = Quorum(network.settings, Observer(), network.effects)
    steps = QuorumSteps(quorum)
    for _ in range(events):
        network.schedule_effects()
        event = network.next_event(quorum.nodes)
        if quorum.perform(event, network.now):
            steps.log_event(event)
    return steps.lines
