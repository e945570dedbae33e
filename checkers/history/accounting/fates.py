"""Decides what became of each message: who skipped it, and whether it is lost.

The method is arithmetic on ranges of messages, so its cost grows with the number of gaps and not of messages:

1. `Messages` numbers all messages in the order of their logs. A set of (group, message) is a `Ranges` of the numbers
   `group * len(messages) + message`, and likewise a set of (client, message).
2. A move is a range that a reader has left behind without receiving it: from one delivery to the next under one
   assignment (`steps`), from its last delivery to its commit (`own_commits`), or from one commit of its group to the
   next (`group_commits`).
3. What has another explanation is subtracted: retention, compaction, and deliveries to other members of the group,
   recorded or possibly unrecorded. The rest is skipped, and `missed` if the group has committed beyond it.

Example: A receives offsets 0 and 3, and B of its group receives 1. A's move is [1, 3). If A subscribes, a rebalance
may be unrecorded, so B's delivery explains 1 and the group has skipped only 2. If A assigns itself the partition, it
has skipped both.

A place is a file and a line in one number (`LINE_BITS`). Places are only compared within a file, since the clocks of
files may differ. A message is seen if any reader received it, and read if the operation of that reader succeeded.

In a partial recording:
- A group begins with its first delivery, since a commit may be about what was delivered earlier.
- A member that had its partition before its file begins may have received all that directly precedes its position.
- If a group has several files, a member whose start or end is missing from its file may have received what lies
  before or after all its deliveries. That makes the verdict unknown.
- The only recorded member of a group may go on anywhere after an assignment, since others may have had the partition.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np

from logproof.checkers.history.accounting.ledger import (
    LINE_BITS,
    UNKNOWN,
    UNNAMED_GROUP,
    Client,
    Ledger,
    Marks,
    Offsets,
    Status,
)
from logproof.checkers.history.accounting.messages import Messages, number_messages
from logproof.checkers.history.accounting.payloads import Payloads, find_payloads
from logproof.checkers.history.accounting.ranges import NO_RANGES, Ranges, union
from logproof.checkers.history.accounting.removal import find_removal
from logproof.checkers.history.accounting.runs import Runs, find_runs, run_before
from logproof.checkers.history.grouping import Bools, Columns, Ints, first_in_groups, is_group_start, last_in_groups
from logproof.checkers.history.history import NONE
from logproof.checkers.history.settings import Settings


@dataclass(frozen=True, eq=False)
class Moves(Columns):
    """Moves of clients over the messages from `low` to `high`, exclusive, between the places `after` and `place`."""

    client: Ints
    low: Ints
    high: Ints
    after: Ints
    place: Ints
    may_be_shared: Bools  # whether other members may have had the partition meanwhile, by an unrecorded rebalance


class Fates:
    """The messages of a ledger and what became of them. Masks are by message."""

    def __init__(self, ledger: Ledger, settings: Settings, other: Fates | None = None) -> None:
        """`other` has the same ledger under other settings, and saves work."""
        self.ledger = ledger
        self.settings = settings
        self.messages: Messages = other.messages if other else number_messages(ledger)
        self.size = max(len(self.messages), 1)
        """The factor by which a group or a client is packed with a message: `group * size + message`."""
        self.removal = find_removal(ledger, self.messages, settings)
        self.runs: Runs = other.runs if other else find_runs(ledger, self.messages)
        self.group_of = np.array([client.group for client in ledger.clients], np.int64)
        is_reader = np.zeros(len(ledger.groups), bool)
        is_reader[self.group_of[np.append(self.runs.client, ledger.assignments.client)]] = True
        is_reader[[group for group, _ in self._namesakes]] = True
        commits = Marks.join([ledger.commits, ledger.fetches])
        has_reader = is_reader[self.group_of[commits.client]]
        self.is_fetched = (np.arange(len(commits)) >= len(ledger.commits))[has_reader]
        """For each commit, whether it is only known because a client fetched the committed offset."""
        self.commits = commits.where(has_reader)
        """The commits of the groups that have a recorded reader."""
        self.committed = self.messages.find(self.commits.log, self.commits.offset)
        """For each commit, the first message that it does not include."""

    @cached_property
    def _namesakes(self) -> list[tuple[int, int]]:
        """Pairs of a group and a reader without one, whose process only commits for that group in another file."""
        ledger = self.ledger
        clients = self.ledger.clients
        if len(ledger.sources) == 1:
            return []
        readers = set(np.unique(self.runs.client).tolist())
        readers_without_group = [
            number for number in sorted(readers) if not ledger.groups[clients[number].group].is_group
        ]
        committers = (clients[number] for number in np.unique(ledger.commits.client).tolist() if number not in readers)
        return [
            (committer.group, number)
            for committer in committers
            for number in readers_without_group
            if clients[number].name == committer.name and clients[number].file != committer.file
        ]

    def of_groups(self, client: Ints, low: Ints, high: Ints, times: int = 1) -> Ranges:
        """Ranges of messages, each for the group of a client. Kept is what at least `times` of them cover."""
        base = self.group_of[client] * self.size
        return union(base + low, base + high, times)

    def of_clients(self, client: Ints, low: Ints, high: Ints, times: int = 1) -> Ranges:
        """Ranges of messages, each for a client. Kept is what at least `times` of them cover."""
        return union(client * self.size + low, client * self.size + high, times)

    def to_groups(self, ranges: Ranges) -> Ranges:
        """Ranges of clients as ranges of their groups."""
        return self.of_groups(ranges.low // self.size, ranges.low % self.size, ranges.high % self.size)

    @cached_property
    def given_to_groups(self) -> Ranges:
        """What each group was given."""
        return self.of_groups(self.runs.client, self.runs.low, self.runs.high)

    # ---------------------------------------------------------------------------------------------------------- readers

    @cached_property
    def steps(self) -> Moves:
        """The moves from one delivery to the next, over messages that had not been removed by then."""
        return self._steps_in(Offsets.EXACT)

    @cached_property
    def perhaps_passed(self) -> Ranges:
        """What a group went past in a recreated topic. A reader may as well have gone from one topic to the next."""
        return self._passed_by_groups(self._steps_in(Offsets.RESTARTED), NO_RANGES)

    def _steps_in(self, offsets: Offsets) -> Moves:
        runs = self.runs
        is_step = runs.goes_forward & runs.keeps_assignment & (runs.low > np.roll(runs.high, 1))
        rows = np.flatnonzero(is_step & self.ledger.logs_with(offsets)[runs.log])
        moves = Moves(
            client=runs.client[rows],
            low=runs.high[rows - 1],
            high=runs.low[rows],
            after=runs.end[rows - 1],
            place=runs.begin[rows],
            may_be_shared=runs.may_be_shared[rows] | runs.may_be_shared[rows - 1],
        )
        return self._unexplained_moves(moves)

    def _unexplained_moves(self, moves: Moves) -> Moves:
        """Moves without what had been removed, and without those that an unrecorded transaction may explain."""
        start = self.removal.log_start_at(self.messages.log[moves.low], moves.place)
        moves = replace(moves, low=np.maximum(moves.low, start))
        moves = moves.where(moves.low < moves.high)
        return self._outside_blind_spots(moves)

    def _outside_blind_spots(self, moves: Moves) -> Moves:
        """The moves during which no member of the group ran a transaction whose polls are unknown."""
        spots = self.ledger.blind_spots
        group = self.group_of[moves.client]
        if len(spots) == 0:
            return moves
        base = group * self.size
        is_blind = np.zeros(len(group), bool)
        given = self.given_to_groups.count_between(base + moves.low, base + moves.high)
        rows = np.flatnonzero((given < moves.high - moves.low) & moves.may_be_shared)
        # A blind spot is a transaction whose polls are unknown. It lasts from `place` to the place in its `offset`, and
        # counts as simultaneous with whatever is in another file.
        for client, begin, end in zip(spots.client.tolist(), spots.place.tolist(), spots.offset.tolist(), strict=True):
            after = moves.after[rows]
            place = moves.place[rows]
            file = begin >> LINE_BITS
            begins_before_end = (after >> LINE_BITS != file) | (after <= end)
            ends_after_begin = (place >> LINE_BITS != file) | (begin <= place)
            overlaps = begins_before_end & ends_after_begin
            is_blind[rows[overlaps & (group[rows] == self.group_of[client])]] = True
        return moves.where(~is_blind)

    @cached_property
    def _of_possible_members(self) -> Ranges:
        """What readers without a group were given in time for a group that doesn't name its members, and vice versa.

        A group that does name them may still have its polls in another file than its commits: all if it has none, and
        those of a process that only commits.
        """
        groups = self.ledger.groups
        runs = self.runs
        commits = self.commits
        ranges = NO_RANGES
        group = self.group_of[runs.client]
        group_of_commit = self.group_of[commits.client]
        has_no_group = ~np.array([entry.is_group for entry in groups], bool)[group]
        names_no_members = ~np.array([entry.names_members for entry in groups], bool)[group]
        candidate_groups = np.append(group[names_no_members | (has_no_group & runs.may_be_shared)], group_of_commit)
        if not has_no_group.any():
            return ranges
        for number in np.unique(candidate_groups).tolist():
            is_own = group_of_commit == number
            latest = np.zeros(len(self.ledger.logs), np.int64)
            if not groups[number].is_group:  # a reader without a group may belong to any group that names no members
                rows = names_no_members
            elif not groups[number].names_members:  # any such reader, unless it read after the group's last event
                np.maximum.at(latest, commits.log[is_own], commits.place[is_own])
                np.maximum.at(latest, runs.log[group == number], runs.end[group == number])
                is_late = (runs.begin > latest[runs.log]) & (runs.begin >> LINE_BITS == latest[runs.log] >> LINE_BITS)
                rows = has_no_group & ~is_late
            elif number in group:  # the group has polls of its own, so only readers with a committer's name count
                rows = np.isin(runs.client, [reader for namesake, reader in self._namesakes if namesake == number])
            else:  # the group has only commits, so its polls are those in other files
                rows = has_no_group & ~np.isin(runs.begin >> LINE_BITS, commits.place[is_own] >> LINE_BITS)
            ranges |= union(number * self.size + runs.low[rows], number * self.size + runs.high[rows])
        return ranges

    def _passed_by_groups(self, moves: Moves, unrecorded: Ranges) -> Ranges:
        """What no member received. `unrecorded` explains only the moves of readers that share their partitions."""
        alone = moves.where(~moves.may_be_shared)
        shared = moves.where(moves.may_be_shared)
        passed = self.of_groups(shared.client, shared.low, shared.high) - unrecorded - self._of_possible_members
        return (passed | self.of_groups(alone.client, alone.low, alone.high)) - self.given_to_groups

    @cached_property
    def skipped_by_clients(self) -> Ranges:
        """What each client that has its partitions for itself went past, and was never given."""
        steps = self.steps.where(~self.steps.may_be_shared)
        passed = self.of_clients(steps.client, steps.low, steps.high)
        return passed - self.of_clients(self.runs.client, self.runs.low, self.runs.high) if len(passed) else passed

    @cached_property
    def skipped_by_groups(self) -> Ranges:
        """What a member of each group went past, and none was given."""
        return self._passed_by_groups(self.steps, self._before_files | self._outside_files)

    # ----------------------------------------------------------------------------------------------------------- groups

    @cached_property
    def starts(self) -> Ints:
        """Where each group began in each log that it touched, in ascending order."""
        runs = self.runs
        commits = self.commits
        client = runs.client
        first = runs.low
        place = runs.begin
        if not self.settings.partial:
            client = np.append(client, commits.client)
            first = np.append(first, self.committed)
            place = np.append(place, commits.place)
        group = self.group_of[client]
        log = self.messages.log[first]
        # The first event in each file, and then the lowest of these: files have no order among each other.
        order = np.lexsort((place, log, group))
        order = order[is_group_start(group[order], log[order], place[order] >> LINE_BITS)]
        order = order[np.argsort(group[order] * self.size + first[order])]
        order = order[is_group_start(group[order], log[order])]
        return group[order] * self.size + first[order]

    def below(self, points: Ints) -> Ranges:
        """For each message of a group, all earlier ones of its log."""
        message = points % self.size
        return union(points - message + self.messages.begin[self.messages.log[message]], points)

    @cached_property
    def below_commits(self) -> Ranges:
        """What each group has committed beyond."""
        return self.below(self.group_of[self.commits.client] * self.size + self.committed)

    @cached_property
    def run_of_commit(self) -> tuple[Ints, Ints]:
        """For each commit, the run that its client was reading, or NONE; and the line of the assignment."""
        run, assigned_at = run_before(self.ledger, self.runs, self.commits)
        return np.where(self.is_fetched, NONE, run), assigned_at

    @cached_property
    def own_commits(self) -> Moves:
        """The moves of clients from their last delivery to the offset that they commit."""
        run_of_commit, _ = self.run_of_commit
        rows = np.flatnonzero(run_of_commit != NONE)
        run = run_of_commit[rows]
        runs = self.runs
        place = self.commits.place[rows]
        moves = Moves(
            client=runs.client[run],
            low=runs.high[run],
            high=self.committed[rows],
            after=np.minimum(runs.end[run], place),
            place=place,
            may_be_shared=runs.may_be_shared[run],
        )
        return self._unexplained_moves(moves)

    @cached_property
    def group_commits(self) -> Moves:
        """The moves of groups from where they began, through their committed offsets in ascending order."""
        client = self.commits.client.astype(np.int64)
        place = self.commits.place
        group = self.group_of[client]
        order = np.lexsort((place, self.committed, group))
        client = client[order]
        place = place[order]
        high = self.committed[order]
        base = group[order] * self.size
        log = self.messages.log[high]
        start_index = np.searchsorted(self.starts, base + self.messages.begin[log])
        start = np.append(self.starts, np.iinfo(np.int64).max)[start_index]  # the index may be past the last start
        is_first = is_group_start(base, log)
        # A move begins at the next lower commit, but not before the group began.
        low = np.maximum(np.minimum(start - base, high), np.where(is_first, 0, np.roll(high, 1)))
        after = np.where(is_first, NONE, np.roll(place, 1))
        moves = Moves(client, low, high, after, place, may_be_shared=np.ones(len(low), bool))
        if self.settings.partial:
            members = np.bincount(self.group_of[np.unique(self.runs.client)], minlength=len(self.ledger.groups))
            moves = moves.where(members[self.group_of[client]] > 1)
        return self._unexplained_moves(moves)

    @cached_property
    def _before_files(self) -> Ranges:
        """What members may have been given before their files begin."""
        if not self.settings.partial:
            return NO_RANGES
        runs = self.runs
        run, assigned_at = self.run_of_commit
        is_initial_run = ~runs.follows & (runs.assigned_at == NONE)
        is_initial_commit = (run == NONE) & (assigned_at == NONE) & ~self.is_fetched
        client = np.append(runs.client[is_initial_run], self.commits.client[is_initial_commit])
        points = self.group_of[client] * self.size + np.append(
            runs.low[is_initial_run], self.committed[is_initial_commit]
        )
        message = points % self.size
        log_start = points - message + self.messages.begin[self.messages.log[message]]
        # From a member's first position back to the last recorded delivery of its group, or to the start of the log.
        delivered_end = np.append(0, self.given_to_groups.high)[np.searchsorted(self.given_to_groups.low, points)]
        return union(np.maximum(delivered_end, log_start), points)

    @cached_property
    def _outside_files(self) -> Ranges:
        """What members may have been given outside their files, in groups that have several files."""
        if not self.settings.partial:
            return NO_RANGES
        clients = self.ledger.clients
        runs = self.runs
        first_of_log = self.messages.begin[:-1]
        last_of_log = self.messages.begin[1:] - 1
        ranges = NO_RANGES
        members = np.unique(np.append(runs.client, self.ledger.assignments.client)).tolist()
        files = Counter(group for group, _ in {(clients[member].group, clients[member].file) for member in members})
        for member in members:
            client = clients[member]
            if files[client.group] <= 1:
                continue
            is_own = runs.client == member
            base = client.group * self.size
            lowest = last_of_log.copy()
            highest = first_of_log.copy()
            np.minimum.at(lowest, runs.log[is_own], runs.low[is_own])
            np.maximum.at(highest, runs.log[is_own], runs.high[is_own])
            if not client.has_start:
                ranges |= union(base + first_of_log, base + lowest)
            if not client.has_end:
                ranges |= union(base + highest, base + last_of_log)
        return ranges

    def _missed_unless(self, unrecorded: Ranges) -> Ranges:
        """What groups have committed beyond and never received, if members may have received `unrecorded`."""
        if len(self.commits) == 0:
            return NO_RANGES
        passed = self._passed_by_groups(self.steps, unrecorded) & self.below_commits
        return (
            passed
            | self._passed_by_groups(self.own_commits, unrecorded)
            | self._passed_by_groups(self.group_commits, unrecorded)
        )

    @cached_property
    def _of_continued_members(self) -> Ranges:
        """What readers were given that name no group, and whose process may be a member of one in another file."""
        clients = self.ledger.clients
        groups = self.ledger.groups
        runs = self.runs
        ranges = NO_RANGES
        members: dict[object, list[Client]] = {}
        if len(self.ledger.sources) > 1:
            for number in np.unique(self.commits.client).tolist():
                members.setdefault(clients[number].name, []).append(clients[number])
        for number, reader in enumerate(clients):
            is_unnamed = not groups[reader.group].is_group or groups[reader.group].label == UNNAMED_GROUP
            if not is_unnamed:
                continue
            for member in members.get(reader.name, ()):
                if member.file != reader.file and not (member.has_start and reader.has_start):
                    is_own = runs.client == number
                    base = member.group * self.size
                    ranges |= union(base + runs.low[is_own], base + runs.high[is_own])
        return ranges

    @cached_property
    def _missed_by_members(self) -> Ranges:
        return self._missed_unless(self._before_files | self._outside_files)

    @cached_property
    def missed(self) -> Ranges:
        """What each group has committed beyond, and was never given."""
        ranges = self._missed_by_members
        return ranges - self._of_continued_members if len(ranges) else ranges

    @property
    def missed_unless_continued(self) -> Ranges:
        """What each group has missed, unless processes with the same name in different files are one."""
        return self._missed_by_members - self.missed

    @cached_property
    def perhaps_missed(self) -> Ranges:
        """What each group has missed or gone past, unless a member was given it outside its file."""
        if len(self._outside_files) == 0:
            return NO_RANGES
        at_most = self._missed_unless(self._before_files) | self._passed_by_groups(self.steps, self._before_files)
        return at_most - self._missed_by_members - self.skipped_by_groups

    # --------------------------------------------------------------------------------------------------------- messages

    @cached_property
    def must_be_delivered(self) -> Bools:
        """Whether a message was acknowledged, and compaction can't have removed it."""
        return self.messages.is_acknowledged & ~self.removal.is_compacted

    @cached_property
    def first_at_offset(self) -> Ints:
        """For each message, the first one that has its offset."""
        return np.maximum.accumulate(np.where(self.messages.is_rival, 0, np.arange(len(self.messages))))

    @cached_property
    def is_contested(self) -> Bools:
        """Whether different messages were written or seen at the offset of a message."""
        contested = self.messages.is_rival & self.messages.is_known
        if contested.any():
            first = self.first_at_offset
            contested = np.bincount(first[self.messages.is_known], minlength=len(first))[first] > 1
        return contested

    @cached_property
    def is_passed(self) -> Bools:
        """Whether a reader went past a message that can't have been removed."""
        passed = self.skipped_by_groups | self.to_groups(self.skipped_by_clients)
        return passed.fold(len(self.messages)) & ~self.removal.is_compacted

    @cached_property
    def is_removed(self) -> Bools:
        """Whether a message is the first at an offset that may have been emptied before anybody went past it."""
        chosen = self.first_at_offset[self.removal.is_removable & ~self.is_passed]
        return np.bincount(chosen, minlength=len(self.messages)) > 0

    @cached_property
    def payloads(self) -> Payloads | None:
        """The payloads that have a copy without an acknowledgement, if there are any."""
        return find_payloads(self.ledger, self.messages, self.settings)

    @cached_property
    def is_read_here(self) -> Bools:
        """Whether a message was read at its offset."""
        if not len(self.ledger.failed_polls):
            return self.messages.is_seen
        return np.bincount(self.messages.of_delivery[self.ledger.is_successful], minlength=len(self.messages)) > 0

    @cached_property
    def is_read(self) -> Bools:
        """Whether a message was read, at its offset or as a copy."""
        return self.is_read_here if self.payloads is None else self.payloads.with_equals(self.is_read_here)

    @cached_property
    def is_lost(self) -> Bools:
        """Whether a message was written and never read, although it had to be.

        It had to be if a reader went past it, or read another message at its offset. If the recording is whole, some
        reader began at the start of each log. Then it is enough that a later message was read, unless this one may
        have been removed. Of several copies, the last one counts for this message and the first for the later one.
        """
        messages = self.messages
        runs = self.runs
        is_unread = messages.is_written & ~self.is_read
        if not is_unread.any():
            return is_unread
        lost = self.is_passed
        if self.is_contested.any():
            lost = lost | np.isin(self.first_at_offset, self.first_at_offset[self.is_contested & self.is_read_here])
        if not self.settings.partial:
            # `end` is how far each log was read: beyond its last message that was read, or to a reader's position.
            end = np.searchsorted(self.first_at_offset, self.first_at_offset[self.last_read], "right")
            end[(self.last_read == NONE) | self.ledger.logs_with(Offsets.RESTARTED)] = 0
            stops = runs.goes_forward & (runs.low == runs.high) & self.ledger.logs_with(Offsets.EXACT)[runs.log]
            np.maximum.at(end, runs.log[stops], runs.low[stops])
            is_reached = union(messages.begin[:-1], end).fold(len(messages)) & (messages.offset >= 0)
            lost = is_reached & (lost | ~self.removal.is_removable)
            if self.payloads is not None:
                copies, _, last = self.payloads.equals
                lost[copies] = lost[last]
        if self.ledger.log_ends:
            # If somebody has read beyond an end offset, that may be older than the acknowledgements.
            is_outdated = np.isin(messages.log, messages.log[self.is_beyond_end & messages.is_seen])
            lost = lost | (self.is_beyond_end & ~is_outdated)
        return is_unread & lost

    @cached_property
    def log_end(self) -> Ints:
        """For each message, the end offset that a broker has reported for its log, or NONE."""
        ends = [self.ledger.log_ends.get(log, NONE) for log in range(len(self.ledger.logs))]
        log_ends: Ints = np.array(ends, np.int64)[self.messages.log]
        return log_ends

    @property
    def is_beyond_end(self) -> Bools:
        """Whether a broker has reported that the log ends before a message."""
        beyond: Bools = (self.log_end != NONE) & (self.messages.offset >= self.log_end)
        return beyond

    @cached_property
    def is_gone(self) -> Bools:
        """Whether a message was acknowledged, and is lost or has given way to another one wherever it was.

        Between two files, it is not known which of two messages was seen last. If both were acknowledged, it is still
        certain that one is gone.
        """
        messages = self.messages
        if not messages.is_rival.any():
            return messages.is_acknowledged & self.is_lost
        first = self.first_at_offset
        # The index NONE (-1) selects the appended value.
        file = np.append(self.ledger.deliveries.place >> LINE_BITS, NONE)[messages.sighting]
        # The first message at an offset is the one seen last. A rival has given way to it if it was never seen, if one
        # file shows both, or if the first was acknowledged, too.
        is_earlier = ~messages.is_seen | (file == file[first]) | messages.is_acknowledged[first]
        stays = ~(messages.is_rival & is_earlier)
        if self.payloads is not None:
            stays = self.payloads.with_equals(stays)
        gone: Bools = messages.is_acknowledged & (self.is_lost | ~stays)
        return gone

    @cached_property
    def unplaced(self) -> Ints:
        """The rows of the acknowledgements without an offset whose payloads nobody has seen."""
        sends = self.ledger.sends
        return np.flatnonzero(
            (self.messages.of_send == NONE) & (sends.status == Status.CERTAIN) & (sends.payload != UNKNOWN)
        )

    @cached_property
    def is_committed(self) -> Bools:
        """Whether a message was written, or was seen and does not belong to an aborted transaction.

        A reader that is given aborted messages is not given the markers. So a message is taken for committed if no
        offset is missing behind it.
        """
        messages = self.messages
        rows = self.ledger.deliveries
        committed = messages.is_written.copy()
        committed[messages.of_delivery[rows.status == Status.CERTAIN]] = True
        if (messages.is_seen & ~committed).any():
            seen = np.flatnonzero(messages.is_known)
            log = messages.log[seen]
            begins = is_group_start(log) | (np.diff(messages.offset[seen], prepend=0) > 1)
            after_last_gap = last_in_groups(log[begins], len(self.ledger.logs), seen[begins], NONE)
            committed[seen[seen >= after_last_gap[log]]] = True
        return committed & ~messages.is_void

    # --------------------------------------------------------------------------------------------------------- evidence

    @cached_property
    def first_copy(self) -> Ints:
        """For each message, the first of its copies."""
        first_copies = np.arange(len(self.messages))
        if self.payloads is not None:
            copies, first, _ = self.payloads.equals
            first_copies[copies] = first
        return first_copies

    @cached_property
    def reader(self) -> Ints:
        """For each message, the first row in which it or a copy was read, or NONE."""
        if self.is_read is self.messages.is_seen:  # the same array if there are no copies and no failed polls
            return self.messages.sighting
        rows = np.flatnonzero(self.ledger.is_successful)
        read = self.first_copy[self.messages.of_delivery[rows]]
        return first_in_groups(read, len(self.messages), rows, NONE)[self.first_copy]

    @cached_property
    def writer(self) -> Ints:
        """For each message, the row of the send that has its offset, or else of one with its payload, or NONE."""
        messages = self.messages
        payloads = self.payloads
        writers = np.full(len(self.messages), NONE)
        if payloads is not None:
            sent = last_in_groups(payloads.of_send, len(payloads), payloads.sends, NONE)
            is_sure = payloads.has_all_sends & (np.bincount(payloads.of_send, minlength=len(payloads)) == 1)
            writers[payloads.copies] = np.where(is_sure, sent, NONE)[payloads.of_copy]
        rows = np.flatnonzero(messages.of_send != NONE)
        writers[messages.of_send[rows]] = rows
        return np.where(messages.is_acknowledged, messages.acknowledgement, writers)

    @cached_property
    def last_read(self) -> Ints:
        """For each log, the last message that was read, or NONE. Of several at one offset, it is the one read first."""
        messages = self.messages
        read = np.flatnonzero(self.is_read & (messages.offset >= 0))
        if self.payloads is not None:
            read = read[self.first_copy[read] == read]
        if messages.is_rival.any():
            read = read[np.lexsort((-self.reader[read], self.first_at_offset[read]))]
        return last_in_groups(messages.log[read], len(self.ledger.logs), read, NONE)

    @cached_property
    def index(self) -> Ints:
        """For each message, how many lower offsets of its log have a message that was written or seen."""
        messages = self.messages
        first = self.first_at_offset
        is_used = np.bincount(first[messages.is_known & (messages.offset >= 0)], minlength=len(messages)) > 0
        before: Ints = np.cumsum(is_used) - is_used
        indexes: Ints = before[first] - before[messages.begin[messages.log]]
        return indexes
