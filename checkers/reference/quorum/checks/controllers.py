"""The guarantees of the quorum, on the logs and the roles of the controllers themselves.

The spec refuses the first wrong step, whatever it would lead to. These properties say what brokers rely on, and hold
whether or not the spec is right.

Source: Ongaro and Ousterhout, Raft, figure 3; KIP-853, KIP-996, KIP-630.
"""

from logproof.checkers.reference.cluster.checks.specs import quorum_of
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Place, Property
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.run import Run
from logproof.model.cluster.controller_quorum import ControllerQuorum
from logproof.model.declarations.hooks import listener
from logproof.model.quorum.messages import Entry
from logproof.model.quorum.node import Node, NodeState, Role
from logproof.model.quorum.observer import Observer as QuorumObserver

ONE_CONTROLLER_LEADS_EACH_EPOCH = rule_of(
    "QUO-1", "no two controllers lead in the same epoch", control="directory_id_ignored"
)
CONTROLLERS_APPLY_THE_SAME_ENTRIES = rule_of(
    "QUO-2.same", "a follower applies what was committed", control="leader_resumes_epoch"
)
LEADERS_HAVE_COMMITTED_ENTRIES = rule_of(
    "QUO-2.leader", "a leader has all entries that earlier ones committed", control="commit_before_flush"
)
COMMITTED_ENTRIES_ARE_DURABLE = rule_of(
    "QUO-2.disk", "a majority of the voters has a committed entry on disk", control="observer_fetch_before_flush"
)
WORKING_LEADERS_STAY = rule_of(
    "QUO-3.stays", "no voter deposes a leader from which a majority fetches", control="no_pre_vote"
)
MAJORITIES_SHARE_A_VOTER = rule_of(
    "QUO-4", "majorities of the new and the committed voters overlap", control="overlapping_voter_changes"
)
SNAPSHOTS_REPLACE_THEIR_PREFIX = rule_of(
    "QUO-5", "a snapshot replaces just the entries that it has", control="snapshot_id_off_by_one"
)
name_rules(globals())


