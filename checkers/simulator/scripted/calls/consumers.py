"""The calls that a test makes in the place of a consumer's application."""

from abc import abstractmethod
from collections.abc import Hashable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cached_property
from typing import Final

from logproof.checkers.simulator.run import subscribed_topics
from logproof.checkers.simulator.scripted.application_calls import find_consumer
from logproof.checkers.simulator.scripted.argument_types import checks_types
from logproof.checkers.simulator.scripted.calls.steering import Steering
from logproof.checkers.simulator.scripted.calls.work import EndOfSteps, Unmarked, Work
from logproof.checkers.simulator.scripted.views import GroupView, ListenerCall, Revocation
from logproof.checkers.simulator.statistics.messages import Messages
from logproof.model.deployment import System
from logproof.model.protocol import Error
lazy from logproof.checkers.simulator.scripted.failures import ImpossibleStep

POLL_MS: Final = 100
Polled = list[tuple[int, int | None]]
"""The offset and the message of some records. A tombstone has None."""


def subscription_of(system: System, call: str, topics: object) -> tuple[str, ...]:
    """Some topics of the group, in its order. Raises ValueError."""
    known = system.cluster.groups[0].topics
    if not (isinstance(topics, list | tuple) and topics and all(name in known for name in topics)):
        raise ValueError(f"{call}: {topics!r}: must be a list of some of the topics {list(known)}")
    return tuple(name for name in known if name in topics)


def with_subscriptions(system: System, subscriptions: Sequence[Sequence[str]]) -> System:
    """A system in which each member has its own topics. Raises ValueError."""
    if not subscriptions:
        return system
    readers = [consumer for consumer in system.consumers if consumer.group_id is None]
    members = [consumer for consumer in system.consumers if consumer.group_id is not None]
    if len(subscriptions) != len(members):
        raise ValueError(f"subscriptions={subscriptions!r}: must have the topics of each of the {len(members)} members")
    own = (
        replace(one, subscription=subscription_of(system, "subscriptions", topics))
        for one, topics in zip(members, subscriptions, strict=True)
    )
    return replace(system, consumers=(*readers, *own))


def without_listeners(system: System) -> System:
    groups = tuple(replace(group, has_listeners=False) for group in system.cluster.groups)
    if not groups:
        raise ValueError("listeners=False: only members have listeners; add members=1")
    return replace(system, cluster=replace(system.cluster, groups=groups))


