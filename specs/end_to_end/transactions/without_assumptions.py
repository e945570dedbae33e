"""For each assumption of TXN-4, the variants that drop it. Those of the inputs' log are variants of `end_to_end`."""

from collections.abc import Mapping
from typing import Final, cast

from logproof.specs.end_to_end import without_assumptions as end_to_end
from logproof.specs.end_to_end.joint_steps import seek_to_position
from logproof.specs.end_to_end.transactions import ablations, outputs, state
from logproof.specs.end_to_end.transactions.ablations import ALL, ONCE, ONE_MEMBER, WITH_OFFSET
from logproof.specs.end_to_end.transactions.state import MAX_OUTPUTS, State
from logproof.specs.language import Ablation, Expect, Variant, action
from logproof.specs.language.redeclare import redeclare
from logproof.specs.offsets.group_offsets import members
from logproof.specs.offsets.group_offsets import state as offsets
from logproof.specs.offsets.group_offsets.state import MAX_OFFSET, MAX_WRITES, MEMBER, OFFSET, VERSION

TWO_RECORDS: Final = ONE_MEMBER | {"max_records": 2, "max_commits": 1}


def begin_at(s: State, member: int, offset: int) -> bool:
    """A member without a position and without an open transaction begins at an offset."""
    position = s.offsets.positions[member]
    if position.stage != offsets.OWNER or state.has_open_transaction(s, member):
        return False
    outputs.abort_outputs(s, member)
    members.move(position, offset)
    position.version = s.offsets.end
    return seek_to_position(s, member)


@action(member=MEMBER)
def member_begin_at_unstable_offset(s: State, member: int) -> bool:
    """A member gets the committed offset, although a transaction has staged a later one."""
    return begin_at(s, member, state.committed_offset(s))


@action(member=MEMBER, version=VERSION)
def member_begin_at_replaced_coordinator(s: State, member: int, version: int) -> bool:
    """A replaced coordinator answers with an offset that was committed earlier."""
    return version < s.committed_version and begin_at(s, member, max(s.offsets.log[version].offset, 0))


@action(member=MEMBER)
def member_reset_to_earliest(s: State, member: int) -> bool:
    """A member's position is reset to the start of the log."""
    position = s.offsets.positions[member]
    if position.stage != offsets.READING or state.has_open_transaction(s, member):
        return False
    members.move(position, 0)
    return seek_to_position(s, member)


@action(member=MEMBER)
def member_reset_to_latest(s: State, member: int) -> bool:
    """A member's position is reset to the end of the log."""
    position = s.offsets.positions[member]
    if position.stage != offsets.READING:
        return False
    position.received = s.records.high_watermark
    position.processed = s.records.high_watermark
    return seek_to_position(s, member)


@action(offset=OFFSET)
def operator_set_offset(s: State, offset: int) -> bool:
    """A client that is no member commits an offset."""
    if s.offsets.end >= MAX_WRITES:
        return False
    s.offsets.end = s.offsets.end + 1
    s.offsets.log[s.offsets.end].offset = offset
    s.committed_version = s.offsets.end
    return True


@action(member=MEMBER)
def transaction_commit_without_offset(s: State, member: int) -> bool:
    """An application sends the positions of its assignment, and commits. It has lost the partition, and so sends none.

    No request reaches the group's coordinator, so nothing is fenced. The outputs get their markers at once.
    """
    if s.offsets.positions[member].stage != offsets.NO_OWNER or state.has_open_transaction(s, member):
        return False
    for offset in range(MAX_OFFSET):
        if any(output.member == member and output.offset == offset for output in s.pending):
            s.outputs[offset] = min(s.outputs[offset] + 1, 2)
    for place in range(MAX_OUTPUTS):
        if s.pending[place].member == member:
            outputs.clear(s.pending[place])
    return True


EMPTY_COMMIT = Variant(
    "empty_commit",
    "A member has lost its assignment within a transaction, and commits its outputs with no offset (Apache Kafka 4.4).",
    adds=(transaction_commit_without_offset,),
    expects=(Expect(WITH_OFFSET, 9, ONE_MEMBER), Expect(ONCE, 16, {})),
    finding="empty-commit",
)
COMPACTION = cast("Ablation", end_to_end.COMPACTION_REMOVES_RECORD)
VARIANTS = (
    redeclare(COMPACTION, {COMPACTION.name: (Expect(ALL, 12, ONE_MEMBER),)}),
    EMPTY_COMMIT,
    Variant(
        "unstable_offset_fetched",
        "Before KIP-447: OffsetFetch does not wait for the marker of a staged offset.",
        adds=(member_begin_at_unstable_offset,),
        expects=(Expect(ONCE, 18, {}),),
    ),
    Variant(
        "replaced_coordinator_answers",
        "A coordinator that was replaced, and does not know it, tells the next owner an old offset.",
        adds=(member_begin_at_replaced_coordinator,),
        expects=(Expect(ONCE, 20, {}),),
    ),
    Variant(
        "reset_goes_back",
        "A position that the log does not have is reset to an earlier offset (auto.offset.reset=earliest).",
        adds=(member_reset_to_earliest,),
        expects=(Expect(ONCE, 14, ONE_MEMBER),),
    ),
    Variant(
        "reset_to_latest",
        "A member goes on at the end of the log (auto.offset.reset=latest).",
        adds=(member_reset_to_latest,),
        expects=(Expect(ALL, 11, ONE_MEMBER),),
    ),
    Variant(
        "commit_from_outside",
        "A client that is no member commits a later offset, as kafka-consumer-groups.sh --reset-offsets does.",
        adds=(operator_set_offset,),
        expects=(Expect(ALL, 1, ONE_MEMBER),),
    ),
)
OF_THE_INPUTS: Final[Mapping[str, tuple[Expect, ...]]] = {
    "acks_1": (Expect(ALL, 12, TWO_RECORDS),),
    "unclean_election": (Expect(ALL, 14, TWO_RECORDS),),
    "replicas_lose_records": (Expect(ALL, 14, TWO_RECORDS),),
    "follower_out_of_range_resets": (Expect(ALL, 16, ONE_MEMBER | {"resets": 1}),),
}
READ_BY_ALL = (
    end_to_end.COMPACTION_REMOVES_RECORD,
    end_to_end.REPLACED_COORDINATOR_ANSWERS,
    ablations.POSITION_KEPT_AFTER_ABORT,
    ablations.TRANSACTION_OUTLIVES_POSITION,
    ablations.TORN_TRANSACTION,
    ablations.OUTPUTS_OUTLIVE_POSITION,
    ablations.OFFSET_BEFORE_OUTPUTS,
    ablations.COMMIT_OVERTAKES_OUTPUT,
    ablations.READ_UNCOMMITTED,
    ablations.COMMITTED_INPUT_DROPPED,
)
OF_PROTOCOLS = tuple(
    redeclare(cast("Ablation", flag), {"torn_transaction": (Expect(ALL, 18, {}),)}) for flag in READ_BY_ALL
)
"""For the specs with a protocol. The counterexamples of the other bugs are longer there, and show nothing more."""
