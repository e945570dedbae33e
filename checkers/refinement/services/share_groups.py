"""Follows each step of share groups: what leaders give to members, and what coordinators store.

This is `specs.groups.share_group` for all records of a partition at once. A leader's locks and the state in the
coordinator's log are kept here a second time, from the requests and responses alone.

Source: GRP-6 of `specs.guarantees`; KIP-932.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping
from dataclasses import dataclass, field
from itertools import islice
from typing import Final, NamedTuple

from msgspec import json

from logproof.checkers.refinement.services.logs import Call, Complain, Fold, Logs, ReplicaLog
from logproof.checkers.refinement.services.records import Producers
from logproof.model import protocol
from logproof.model.events import NEVER
from logproof.model.log.records.batch import records
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import NO_EPOCH, NO_OFFSET, Error, ShareGroupStateRequest, ShareResponse
from logproof.model.share.coordinator import key_of
from logproof.model.share.share_partition import SharePartition

GUARANTEE: Final = "GRP-6"
Key = tuple[str, int]
"""A group and a partition."""


class Stored(NamedTuple):
    """The state of a group in a partition, as a record has it."""

    leader_epoch: int = NO_EPOCH
    start_offset: int = NO_OFFSET
    acknowledged: tuple[int, ...] = ()

    def after(self, request: ShareGroupStateRequest) -> Stored:
        """The group begins where its first leader says. It is done with what is acknowledged or removed."""
        first = request.start_offset if self.start_offset == NO_OFFSET else self.start_offset
        first, done = max(first, request.log_start_offset or first), {*self.acknowledged, *request.acknowledged}
        start = next(offset for offset in range(first, first + len(done) + 1) if offset not in done)
        return Stored(request.leader_epoch, start, tuple(sorted(offset for offset in done if offset > start)))


def after(before: Mapping[str, Stored], batch: EncodedBatch) -> Mapping[str, Stored]:
    """What a partition of `__share_group_state` says with another batch."""
    values = (((it.key or b"").decode(), json.decode(it.value or b"")) for it in records(batch.data))
    return {
        **before,
        **{key: Stored(it["leader_epoch"], it["start_offset"], tuple(it["acknowledged"])) for key, it in values},
    }


@dataclass(slots=True)
class Session:
    """What a leader must know of a group since it has last loaded it."""

    memory: SharePartition
    used_ms: int
    locks: dict[int, tuple[int, int]] = field(default_factory=dict)
    """The member that has each offset, and until when. There is no end while its acknowledgement is written."""
    confirmed: set[int] = field(default_factory=set)


class ShareRules:
    """Follows the requests of members and of leaders."""

    def __init__(self, logs: Logs, producers: Fold[Producers], complain: Complain) -> None:
        """Nothing has happened yet."""
        self.logs, self.producers, self.complain = logs, producers, complain
        self.states = Fold[Mapping[str, Stored]]({}, after)
        self.sessions: dict[tuple[int, Key], Session] = {}
        self.accepted = defaultdict[Key, set[int]](set)
        """The offsets that members have acknowledged while they held them."""
        self.told = defaultdict[tuple[Key, int], list[Stored]](list)
        """The states that coordinators have sent to the leader of each epoch."""
        self.holders: dict[int, Session | None] = {}
        """For each acknowledgement under way, by the id of its call, the session in which its member had the locks."""

    # -- coordinators

    def store(self, call: Call[ShareGroupStateRequest]) -> None:
        """A request is stored only if its leader is not fenced, and members have accepted what it acknowledges."""
        log, request = call.log, call.request
        assert log is not None
        if not self.accepted[request.group_id, request.partition].issuperset(request.acknowledged):
            self.complain(GUARANTEE, "no_record_is_skipped", "a leader acknowledges a record that no member has")
        if call.end > call.end_before:
            old = self.states.at(log, call.end_before).get(key_of(request), Stored())
            if request.leader_epoch < old.leader_epoch:
                self.complain(GUARANTEE, "former_leaders_are_fenced", "a share coordinator serves a former leader")
            elif self.states.at(log, call.end).get(key_of(request)) != old.after(request):
                self.complain(GUARANTEE, "memory_is_the_log", "a share coordinator writes a state that does not follow")

    def tell_state(self, call: Call[ShareGroupStateRequest], response: protocol.ShareGroupStateResponse) -> None:
        """A response has the state that its request has written, once that is committed."""
        log, request = call.log, call.request
        if response.error:
            return
        told = Stored(request.leader_epoch, response.start_offset, response.acknowledged)
        self.told[(request.group_id, request.partition), request.leader_epoch].append(told)
        if log is None:
            return
        is_committed = call.end_before < call.end <= log.replica.high_watermark
        if not is_committed or self.states.at(log, call.end).get(key_of(request)) != told:
            self.complain(
                GUARANTEE, "responses_follow_commits", "a share coordinator tells a state that is not committed"
            )

    # -- leaders

    def session_of(
        self, call: Call[protocol.ShareFetchRequest] | Call[protocol.ShareAcknowledgeRequest]
    ) -> Session | None:
        """The session of a request. Another one begins whenever the leader has forgotten the group."""
        service, key = self.logs.cluster.brokers[call.broker].shares, (call.request.group_id, call.request.partition)
        memory = None if service is None else service.shares.get(key)
        if memory is not None and (
            (session := self.sessions.get((call.broker, key))) is None or session.memory is not memory
        ):
            self.sessions[call.broker, key] = Session(memory, call.now)
        return None if memory is None else self.sessions[call.broker, key]

    def acquire(self, call: Call[protocol.ShareFetchRequest], response: ShareResponse) -> None:
        """A member gets the first records that are neither done with nor locked."""
        request, log, settings = (
            call.request,
            self.logs.at(call.broker, call.request.partition),
            self.logs.cluster.settings.share,
        )
        session = None if response.error else self.session_of(call)
        if log is None or session is None or settings is None:
            return
        replica, memory, now = log.replica, session.memory, call.now
        if not replica.leads or memory.leader_epoch != replica.state.leader_epoch:
            self.complain(GUARANTEE, "leaders_load_anew", "a broker serves a share group from an earlier leader epoch")
        self.compare_memory(log, (request.group_id, request.partition), session)
        is_read_committed = settings.isolation_level == "read_committed"
        end = replica.last_stable_offset if is_read_committed else replica.high_watermark
        session.locks = {offset: lock for offset, lock in session.locks.items() if now < lock[1]}
        free = (n for n in range(memory.start_offset, end) if n not in memory.acknowledged and n not in session.locks)
        acquired = tuple(islice(free, request.max_records))
        session.locks.update(dict.fromkeys(acquired, (request.member_id, now + settings.record_lock_duration_ms)))
        held = dict.fromkeys(it for offset in acquired for it in replica.log.read(offset, 1, end))
        producers = self.producers.at(log, replica.high_watermark) if is_read_committed else None
        due = {it.data for it in held if it.header.record_count and not it.header.is_control}
        hidden = {it.data for it in held if producers and producers.is_aborted(it.header)} & due
        if response.acquired != acquired:
            self.complain(GUARANTEE, "members_get_available_records", "a member acquires other records than are next")
        elif not due - hidden <= set(response.batches) <= {it.data for it in held} - hidden:
            self.complain(GUARANTEE, "members_get_their_batches", "a member gets other batches than it has acquired")

    def compare_memory(self, log: ReplicaLog, key: Key, session: Session) -> None:
        """A leader is done with all that it was first told or has confirmed, and with nothing that it was not told."""
        memory, told = session.memory, self.told[key, session.memory.leader_epoch]
        least = told[0] if told else Stored()
        due = (*least.acknowledged, *session.confirmed)
        session.confirmed = {offset for offset in session.confirmed if offset >= memory.start_offset}
        if memory.start_offset < max(least.start_offset, log.replica.log.start_offset) or any(
            offset >= memory.start_offset and offset not in memory.acknowledged for offset in due
        ):
            self.complain(GUARANTEE, "acknowledged_is_final", "a leader has forgotten that a record is acknowledged")
        elif not told or memory.start_offset > max(log.replica.log.start_offset, *(it.start_offset for it in told)):
            self.complain(GUARANTEE, "no_record_is_skipped", "a leader begins where the state of its group does not")
        elif not memory.acknowledged <= self.accepted[key]:
            self.complain(GUARANTEE, "no_record_is_skipped", "a leader skips a record that no member has accepted")

    def begin_acknowledgement(self, call: Call[protocol.ShareAcknowledgeRequest]) -> None:
        """A member that holds all the records releases some, and keeps the others until they are written."""
        request, session = call.request, self.session_of(call)
        accepted, log = (*request.accepted, *request.gaps), self.logs.at(call.broker, request.partition)
        locks = [session.locks.get(n) if session else None for n in (*accepted, *request.released)]
        is_holder = all(it is not None and it[0] == request.member_id and it[1] < NEVER for it in locks)
        self.holders[id(call)] = session if is_holder else None
        if log is None:
            self.accepted[request.group_id, request.partition].update(accepted)
        elif session is not None and is_holder and log.replica.leads:
            self.accepted[request.group_id, request.partition].update(accepted)
            session.locks.update(dict.fromkeys(accepted, (request.member_id, NEVER)))
            for offset in request.released:
                del session.locks[offset]

    def acknowledge(self, call: Call[protocol.ShareAcknowledgeRequest], response: ShareResponse) -> None:
        """An acknowledgement is confirmed only to the member that had the locks, after a coordinator has."""
        request, session = call.request, self.holders.pop(id(call))
        accepted, key = (*request.accepted, *request.gaps), (request.group_id, request.partition)
        if self.logs.at(call.broker, request.partition) is None:
            return
        if (response.error is Error.INVALID_RECORD_STATE and session) or not (response.error or session):
            self.complain(GUARANTEE, "only_holders_acknowledge", "a leader mistakes who has acquired a record")
        if session is None:
            return
        for offset in accepted:
            session.locks.pop(offset, None)
        if not response.error and accepted:
            session.confirmed.update(accepted)
            told = reversed(self.told[key, session.memory.leader_epoch])
            if not any(all(n < it.start_offset or n in it.acknowledged for n in accepted) for it in told):
                self.complain(
                    GUARANTEE, "responses_follow_commits", "an acknowledgement is confirmed before it is stored"
                )
