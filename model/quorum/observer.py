"""The observer of the quorum sees every change, right after it happened, in the order of the changes.

Each method is a step of `specs.quorum`. The protocol does not depend on observers.
"""

from logproof.model.declarations.hooks import Hooks

__all__ = ["Observer"]


class Observer(Hooks):
    """An observer that ignores everything. Others override what they want to know."""

    def lose_pre_vote(self, voter: int) -> None:
        """A prospective voter has given up."""

    def start_election(self, voter: int) -> None:
        """A voter has become prospective, or the leader if it is the only voter."""

    def handle_vote(self, voter: int, candidate: int) -> None:
        """A voter has entered the candidate's epoch, or has voted for it, or both."""

    def take_vote(self, candidate: int, voter: int) -> None:
        """A candidate has received a vote, or a prospective voter a pre-vote. It may have won."""

    def learn_epoch(self, node: int, epoch: int) -> None:
        """A node has heard of a later epoch."""

    def learn_leader(self, node: int, epoch: int) -> None:
        """A node has heard of the leader of an epoch, and follows it."""

    def miss_leader(self, node: int) -> None:
        """An observer no longer hears from its leader."""

    def resign(self, leader: int) -> None:
        """A leader has resigned."""

    def leave_epoch(self, node: int) -> None:
        """A leader that resigned has entered the next epoch."""

    def restart(self, node: int, kept: int) -> None:
        """A node has restarted, and has kept its log up to an offset."""

    def lose_disk(self, node: int) -> None:
        """A node has started with an empty disk."""

    def append(self, leader: int) -> None:
        """A leader has appended an entry."""

    def flush(self, leader: int) -> None:
        """A leader has flushed its log, and may have raised its high watermark."""

    def fetch(self, follower: int) -> None:
        """A follower has sent a fetch."""

    def handle_fetch(self, leader: int, follower: int) -> None:
        """A leader has responded to a fetch, or has counted it and responds to it later."""

    def park_fetch(self, leader: int, follower: int) -> None:
        """A leader holds a fetch back. This is no step of the spec."""

    def take_response(self, follower: int, offset: int) -> None:
        """A follower has appended the entries that it fetched from an offset on, or truncated its log."""

    def add_voter(self, leader: int, voter: int) -> None:
        """A leader has appended a set of voters with one more."""

    def remove_voter(self, leader: int, voter: int) -> None:
        """A leader has appended a set of voters with one less."""

    def take_snapshot(self, node: int) -> None:
        """A node has replaced the start of its log by a snapshot."""