def majorities_overlap(one: frozenset[int], other: frozenset[int]) -> bool:
    """Whether even the smallest majorities of two sets outnumber their union."""
    return (len(one) // 2 + 1) + (len(other) // 2 + 1) > len(one | other)


def supports(node: NodeState, leader: NodeState) -> bool:
    """Whether a node is the leader, or has fetched from it and still waits for it."""
    is_fetching = node.role is Role.FOLLOWER and node.has_fetched and not node.is_impostor
    return node.epoch == leader.epoch and (node.leads or is_fetching)


class QuorumRules(QuorumObserver):
    """Watches elections, commits and snapshots."""

    def __init__(self, run: Run) -> None:
        self.run = run
        self.nodes: dict[int, Node] = {}
        self.leaders: dict[int, int] = {}
        """The controller that was seen to lead each epoch."""
        self.committed: dict[int, Entry] = {}
        """The committed entries by their offsets."""
        self.committed_end = 0
        self.commits: dict[int, int] = {}
        """For each epoch whose leader has committed new entries, the offset after them."""
        self.supporters: dict[int, set[int]] = {}
        """For each voter that has stood against a leader, those who have supported this leader ever since."""
        self.challenges: dict[int, tuple[int, int, list[int]]] = {}
        """For a leader: its epoch, a voter that has entered a later one, and the majority that supported it then."""

    def report(self, rule: Property, number: int, problem: str) -> None:
        self.run.report(rule.violated(problem, Place("__cluster_metadata", 0, member=f"controller {number}")))

    # -- commits

    def note_commits(self, leader: NodeState) -> None:
        if leader.leads and leader.high_watermark > self.committed_end:
            start = max(self.committed_end, leader.log.start_offset)
            entries = self.nodes[leader.number].log.read(start, leader.high_watermark - start)
            self.committed.update(enumerate(entries, start))
            self.committed_end = leader.high_watermark
            self.commits[leader.epoch] = leader.high_watermark
            self.check_disks(leader)

    def check_disks(self, leader: NodeState) -> None:
        """A disk may have been lost since its voter has confirmed the entry."""
        voters = sorted(leader.log.voters)
        nodes = (self.nodes[voter].state() for voter in voters)
        holders = [node.number for node in nodes if node.log.flushed >= self.committed_end or node.has_lost_disk]
        if rule := COMMITTED_ENTRIES_ARE_DURABLE.fails_if(2 * len(holders) <= len(voters)):
            problem = (
                f"it commits offset {self.committed_end - 1}, which only {holders} of the voters {voters} have on disk"
            )
            self.report(rule, leader.number, problem)

    @listener
    def flush(self, leader: int) -> None:
        self.note_commits(self.nodes[leader].state())

    @listener
    def handle_fetch(self, leader: int, _follower: int) -> None:
        self.note_commits(self.nodes[leader].state())

    @listener
    def take_response(self, follower: int, _offset: int) -> None:
        """The follower is about to apply the entries below its high watermark."""
        node = self.nodes[follower].state()
        if node.high_watermark <= node.applied:
            return
        entries = self.nodes[follower].log.read(node.applied, node.high_watermark - node.applied)
        for offset, entry in enumerate(entries, node.applied):
            if rule := CONTROLLERS_APPLY_THE_SAME_ENTRIES.fails_if(self.committed.get(offset, entry) != entry):
                self.report(
                    rule,
                    follower,
                    f"it applies another entry at offset {offset} than the leader has",
                )

    @listener
    def take_snapshot(self, number: int) -> None:
        snapshot = self.nodes[number].log.state().snapshot
        if rule := SNAPSHOTS_REPLACE_THEIR_PREFIX.fails_if(snapshot.size != snapshot.offset):
            problem = (
                f"its snapshot has {snapshot.size} entries, and whoever loads it goes on at offset {snapshot.offset}"
            )
            self.report(rule, number, problem)

    # -- changes of the voters

    @listener
    def add_voter(self, leader: int, _voter: int) -> None:
        self.check_voters(self.nodes[leader].state())

    @listener
    def remove_voter(self, leader: int, _voter: int) -> None:
        self.check_voters(self.nodes[leader].state())

    def check_voters(self, leader: NodeState) -> None:
        self.note_commits(leader)
        log = leader.log
        committed = self.nodes[leader.number].log.voters_at(max(self.committed_end, log.snapshot.offset))
        if rule := MAJORITIES_SHARE_A_VOTER.fails_if(not majorities_overlap(log.voters, committed)):
            problem = f"it counts on the voters {sorted(log.voters)}, while the others count on {sorted(committed)}"
            self.report(rule, leader.number, problem)

    # -- elections

    @listener
    def start_election(self, voter: int) -> None:
        nodes = [node.state() for node in self.nodes.values()]
        starter = self.nodes[voter].state()
        epoch = starter.epoch if starter.role is Role.PROSPECTIVE else starter.epoch - 1
        self.supporters.pop(voter, None)
        for leader in nodes:
            if leader.leads and leader.epoch == epoch:
                WORKING_LEADERS_STAY.count()
                self.supporters[voter] = {node.number for node in nodes if supports(node, leader)}
        self.change_role(voter)

    def change_role(self, number: int) -> None:
        """A node may have another role or epoch."""
        node = self.nodes[number].state()
        self.check_challenge(node)
        if not node.leads and not (node.role is Role.FOLLOWER and node.has_fetched):
            for supporters in self.supporters.values():
                supporters.discard(number)
        if node.role is Role.CANDIDATE:
            self.note_challenge(node)
        if node.leads and self.leaders.get(node.epoch) != number:
            self.check_new_leader(node)

    @listener
    def handle_vote(self, voter: int, _candidate: int) -> None:
        self.change_role(voter)

    @listener
    def take_vote(self, candidate: int, _voter: int) -> None:
        self.change_role(candidate)

    @listener
    def learn_epoch(self, node: int, _epoch: int) -> None:
        self.change_role(node)

    @listener
    def learn_leader(self, node: int, _epoch: int) -> None:
        self.change_role(node)

    @listener
    def miss_leader(self, node: int) -> None:
        self.change_role(node)

    @listener
    def resign(self, leader: int) -> None:
        self.change_role(leader)

    @listener
    def restart(self, node: int, _kept: int) -> None:
        self.change_role(node)

    @listener
    def lose_disk(self, node: int) -> None:
        self.change_role(node)

    def note_challenge(self, candidate: NodeState) -> None:
        """A voter may be a candidate only if a majority was without a leader at some time since it has begun to ask."""
        supporters = self.supporters.pop(candidate.number, set())
        voters = candidate.log.voters
        if 2 * len(voters & supporters) <= len(voters):
            return
        for number in sorted(supporters):
            leader = self.nodes[number].state()
            if leader.leads and leader.epoch == candidate.epoch - 1:
                self.challenges[number] = leader.epoch, candidate.number, sorted(voters & supporters)

    def check_challenge(self, node: NodeState) -> None:
        if node.number not in self.challenges or node.leads:
            return
        epoch, candidate, majority = self.challenges.pop(node.number)
        if node.epoch > epoch:
            problem = f"controller {candidate} has ended its epoch {epoch}, in which it had the support of {majority}"
            self.report(WORKING_LEADERS_STAY, node.number, problem)

    def check_new_leader(self, leader: NodeState) -> None:
        first = self.leaders.setdefault(leader.epoch, leader.number)
        if rule := ONE_CONTROLLER_LEADS_EACH_EPOCH.fails_if(first != leader.number):
            self.report(
                rule,
                leader.number,
                f"it leads in epoch {leader.epoch}, and so has controller {first}",
            )
        end = max((end for epoch, end in self.commits.items() if epoch < leader.epoch), default=0)
        log = self.nodes[leader.number].log
        last = self.committed.get(end - 1)
        if (
            last is not None
            and end > leader.log.start_offset
            and (rule := LEADERS_HAVE_COMMITTED_ENTRIES.fails_if(log.read(end - 1, 1) != (last,)))
        ):
            problem = f"it leads in epoch {leader.epoch} without the committed entry at offset {end - 1}"
            self.report(rule, leader.number, problem)


class Controllers(Check):
    """The quorum of a cluster, or one without brokers."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.rules = QuorumRules(run)

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        return quorum_of(run) is not None

    @listener
    def observe_quorum(self) -> QuorumObserver:
        return self.rules

    def begin(self) -> None:
        controllers = self.run.cluster.controllers if self.run.has_cluster else None
        quorum = controllers.quorum if isinstance(controllers, ControllerQuorum) else self.run.quorum
        self.rules.nodes = quorum.nodes
