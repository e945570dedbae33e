"""What follows when the faults of a run have ended: first a majority of the nodes must do its work, and then all.

Source: VOPR of TigerBeetle (safety first, then liveness); RaftEventSimulationTest of Apache Kafka.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, replace
from typing import Final

from logproof.checkers.reference.cluster.checks import convergence
from logproof.checkers.reference.replication.rules import HEALTHY_CLUSTERS_SERVE
from logproof.checkers.results.excuses import Named, broken_if, collect_excuses
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.scope import NotExamined
from logproof.checkers.results.violation import Violation, count_examined
from logproof.checkers.simulator.check import Advance, Check
from logproof.checkers.simulator.network.links import both_ways, draw_order
from logproof.checkers.simulator.network.scheduler import LATENCY_MS_MAX
from logproof.checkers.simulator.run import Role, Run
from logproof.model.client.events import CreateTopic, DeleteTopic, GrowTopic, Vanish
from logproof.model.outside_events import OutsideRequest
from logproof.model.protocol import DeleteTopicsRequest, Error, TopicsResponse
from logproof.model.quorum import events
from logproof.model.quorum.node import Node
from logproof.specs.catalogue.assumptions import MAJORITY_STAYS, VOTERS_KEEP_DISKS
lazy from logproof.checkers.reference.quorum.mapping.quorum_oracle import ENTRIES, EPOCHS

A_MAJORITY_COMMITS = rule_of(
    "QUO-6",
    "a connected majority commits new entries",
    "convergence",
    unless=(VOTERS_KEEP_DISKS, MAJORITY_STAYS),
    control="follower_refuses_pre_votes",
)
CONTROLLERS_CONVERGE = rule_of(
    "QUO-6",
    "all nodes follow one leader, and commit its log",
    "convergence",
    unless=(VOTERS_KEEP_DISKS,),
    control="removed_leader_starts_no_election",
)
name_rules(globals())


# So many events without faults must be enough to converge.
EVENTS_MAX = 15_000
EVENTS_PER_PARTITION = 3_000
QUORUM_EVENTS_MAX = 3_000
LONG_TIMEOUTS_FACTOR: Final = 8
"""A system gets so many times more events while its timeouts run. If they have not ended then, it has no verdict."""
CLIENTS_OF_A_SMALL_RUN: Final = 8
"""With more clients, the same time takes more events, since each client sends heartbeats and fetches."""
MEMBERS_LEFT_MIN: Final = 2
CONTROLLER_REQUEST_ATTEMPTS: Final = 5


@dataclass(frozen=True, slots=True)
class ClusterHealing:
    """Lets a cluster and its clients converge."""

    run: Run
    checks: Sequence[Check]
    advance: Advance

    def draw_missing(self, protected: Collection[int]) -> tuple[int, ...]:
        """As many nodes as may be missing: less than half of the brokers, and less than half of the controllers."""
        missing: list[int] = []
        for role in (Role.BROKERS, Role.CONTROLLERS):
            nodes = [node for node in self.run.roles[role] if node not in protected]
            minority = (len(nodes) - 1) // 2
            missing += draw_order(self.run.choices, nodes)[:minority]
        return tuple(sorted(missing))

    def is_hopeless(self) -> bool:
        """Whether further faults would show little, since a partition is offline for good."""
        return bool(convergence.find_stalled(self.run))

    def advice_on_unknown(self) -> Iterator[str]:
        """A line for each usual cause of the verdict "unknown" that a healed run has."""
        run = self.run
        if stalled := convergence.find_stalled(run):
            names = ", ".join(str(run.log_tracker.places[number]) for number in stalled)
            yield (
                f"No leader can be elected for {names}. "
                "A killed broker may have lost records; `Stop` keeps it eligible."
            )
        pending = self.peek(()) if run.is_unconverged else None
        if pending is not None and pending.guarantee in convergence.REMOVALS_OF_OFFSETS:
            yield 'Offsets are removed sooner with group_settings={"offsets.retention.check.interval.ms": 100}.'

    def lose_members(self) -> None:
        """In each larger group, one consumer never comes back, so that others must get its partitions."""
        for group in self.run.system.cluster.groups:
            members = [member.client for member in convergence.members_of(self.run.deployment, group)]
            if len(members) > MEMBERS_LEFT_MIN:
                self.run.scheduler.perform(Vanish(members[-1]))

    def pending(self, missing: Collection[int]) -> Violation | None:
        """What a healthy system would still have to do. Clients count only if no node is missing."""
        stalled = convergence.find_stalled(self.run, missing)
        if missing:
            with collect_excuses():  # these are dropped: the partitions have not stalled by the run's own faults
                return convergence.find_pending(self.run, missing, stalled)
        return convergence.find_pending(self.run, missing, stalled) or self.clients_pending(stalled)

    def clients_pending(self, stalled: Collection[int] = ()) -> Violation | None:
        """What the clients of all kinds would still have to do, once the brokers have done everything."""
        others = (check.pending(stalled) for check in self.checks)
        return convergence.clients_pending(self.run, stalled) or next(filter(None, others), None)

    def converge(self, missing: tuple[int, ...], events_max: int | None) -> Violation | None:
        """Isolate the `missing` nodes, and run until nothing is pending. Return a violation if the system is stuck.

        None does not mean that the system has converged. Another check may have found a violation meanwhile. Or the
        budget of events has ended while a long timeout was still running, which `run.gaps` records as not examined.
        """
        run = self.run
        scheduler = self.run.scheduler
        # Time limits count from when the last effect of a fault is over: a slow message, its timeout, a wrong clock.
        clock_error_ms = max(map(abs, scheduler.clocks.values()), default=0)
        after_effects_ms = 2 * LATENCY_MS_MAX + scheduler.timeout_ms + clock_error_ms
        calm_ms = run.now + after_effects_ms
        start = len(run.events)
        links = both_ways((a, b) for a in missing for b in (*run.nodes(), *run.deployment.clients) if a != b)

        def is_late(pending: Violation) -> bool:
            limit_ms = convergence.time_limit_ms(run.system, pending)
            return limit_ms is not None and run.now > calm_ms + limit_ms

        def is_over() -> bool:
            pending = self.peek(missing)
            return pending is None or is_late(pending)

        run.cut(links)
        crowding = max(len(run.deployment.clients) // CLIENTS_OF_A_SMALL_RUN, 1)
        usual_events = crowding * EVENTS_MAX + EVENTS_PER_PARTITION * len(run.cluster.partitions)
        checks_hold = self.advance(events_max or usual_events, is_over)
        is_too_early = False
        if checks_hold and events_max is None:
            checks_hold, is_too_early = self.wait_out_timeouts(missing, calm_ms, LONG_TIMEOUTS_FACTOR * usual_events)
        run.connect(links)
        pending = self.pending(missing) if checks_hold else None
        if pending is not None and is_too_early:
            reason = f"after {len(run.events) - start:,} events, the timeouts of its settings have not ended"
            run.gaps.append(NotExamined(f"whether {pending.expected} ({pending.found})", reason))
            run.is_unconverged = True
            return None
        if checks_hold and pending is None and not missing:
            pending = self.send_to_controller()
        if pending is None:
            return None
        return replace(pending, check="time" if is_late(pending) else "convergence", event=start, missing=missing)

    def peek(self, missing: Collection[int]) -> Violation | None:
        """Return what is pending, without counting an examined case or an excuse. Only the final check counts."""
        with count_examined(), collect_excuses():
            return self.pending(missing)

    def wait_out_timeouts(self, missing: Collection[int], calm_ms: int, events_max: int) -> tuple[bool, bool]:
        """Go on while something is pending that the settings allow to take so long, such as a session of 45 s.

        Returns whether the checks hold, and whether the events have run out before that time. Nodes that exchange
        messages for ever within one moment are stuck, however long their timeouts are.
        """
        run = self.run

        def is_decided() -> bool:
            pending = self.peek(missing)
            return pending is None or run.now > calm_ms + convergence.patience_ms(run.system, pending)

        if is_decided():
            return True, False
        start_ms = run.now
        checks_hold = self.advance(events_max, is_decided)
        return checks_hold, run.now > start_ms and not is_decided()

    def send_to_controller(self) -> Violation | None:
        """The operator does not try again. So if it has asked for anything, a request must now reach the controller."""
        run = self.run
        request = DeleteTopicsRequest(("no.such.topic",))
        responses = run.deployment.responses
        if not any(isinstance(event, CreateTopic | GrowTopic | DeleteTopic) for event, _ in run.events):
            return None
        HEALTHY_CLUSTERS_SERVE.count()
        broker = 0
        expected = TopicsResponse(Error.NONE, (Error.UNKNOWN_TOPIC_OR_PARTITION,))
        for _ in range(CONTROLLER_REQUEST_ATTEMPTS):
            run.scheduler.perform(OutsideRequest.of(broker, len(run.events), request))
            if not self.advance(EVENTS_MAX, lambda: bool(responses)):
                return None
            if responses and responses.pop().response == expected:
                return None
        return HEALTHY_CLUSTERS_SERVE.violated("no request about topics gets the controller's decision")

    def find_expected_stalls(self) -> dict[str, str]:
        """What has not converged and need not, with the faults that explain it."""
        stalled = convergence.find_stalled(self.run)
        return {f"the convergence of {self.run.log_tracker.places[number]}": why for number, why in stalled.items()}


# ---------------------------------------------------------------------------------------------------- controllers alone

LINK: Final = 1000
"""Among the missing nodes, `LINK * a + b` stands for a link between a and b that works nevertheless."""
NEW_ENTRIES: Final = 3
"""How many entries must be committed while only a majority is connected."""
RESERVE: Final = 150
"""How many entries and epochs are left for the time after the faults."""
LOST_DISK: Final = "a voter has lost its disk, and is needed for a majority"


@dataclass(frozen=True, slots=True)
class QuorumHealing:
    """Lets controllers without brokers converge."""

    run: Run
    advance: Advance

    def draw_missing(self, _protected: Collection[int]) -> tuple[int, ...]:
        """The nodes outside a smallest majority of each set of voters that a node knows, and some of their links.

        It often leaves out the leader, who must notice that it has lost its followers.
        """
        nodes = self.run.quorum.nodes
        choices = self.run.choices
        order = draw_order(choices, [number for number, node in nodes.items() if not node.state().is_impostor])
        if choices.flag("leaders come last"):
            order.sort(key=lambda number: nodes[number].state().leads)
        voter_sets = [node.log.state().voters for node in nodes.values()]
        connected = smallest_majority(order, voter_sets)
        pairs = [LINK * a + b for a in nodes for b in nodes if a < b and not {a, b} <= connected]
        working = (pair for pair in pairs if choices.happens("link outside the majority", once_in=4))
        return *(number for number in nodes if number not in connected), *working

    def is_hopeless(self) -> bool:
        """Whether the spec has little capacity left for entries or epochs."""
        nodes = self.run.quorum.nodes.values()
        return any(
            node.log.state().end_offset > ENTRIES - RESERVE or node.state().epoch > EPOCHS - RESERVE for node in nodes
        )

    def advice_on_unknown(self) -> Iterator[str]:
        """A quorum alone has no usual cause of the verdict "unknown"."""
        yield from ()

    def lose_members(self) -> None:
        """There are no groups."""

    def converge(self, missing: tuple[int, ...], events_max: int | None) -> Violation | None:
        """Entries must be committed without some nodes, or else everything with all of them."""
        start = len(self.run.events)
        events_max = events_max or QUORUM_EVENTS_MAX
        if missing:
            violation = self.commit_in_majority(missing, events_max)
        else:
            checks_hold = self.advance(events_max, lambda: not self.pending() or self.lacks_a_disk())
            rule = checks_hold and CONTROLLERS_CONVERGE.fails_if(
                self.pending(), broken_if(self.lacks_a_disk(), VOTERS_KEEP_DISKS)
            )
            violation = rule.violated(self.pending()) if rule else None
        return violation and replace(violation, event=start, missing=missing)

    def commit_in_majority(self, missing: tuple[int, ...], events_max: int) -> Violation | None:
        """Connect a majority, and only some of the other links.

        All links work in both directions, as TCP does. If fetches arrived but responses did not, a leader would believe
        that it has followers.
        """
        run = self.run
        nodes = self.run.quorum.nodes
        pairs = ((a, b) for a in nodes for b in nodes if a < b and {a, b} & set(missing))
        links = both_ways((a, b) for a, b in pairs if LINK * a + b not in missing)
        members = [node for number, node in nodes.items() if number not in missing]
        enough = max(node.state().high_watermark for node in nodes.values()) + NEW_ENTRIES

        def is_over() -> bool:
            """Until enough is committed, this also appends an entry wherever all entries are committed."""
            if not can_elect(members) or max(node.state().high_watermark for node in nodes.values()) >= enough:
                return True
            for number, node in nodes.items():
                if node.state().high_watermark == node.log.state().end_offset:
                    run.scheduler.perform(events.Append(number))
            return False

        run.cut(links)
        rule = self.advance(events_max, is_over) and A_MAJORITY_COMMITS.fails_if(
            not is_over(), self.broken_for(members)
        )
        run.connect(links)
        return rule.violated("a majority is connected, but commits nothing") if rule else None

    def broken_for(self, connected: Collection[Node]) -> frozenset[Named]:
        """Why some nodes that were drawn as a majority can't elect a leader, if they can't."""
        has_impostor = any(node.state().is_impostor for node in self.run.quorum.nodes.values())
        return broken_if(not can_elect(connected), VOTERS_KEEP_DISKS if has_impostor else MAJORITY_STAYS)

    def pending(self) -> str:
        """What a healthy quorum would still have to do."""
        nodes = [node.state() for node in self.run.quorum.nodes.values()]
        newest = max(node.epoch for node in nodes)
        leader = next((node for node in nodes if node.leads and node.epoch == newest), None)
        if leader is None:
            return "there is no leader"
        if any(node.leader != leader.number or node.epoch != newest for node in nodes):
            return "not all nodes follow the leader"
        end_offset = leader.log.end_offset
        if any(node.high_watermark < end_offset for node in nodes):
            return "not everything is committed"
        machine = leader.machine
        return "" if all(node.machine == machine for node in nodes) else "the state machines differ"

    def find_expected_stalls(self) -> dict[str, str]:
        """Why there is no leader, if no node can win an election after the loss of a disk."""
        return {"the convergence of the quorum": LOST_DISK} if self.lacks_a_disk() else {}

    def lacks_a_disk(self) -> bool:
        has_lost_disk = any(isinstance(event, events.LoseDisk) for event, _ in self.run.events)
        return has_lost_disk and not can_elect(self.run.quorum.nodes.values())


def smallest_majority(order: Sequence[int], voter_sets: Sequence[frozenset[int]]) -> set[int]:
    """The fewest first nodes of an order that are a majority of each set of voters. Empty if even all are none."""
    for count in range(1, len(order) + 1):
        chosen = set(order[:count])
        if all(2 * len(voters & chosen) > len(voters) for voters in voter_sets):
            return chosen
    return set()


def can_elect(nodes: Collection[Node]) -> bool:
    """Whether there is a leader among some nodes, or a candidate whose log is as complete as those of a majority."""
    states = [node.state() for node in nodes]
    ends = {one.number: (one.log.last_epoch, one.log.end_offset) for one in states if not one.is_impostor}

    def can_win(node: Node) -> bool:
        end = ends.get(node.number, (0, 0))
        voters = node.log.state().voters
        votes = sum(voter in ends and ends[voter] <= end for voter in voters)
        return (node.state().is_voter or node.starts_elections) and 2 * votes > len(voters)

    return any(one.leads for one in states) or any(map(can_win, nodes))
