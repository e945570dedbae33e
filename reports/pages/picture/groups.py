"""The frames of a group: who owns which partition, with the members' positions and the committed offsets."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence

from logproof.reports.pages.picture.layout import COLOURS, COLUMNS_MAX, Box, Cell, Frame, LegendItem, listed, sentence
from logproof.specs.language.views import GroupView, MemberShare

COORDINATOR = "coordinator"


class GroupFrames:
    """Follows the views of a group from step to step.

    Consumers that never join are left out. Of many partitions, those with two owners and the first ones are drawn.
    """

    def __init__(self, steps: Sequence[tuple[str, str, GroupView]]) -> None:
        *_, (_, _, last) = steps
        named = {partition for _, _, view in steps for partition in (*view.partitions, *view.committed)}
        every = sorted(named, key=lambda name: (len(name), name))
        chosen = sorted(every, key=lambda partition: partition not in shared_partitions(last))[:COLUMNS_MAX]
        self._columns = {partition: column for column, partition in enumerate(one for one in every if one in chosen)}
        self._contested = shared_partitions(last) if last.generation_word else []
        """The partitions that have two owners in the end. For a while, an expelled member may rightly be one."""
        self._lowered: dict[str, tuple[str, int]] = {}
        """For each partition whose committed offset is below an earlier one: since which step, and that offset."""
        active = {one.name for _, _, view in steps for one in view.members if one.generation is not None or one.owned}
        self.frames: list[Frame] = []
        before = steps[0][2]
        committed: dict[str, int] = {}
        for number, action, view in steps:
            self._note_commits(number, committed, view.committed)
            committed |= view.committed  # a coordinator that is loading has none
            members = (self._member_box(view, member) for member in view.members if member.name in active)
            boxes = self._coordinator_box(view), *members
            self.frames.append(Frame(number, action, tuple(sentences_of(before, view)), boxes))
            before = view
        self.summary = self._describe_harm(last)

    @property
    def legend(self) -> list[LegendItem]:
        items = [
            LegendItem(name, Cell(0, f"p{column}", "", column % COLOURS)) for name, column in self._columns.items()
        ]
        if any(cell.detail for frame in self.frames for box in frame.boxes for cell in box.cells):
            items.append(LegendItem("a member's position, or the committed offset", Cell(0, "@1", "", 0)))
        if any(box.is_wrong for frame in self.frames for box in frame.boxes):
            items.append(LegendItem("two owners, or an offset that went back", Cell(0, "", "", 0, "lost")))
        return items

    def _note_commits(self, number: str, before: Mapping[str, int], after: Mapping[str, int]) -> None:
        for partition, offset in after.items():
            if offset < before.get(partition, offset):
                self._lowered.setdefault(partition, (number, before[partition]))
            elif partition in self._lowered and offset >= self._lowered[partition][1]:
                del self._lowered[partition]

    def _cell(self, partition: str, offset: int | None, *, is_wrong: bool) -> Cell:
        column = self._columns[partition]
        detail = "" if offset is None else f"@{offset}"
        return Cell(column, f"p{column}", detail, column % COLOURS, "wrong" if is_wrong else "present")

    def _coordinator_box(self, view: GroupView) -> Box:
        cells = (
            self._cell(partition, view.committed[partition], is_wrong=partition in self._lowered)
            for partition in self._columns
            if partition in view.committed
        )
        return Box(COORDINATOR, status_in(view, view.generation, "has no group"), tuple(cells), is_leader=True)

    def _member_box(self, view: GroupView, member: MemberShare) -> Box:
        shared = set(shared_partitions(view)).intersection(self._contested)
        cells = (
            self._cell(partition, member.positions.get(partition), is_wrong=partition in shared)
            for partition in self._columns
            if partition in member.owned
        )
        is_outside = member.generation is None and not member.owned
        return Box(
            member.name, status_in(view, member.generation, "not in the group"), tuple(cells), is_outside=is_outside
        )

    def _describe_harm(self, view: GroupView) -> str:
        for partition, (number, offset) in self._lowered.items():
            if partition in view.committed:
                lowered = f"from {offset} to {view.committed[partition]}"
                return f"The committed offset of {partition} goes back {lowered} in step {number}."
        for partition in self._contested:
            owners = [describe_owner(one, view.generation_word) for one in view.members if partition in one.owned]
            return sentence(listed(owners), [f"each believe that they own {partition}"])
        return ""


def status_in(view: GroupView, generation: int | None, without_generation: str) -> str:
    if not view.generation_word:
        return ""
    return without_generation if generation is None else f"{view.generation_word} {generation}"


def describe_owner(member: MemberShare, generation_word: str) -> str:
    """A member that was expelled may go on believing that. So its generation matters."""
    return member.name if member.generation is None else f"{member.name} (in {generation_word} {member.generation})"


def describe_new_offsets(before: Mapping[str, int], after: Mapping[str, int]) -> str:
    """Such as "offset 3 of t-0 and offset 1 of t-2". Empty if none has changed."""
    changed = [f"offset {offset} of {name}" for name, offset in after.items() if offset != before.get(name)]
    return listed(changed) if changed else ""


def shared_partitions(view: GroupView) -> list[str]:
    owners = Counter(partition for member in view.members for partition in member.owned)
    return [partition for partition in view.partitions if owners[partition] > 1]


def sentences_of(before: GroupView, after: GroupView) -> Iterator[str]:
    deeds = []
    if after.generation != before.generation:
        is_gone = after.generation is None
        deeds.append("is replaced" if is_gone else f"is in {after.generation_word} {after.generation}")
    if offsets := describe_new_offsets(before.committed, after.committed):
        deeds.append(f"stores {offsets}")
    if (after.generation is not None or not after.generation_word) and (
        gone := sorted(before.committed.keys() - after.committed.keys())
    ):
        deeds.append(f"has no offset for {listed(gone)}")
    if deeds:
        yield sentence(f"the {COORDINATOR}", deeds)
    for old, new in zip(before.members, after.members, strict=True):
        if deeds := list(deeds_of(old, new, after.generation_word)):
            yield sentence(new.name, deeds)


def deeds_of(before: MemberShare, after: MemberShare, generation_word: str) -> Iterator[str]:
    if after.generation != before.generation:
        yield "is out of the group" if after.generation is None else f"is in {generation_word} {after.generation}"
    if given_up := sorted(before.owned - after.owned):
        yield f"gives up {listed(given_up)}"
    if taken := sorted(after.owned - before.owned):
        yield f"takes {listed(taken)}"
    if offsets := describe_new_offsets(before.positions, after.positions):
        yield f"is at {offsets}"
