"""The group of a scenario for its story: what the members have printed, and the commits on the network."""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from logproof.checkers.simulator.scripted.calls.work import GROUP
from logproof.specs.language import views
from logproof.specs.language.views import GroupView, MemberShare
from logproof.systems.apache_kafka.clients.record import Event
from logproof.systems.apache_kafka.scenarios.layout import Layout
from logproof.systems.apache_kafka.scenarios.network import Message
from logproof.systems.apache_kafka.scenarios.protocol import first_error


def new_member(node: int) -> MemberShare:
    return MemberShare(f"consumer {node}", generation=None, owned=frozenset())


def share_after(share: MemberShare, event: Event) -> MemberShare:
    _, _, kind, words = event
    if kind == "assigned":
        return replace(share, generation=int(words[0]), owned=share.owned.union(words[1:]))
    if kind in ("revoked", "lost"):
        positions = {name: offset for name, offset in share.positions.items() if name not in words}
        generation = None if kind == "lost" else share.generation
        return MemberShare(share.name, generation, share.owned.difference(words), positions)
    if kind in ("gets", "seeks"):
        position = int(words[1]) + 1 if kind == "gets" else int(words[1])
        return replace(share, positions={**share.positions, words[0]: position})
    if kind in ("killed", "exit"):
        return MemberShare(share.name, generation=None, owned=frozenset())
    return share


class ShownGroup:
    """Its generation is the highest that a member has got, and its offsets are those of the last accepted commits."""

    def __init__(self, layout: Layout) -> None:
        self._is_classic = not layout.has_kip_848
        self._word = "generation" if self._is_classic else "epoch"
        self.members = {node: new_member(node) for node in layout.members}
        self._generation = 0
        self._committed: dict[str, int] = {}
        self._in_flight: dict[int, views.Message] = {}
        """The commits that are kept back, by their exchanges."""
        self._arrived: dict[int, views.Message] = {}
        self._last_handled: dict[int, views.Message] = {}
        """By member."""

    def take_event(self, member: int, event: Event) -> None:
        self.members[member] = share_after(self.members[member], event)
        self._generation = max(self._generation, self.members[member].generation or 0)

    def take_commit(self, request: Message, *, has_arrived: bool) -> None:
        field = "GenerationId" if "GenerationId" in request.body else "GenerationIdOrMemberEpoch"
        generation = request.body[field]
        offsets = {name: entry["CommittedOffset"] for name, entry in request.partitions.items()}
        parts = (f"offset {offset} of {name}" for name, offset in offsets.items())
        objection = f"it is of generation {generation}, and the group is in generation {self._generation}"
        commits = self._arrived if has_arrived else self._in_flight
        commits[request.exchange] = views.Message(
            self.members[request.sender].name,
            request.api,
            ", ".join((f"{self._word} {generation}", *parts)),
            objection=objection if self._is_classic and generation < self._generation else "",
            offsets=offsets,
        )

    def take_response(self, response: Message) -> views.Message:
        """Returns the commit with its outcome."""
        self._in_flight.pop(response.exchange, None)
        commit = self._arrived.pop(response.exchange)
        commit = replace(commit, outcome="refused" if first_error(response.body) else "accepted")
        self._last_handled[response.receiver] = commit
        accepted = (name for name, entry in response.partitions.items() if not entry["ErrorCode"])
        self._committed |= {name: commit.offsets[name] for name in accepted}
        return commit

    def view(self, partitions: Sequence[str]) -> GroupView:
        return GroupView(
            partitions=partitions,
            members=list(self.members.values()),
            generation=self._generation or None,
            committed=dict(self._committed),
            generation_word=self._word,
            messages=[*self._last_handled.values(), *self._in_flight.values()],
        )

    def facts(self, coordinator: int | None) -> Iterator[tuple[int, str, tuple[str, ...]]]:
        """Each node, a subject, and what the node knows of it."""
        subject = f"group {GROUP}"
        if coordinator is not None and self.members:
            offsets = ", ".join(f"{name}: {offset}" for name, offset in sorted(self._committed.items()))
            yield coordinator, subject, (f"committed offsets [{offsets}]",)
        for node, share in self.members.items():
            generation = f"in {self._word} {share.generation}" if share.generation else ""
            yield node, subject, (generation, f"owns [{', '.join(sorted(share.owned))}]")
            yield from ((node, name, (f"position {offset}",)) for name, offset in share.positions.items())