class Consumers(Steering):
    """The calls of `Consumer`. A partition has a name such as "orders-0"."""

    _is_by_hand = False

    @cached_property
    def _work(self) -> Work:
        return Work()

    @cached_property
    def _subscriptions(self) -> dict[int, list[tuple[str, ...]]]:
        """All that each member has had. The last one counts."""
        members = (one for one in self._names.deployment.consumers if one.member is not None)
        return {one.number: [subscribed_topics(one.settings, self._names.system.cluster.groups[0])] for one in members}

    @cached_property
    def _unheard(self) -> dict[int, tuple[int, tuple[str, ...]]]:
        """For each member that has called `subscribe`: the generation at that time, and its topics in that one."""
        return {}

    @checks_types
    def poll(self, consumer: int, within_ms: int = POLL_MS, *, processed: bool = True) -> Polled:
        """With `by_hand=True`: the offset and the message of each new record, or none if the time is up first.

        With `processed=False`, a member has processed a message only after `mark_processed`. The run is violated if
        the group commits beyond a message that no member processes before the test ends.
        """
        is_member = self._is_member(consumer)
        if not (processed or is_member):
            raise ValueError(f"poll: processed=False: consumer {consumer} has no group; use one of `members`")
        self.note(f"the test: poll({consumer})")
        records = self._poll(consumer, within_ms)
        if not processed:
            first = len(self._polled_by(consumer, None)) - len(records)
            life = self._life_of(consumer)
            numbered = enumerate((message for _, message in records), first)
            self._work.unmarked += (Unmarked(consumer, at, one, life) for at, one in numbered if one is not None)
        return records

    @checks_types
    def mark_processed(self, member: int, *messages: int) -> None:
        """Say that a member has processed messages that it has got from `poll(member, processed=False)`.

        Raises ValueError if the process that has polled them was killed, since their work has died with it.
        """
        self._require_member(member, "it has nothing to mark")
        unmarked = self._work.unmarked
        life = self._life_of(member)
        for message in messages:
            polls = [one for one in unmarked if (one.member, one.message) == (member, message)]
            if not polls:
                waiting = [one.message for one in unmarked if one.member == member]
                raise ValueError(f"mark_processed: message {message}: the unprocessed ones of {member} are {waiting}")
            if life is None or polls[-1].life != life:
                raise ImpossibleStep(f"consumer {member} was killed after it had polled message {message}")
            unmarked.remove(polls[-1])
        self.note(f"the test: mark_processed({member}, {list(messages)})")

    @checks_types
    def seek(self, consumer: int, partition: str, offset: int) -> None:
        """Let a consumer go on at an offset of a partition. Raises ValueError unless it reads that."""
        find_consumer(self._names, consumer)
        self._require_offsets({partition: offset})
        self.note(f"the test: seek({consumer}, {partition}, {offset})")
        self._seek(consumer, partition, offset)

    @checks_types
    def commit(self, member: int, offsets: Mapping[str, int] | None = None, *, wait: bool = True) -> Error | None:
        """Let a member commit its positions, or offsets such as {"orders-0": 3}. With `wait`, returns the error code.

        That is Error.NONE after a success. As on Kafka, the offsets may be of partitions that it does not own. One of
        the `consumers` commits as after `assign()`, with the request of `alter_offsets`.
        """
        if not self._is_member(member) and wait and self._names.system.cluster.groups:
            return self.alter_offsets(offsets or self.positions(member))
        self._require_member(member, "it can't commit")
        self._require_offsets(offsets or {})
        self.note(f"the test: commit({member}{f', {dict(offsets)}' if offsets else ''})")
        error = self._commit(member, offsets or {}, wait=wait)
        if error is Error.NONE:
            self._work.note_commit(member, offsets or {}, len(self._polled_by(member, None)))
        return error

    @checks_types
    def alter_offsets(self, offsets: Mapping[str, int]) -> Error:
        """Let the operator set offsets of the group, such as {"orders-0": 3}. Returns the coordinator's error code.

        That is Error.NONE after a success, and Error.UNKNOWN_MEMBER_ID while the group has members.
        """
        if not offsets:
            raise ValueError(f'offsets={offsets!r}: must have at least one offset, as in {{"orders-0": 3}}')
        self._require_offsets(offsets)
        self.note(f"the test: alter_offsets({dict(offsets)})")
        return self._alter_offsets(offsets)

    @checks_types
    def pause(self, consumer: int, *partitions: str) -> None:
        """Let a consumer get nothing of some of its partitions, or of all. Losing a partition ends its pause."""
        self._choose_pause(consumer, partitions, is_paused=True)

    @checks_types
    def resume(self, consumer: int, *partitions: str) -> None:
        """End the pause of some of a consumer's partitions, or of all."""
        self._choose_pause(consumer, partitions, is_paused=False)

    @checks_types
    def subscribe(self, member: int, topics: Sequence[str]) -> None:
        """Let a member read other topics, also after a restart. `wait_for_rebalance` waits for its partitions.

        At the end of the test, it reads all topics that it has ever had, so that each record can be accounted for.
        """
        self._require_member(member, "it can't subscribe")
        chosen = subscription_of(self._names.system, "subscribe", topics)
        if not self._runs(member):
            raise ImpossibleStep(f"consumer {member} does not run; give a late member its topics with `subscriptions`")
        self.note(f"the test: subscribe({member}, {list(chosen)})")
        earlier = self._subscriptions[member]
        if (group := self.group()) and self._unheard.get(member, (None,))[0] != group.generation:
            self._unheard[member] = group.generation, earlier[-1]
        self._change_subscription(member, chosen)

    @checks_types
    def commit_on_revocation(self, member: int, offsets: Mapping[str, int] | None = None) -> None:
        """Let a member's rebalance listener commit the positions of the partitions which it gives up.

        With `offsets`, it commits those of them instead, and nothing of other partitions. A later call replaces this.
        """
        self._require_listener(member)
        if offsets is not None and not offsets:
            raise ValueError("commit_on_revocation: offsets={}: must have an offset; leave it out to commit positions")
        self._require_offsets(offsets or {})
        self.note(f"the test: commit_on_revocation({member}{f', {dict(offsets)}' if offsets else ''})")
        self._add_listener(member, offsets or {})

    @checks_types
    def owned_by(self, member: int) -> list[str]:
        """The partitions that a member believes to own, such as ["orders-0"]."""
        if member not in self.members:
            raise ValueError(f"node {member} is no member; the members are {self.members}")
        return self._owned_by(member)

    @checks_types
    def polled_by(self, consumer: int, partition: str | None = None) -> Polled:
        """The offset and the message of each record that a consumer or a member has got, of one partition or of all."""
        find_consumer(self._names, consumer)
        if partition is not None:
            self._require_partition(partition)
        return self._polled_by(consumer, partition)

    @checks_types
    def listener_calls(self, member: int) -> list[ListenerCall]:
        """What a member's rebalance listener has been told, such as [("assigned", ["orders-0"])].

        The other kinds are "revoked" and "lost". Calls without partitions are left out, and a killed process gets none.
        """
        self._require_listener(member)
        return [call for node, call in self._listener_calls() if node == member and call.partitions]

    @property
    def revocations(self) -> list[Revocation]:
        """Each partition that a member has given up or lost so far."""
        calls = ((member, call) for member, call in self._listener_calls() if call.kind != "assigned")
        return [Revocation(member, name) for member, call in calls for name in call.partitions]

    def _change_subscription(self, member: int, topics: tuple[str, ...]) -> None:
        if set(topics) != set(self._subscriptions[member][-1]):
            self._subscriptions[member].append(topics)
            self._subscribe(member, topics)

    def _subscribe_to_all_again(self) -> None:
        """A static member first has to be back, since its return begins no rebalance whatever its topics are."""
        if any(len(earlier) > 1 for earlier in self._subscriptions.values()):
            self.end_faults()
            with suppress(TimeoutError):  # the healing will say what is wrong
                self.run_until(self._is_stable)
        for member, earlier in self._subscriptions.items():
            names = [name for topics in earlier for name in topics]
            self._change_subscription(member, subscription_of(self._names.system, "subscribe", names))

    def _are_subscriptions_known(self) -> bool:
        """A change of a member's topics begins a generation."""
        changed = {at for member, (at, topics) in self._unheard.items() if topics != self._subscriptions[member][-1]}
        return not changed or ((group := self.group()) is not None and group.generation not in changed)

    def _require_member(self, consumer: int, consequence: str) -> None:
        if not self._is_member(consumer):
            raise ValueError(f"consumer {consumer} has no group, so {consequence}; use one of `members`")

    def _require_listener(self, member: int) -> None:
        self._require_member(member, "it has no listener")
        if not self._names.system.cluster.groups[0].has_listeners:
            raise ValueError(f"member {member} has no listener; leave out listeners=False")

    def _is_member(self, consumer: int) -> bool:
        """Raises ValueError for a node that is no consumer."""
        return find_consumer(self._names, consumer).member is not None

    def _choose_pause(self, consumer: int, partitions: Sequence[str], *, is_paused: bool) -> None:
        names = partitions or (self.owned_by(consumer) if self._is_member(consumer) else list(self.positions(consumer)))
        for name in names:
            self.note(f"the test: {'pause' if is_paused else 'resume'}({consumer}, {name})")
            self._pause(consumer, name, is_paused=is_paused)

    # -- what the verdict and `messages` need to know

    def _end_work(self) -> None:
        """Note what the test has committed. Call it before the members work by themselves. Raises TimeoutError."""
        if not self._is_by_hand or not self.members:
            return
        if self._work.unmarked:  # the coordinator may be down
            self.end_faults()
        committed = self.fetch_offsets() if self._work.unmarked else self._peek_at_offsets()
        polled = {member: len(self._polled_by(member, None)) for member in self.members}
        self._work.end = EndOfSteps(self.now, committed, polled, {one: self._life_of(one) for one in self.members})

    def _without_unprocessed(self, messages: Messages) -> Messages:
        processed = list(messages.processed)
        for unmarked in self._work.unmarked:
            if unmarked.message in processed:
                processed.remove(unmarked.message)
        return replace(messages, processed=processed)

    @abstractmethod
    def _life_of(self, member: int) -> Hashable:
        """A value that changes when the member's process is killed. It is None while the member is down."""

    @abstractmethod
    def _peek_at_offsets(self) -> dict[str, int]:
        """The committed offsets, without letting time pass. There are none while the group has no coordinator."""

    @abstractmethod
    def _owned_by(self, member: int) -> list[str]: ...

    @abstractmethod
    def _polled_by(self, consumer: int, partition: str | None) -> Polled: ...

    @abstractmethod
    def fetch_offsets(self) -> dict[str, int]: ...

    @abstractmethod
    def _poll(self, consumer: int, within_ms: int) -> Polled: ...

    @abstractmethod
    def _seek(self, consumer: int, partition: str, offset: int) -> None: ...

    @abstractmethod
    def _commit(self, member: int, offsets: Mapping[str, int], *, wait: bool) -> Error | None: ...

    @abstractmethod
    def _alter_offsets(self, offsets: Mapping[str, int]) -> Error: ...

    @abstractmethod
    def _pause(self, consumer: int, partition: str, *, is_paused: bool) -> None: ...

    @abstractmethod
    def _add_listener(self, member: int, offsets: Mapping[str, int]) -> None: ...

    @abstractmethod
    def _subscribe(self, member: int, topics: tuple[str, ...]) -> None:
        """It need not run."""

    @abstractmethod
    def end_faults(self) -> None: ...

    @abstractmethod
    def _is_stable(self) -> bool: ...

    @abstractmethod
    def _runs(self, member: int) -> bool: ...

    @abstractmethod
    def _listener_calls(self) -> Sequence[tuple[int, ListenerCall]]:
        """Each call of a listener with its member, in their order."""

    @abstractmethod
    def group(self) -> GroupView | None: ...
