"""The definition of the rules on commits: a recording holds if some execution of a correct group explains it.

This is a slow search for such an execution, for one partition. It imports nothing of logproof. In a correct group:

1. The coordinator grants the partition to one member at a time, in rising generations. It waits for the
   owner's revocation, or expels an owner that never revokes in order.
2. A member begins at an offset that was stored since its assignment, or at its own position if it stays the owner.
   Its polls go on from there, until it seeks.
3. It commits offsets between its previous commit and the farthest position that it has had, until its listener is
   done with the revocation. Only the owner's commit succeeds, and it is stored before the next grant.
   One that times out may be stored at any later time, or never.
4. A fetch returns the stored offset.
5. While all members that have had the partition are closed, an administrator may store any offset.
6. A poll returns nothing from the pause of its member to its resume or its next assignment.

A step happens between the lines that begin and end its call, and files have no order among each other. A commit without
an invoke was sent at any earlier time, in the order of the reports, and at most two minutes before the last poll.
"""

from dataclasses import dataclass, field, replace
from typing import NamedTuple

IN_FLIGHT_NS = 120 * 10**9
NEVER = float("inf")
ADMINISTRATOR = "administrator"


@dataclass(eq=False)
class Step:
    """Something that has happened between two lines of a file, and after some other steps."""

    name: str
    member: str
    value: object
    file: str
    first: float
    last: float
    after: list = field(default_factory=list)
    is_optional: bool = False
    is_revoked_in_order: bool = False
    """Of a grant."""


class Member(NamedTuple):
    """`positions` are those that it may have. It may commit from `floor` to `ceiling`, or to its position."""

    grant: Step | None = None
    positions: frozenset = frozenset()
    floor: int = 0
    ceiling: int = 0
    is_looking_up: bool = False
    has_revoked: bool = False
    has_sought: bool = False

    def after_poll(self, first, last):
        """After a seek, it may have committed its old position, and still goes on from the new one."""
        floor = min(self.floor, first + 1) if self.has_sought else self.floor
        return Member(
            self.grant, frozenset([last + 1]), floor, max(self.ceiling, last + 1), has_revoked=self.has_revoked
        )

    def after_seek(self, offset):
        moved = self._replace(positions=frozenset([offset]), is_looking_up=False, has_sought=True)
        return moved._replace(floor=min(self.floor, offset), ceiling=max(self.ceiling, offset))


@dataclass(frozen=True)
class Group:
    """The state of a correct group."""

    stored: int | None = None
    owner: Step | None = None
    previous_owner: Step | None = None
    unstored: int = 0
    """The number of successful commits that are under way."""
    members: tuple = ()
    present: frozenset = frozenset()
    paused: frozenset = frozenset()

    def member(self, name):
        return dict(self.members).get(name, Member())

    def with_member(self, name, member):
        return replace(self, members=tuple(sorted({**dict(self.members), name: member}.items())))

    def with_stored(self, offset):
        group = replace(self, stored=offset)
        for name, member in self.members:
            if member.is_looking_up:
                group = group.with_member(
                    name, member._replace(positions=member.positions | {offset}, floor=min(member.floor, offset))
                )
        return group


def take(group, step, unrecorded):  # noqa: PLR0911 - one case for each step
    """The group after a step, or None if a correct group can't take it."""
    member = group.member(step.member)
    may_seek = "seeks" in unrecorded
    match step.name, step.value:
        case "grant", _:
            owner = group.owner and group.member(group.owner.member)
            is_held = (
                owner and group.owner.is_revoked_in_order and not (owner.grant is group.owner and owner.has_revoked)
            )
            return None if group.unstored or is_held else replace(group, owner=step, previous_owner=group.owner)
        case "assigned", grant:
            stays = group.owner is grant and group.previous_owner is member.grant
            positions = frozenset((group.stored or 0, *(member.positions if stays else ())))
            group = replace(group, present=group.present | {step.member}, paused=group.paused - {step.member})
            return group.with_member(
                step.member, Member(grant, positions, min(positions), member.ceiling, is_looking_up=True)
            )
        case "revoked", _:
            return group.with_member(step.member, member._replace(is_looking_up=False, has_revoked=True))
        case "seek", offset:
            return group.with_member(step.member, member.after_seek(offset))
        case "poll", (first, last):
            is_next = first in member.positions or (may_seek and first <= max(member.positions, default=-1))
            is_possible = is_next and step.member not in group.paused
            return group.with_member(step.member, member.after_poll(first, last)) if is_possible else None
        case "send", (offset, succeeds):
            is_reached = (0 if may_seek else member.floor) <= offset <= max((member.ceiling, *member.positions))
            if not is_reached or member.has_revoked or group.owner is None or group.owner is not member.grant:
                return None
            group = replace(group, unstored=group.unstored + succeeds)
            reaching = frozenset(position for position in member.positions if position >= offset) or member.positions
            return group.with_member(step.member, member._replace(floor=offset, positions=reaching))
        case "store", (offset, succeeds):
            return replace(group, unstored=group.unstored - succeeds).with_stored(offset)
        case "fetch", offset:
            return group if group.stored == offset else None
    return take_rare(group, step)


