"""Which of Kafka's rules have changed a failed run: its events go otherwise if their finding is corrected."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from logproof.checkers.results.excuses import collect_excuses
from logproof.checkers.results.violation import count_examined
from logproof.checkers.simulator.bugs import bugs_with
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.finding_needs import out_of_reach
from logproof.checkers.simulator.kafka_rules import RULES, idle_rules
from logproof.checkers.simulator.plan import Replay
from logproof.checkers.simulator.run import Run
from logproof.checkers.simulator.scenario import Scenario
from logproof.checkers.simulator.simulation import Simulation
from logproof.model.declarations.hooks import listener
from logproof.model.deployment import System
from logproof.model.protocol import OffsetCommitRequest, Request, RequestId, Response
lazy from logproof.specs.catalogue.findings import FINDINGS


class Responses(Check):
    """Notes what the brokers respond, and which offsets they are asked to commit."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.sent = list[object]()

    @listener
    def receive_request(self, _broker: int, _request_id: RequestId, request: Request, _now: int) -> None:
        if isinstance(request, OffsetCommitRequest):
            self.sent.append(request.offsets)

    @listener
    def send_response(self, _broker: int, _request_id: RequestId, response: Response) -> None:
        self.sent.append(response)


def describe_causes(simulation: Simulation) -> Iterator[str]:
    """For each such finding: what it is, its page, its remedy, and how to run without it."""
    findings = find_causes(simulation)
    yield from describe_known_faults(findings)
    if findings:
        yield f"to see whether that causes the failure, give the cluster corrected={findings}"


def describe_known_faults(findings: Iterable[str]) -> Iterator[str]:
    for name in findings:
        kind = "harmless rule" if name in bugs_with("is_harmless") else "known fault"
        yield f"a {kind} of Apache Kafka has changed this run: {name}"
        yield from describe_finding(name)


def describe_finding(name: str | None) -> Iterator[str]:
    """The title, the page and the remedy of a finding. Without a page, what its switch says, if it has one."""
    if page := next((finding for finding in FINDINGS if finding.name == name), None):
        yield f"  fault:      {page.title}"
        yield f"  page:       docs/findings/{page.link}, or `logproof findings {name}`"
        yield f"  remedy:     {page.remedy}"
    elif known := bugs_with("kafka_lacks").get(str(name)):
        yield f"  fault:      {known}"


def find_causes(failed: Simulation) -> list[str]:
    """The findings without which an event is impossible, or a client has another commit or response."""
    system = failed.scenario.system
    if not isinstance(system, System) or not system.kafka_rules:
        return []
    steps = failed.plan.steps
    idle = idle_rules(system.kafka_rules, failed.state.log_tracker.partitions.values())
    finding_of = {rule: RULES.get(rule, rule) for rule in system.kafka_rules if rule not in idle}

    def outcome_without(findings: Sequence[str]) -> object:
        rules = (*idle, *(rule for rule, finding in finding_of.items() if finding not in findings))
        simulation = Simulation(Scenario(replace(system, kafka_rules=rules), checks=(Responses,)))
        replay = Replay(simulation.state)
        is_possible = all(map(replay.take, steps))
        return is_possible, len(replay.steps), simulation.check(Responses).sent, simulation.deployment.seen

    def search(findings: list[str]) -> list[str]:
        if outcome_without(findings) == outcome:
            return []
        half = len(findings) // 2
        return search(findings[:half]) + search(findings[half:]) if half else findings

    with count_examined(), collect_excuses():  # these are dropped
        outcome = outcome_without(())
        return search(sorted(set(finding_of.values()) - out_of_reach(failed.state)))