def take_rare(group, step):
    """As `take`, for the steps that don't depend on a position."""
    match step.name:
        case "pause":
            return replace(group, paused=group.paused | {step.member})
        case "resume":
            return replace(group, paused=group.paused - {step.member})
        case "close":
            return replace(group, present=group.present - {step.member})
        case "reset":
            return None if group.present else group.with_stored(step.value)
    raise ValueError(step)


def automatic_commits(group):
    """Yield the groups after a commit that nobody has recorded."""
    if group.owner is not None and (member := group.member(group.owner.member)).grant is group.owner:
        for offset in range(member.floor, max(member.ceiling, *member.positions) + 1):
            yield group.with_member(group.owner.member, member._replace(floor=offset)).with_stored(offset)


def is_explained(files, key, unrecorded=()):
    """Whether a correct group explains the events of some files, if it may take unrecorded "seeks" or "commits"."""
    steps = steps_of(files, key)
    needed = frozenset(step for step in steps if not step.is_optional)
    before = {
        step: frozenset(
            [*step.after, *(other for other in needed if other.file == step.file and other.last < step.first)]
        )
        for step in steps
    }
    stack = [(frozenset(), Group())]
    seen = set(stack)
    while stack:
        done, group = stack.pop()
        if needed <= done:
            return True
        enabled = (step for step in steps if step not in done and before[step] <= done)
        successors = [(done | {step}, take(group, step, unrecorded)) for step in enabled]
        successors += ((done, later) for later in (automatic_commits(group) if "commits" in unrecorded else ()))
        new = {successor: None for successor in successors if successor[1] is not None and successor not in seen}
        seen.update(new)
        stack += reversed(new)
    return False


def steps_of(files, key):
    """The steps that the events of each file stand for."""
    steps = [step for file, events in files.items() for step in steps_in_file(file, events, key)]
    grants = [step for step in steps if step.name == "grant"]
    for number, grant in enumerate(grants):
        grant.after += (other for other in grants[:number] if other.member == grant.member)
        if grant.value is not None:
            grant.after += (other for other in grants if other.value is not None and other.value < grant.value)
    return steps


def steps_in_file(file, events, key):
    """Yield the steps of one file."""
    invokes, polled_at, grants, reported = {}, {}, {}, {}
    for line, event in enumerate(events):
        function, value = event["f"], event["value"]
        member = event.get("member", event["process"]).partition("/")[0]
        if event["type"] == "invoke":
            invokes[event["process"], function] = line
            continue
        begin = invokes.pop((event["process"], function), None)
        if function == "poll":
            polled_at[member] = event["time"]
            offsets = [offset for offset, _ in value[0][1].get(key, ())]
            yield from [Step("poll", member, (offsets[0], offsets[-1]), file, begin, line)] if offsets else ()
        elif function == "close" or (function in ("pause", "resume") and {key, key.rpartition("-")[0]} & {*value}):
            yield Step(function, member, None, file, begin, line)
        elif event["type"] == "fail" or key not in (value or ()):
            continue
        elif function == "assigned":
            grants[member] = Step("grant", member, event.get("generation"), file, -1, line)
            yield from (grants[member], Step("assigned", member, grants[member], file, line, line, [grants[member]]))
        elif function == "revoked":
            grants[member].is_revoked_in_order = not event.get("lost")
            done_by = next((at for at in range(line, len(events)) if events[at]["f"] == "assigned"), NEVER) - 0.5
            yield Step("revoked", member, None, file, line, line if event.get("lost") else done_by)
        elif function in ("seek", "fetch") or member == ADMINISTRATOR:
            yield Step("reset" if function == "commit" else function, member, value[key], file, begin, line)
        elif function == "commit":
            oldest = polled_at.get(member, -NEVER) - IN_FLIGHT_NS
            first = sum(other["time"] <= oldest for other in events) - 0.5 if begin is None else begin
            succeeds = event["type"] == "ok"
            send = Step("send", member, (value[key], succeeds), file, first, line, is_optional=not succeeds)
            store = Step("store", member, send.value, file, first, line if succeeds else NEVER, [send], not succeeds)
            send.after += reported.get(event["process"], ())
            reported[event["process"]] = [store] if succeeds else [*send.after]
            yield from (send, store)
