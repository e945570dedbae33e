"""The steps of `end_to_end` in which several parts move. All other actions of the parts happen alone."""

from __future__ import annotations

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.end_to_end.state import OFFSETS_LOG, RECORDS, State
from logproof.specs.language import NONE, Include, action, together
from logproof.specs.language.nodes import Action
from logproof.specs.log import partition_log as log
from logproof.specs.offsets.group_offsets.state import MAX_FAULTS, MAX_OFFSET, committed_offset

seek = RECORDS[log.consumer_seek]
receive = RECORDS[log.consumer_receive]
commit_in_offsets_log = OFFSETS_LOG[log.log_commit]
learn_from_offsets_log = OFFSETS_LOG[log.producer_learn_offset]


def joint_steps(group: Include) -> tuple[Action, ...]:
    """`group` is `group_offsets`, or a spec that includes it."""
    process = group["member_process"]
    return (
        together(RECORDS[log.producer_learn_offset], note_acknowledgement),
        # A member's application reads the log from the member's position on.
        together(group["member_begin"], seek_to_position),
        together(group["member_begin_at_outdated_answer"], seek_to_position),
        together(group["member_receive"], is_committed),
        upholds("END-1.once", "END-1.order")(together(process, process_record)),
        upholds("END-1.order")(together(passes_only_optional_records, process, name="member_pass")),
        upholds("END-1.processed")(together(group["member_send_commit"])),
        # A reset that goes forward is `member_receive` and `member_skip`. It concerns only the records in between.
        upholds("END-1")(together(may_be_reset, note_skip, process, seek_to_position, name="member_skip")),
        together(note_reset, group["member_reset_position"], seek_to_position),
        together(group["client_send_commit"], note_outside_commit),
        # Each version of the committed offset is a record in the log of offsets, and is acknowledged as such.
        upholds("END-1.processed", "END-1.once")(together(group["log_store_commit"], commit_version)),
        together(group["transaction_commit"], note_outside_commit, commit_version),
        together(group["coordinator_expire_offset"], commit_version),
        together(group["operator_delete_offset"], commit_version),
        together(group["coordinator_clean_deleted_topic"], commit_version),
        together(group["coordinator_acknowledge"], learn_version),
    )


# ---------------------------------------------------------------------------------------------------------- the records


def note_acknowledgement(s: State, offset: int, record: int) -> None:
    s.outcomes[offset].acknowledged = record


def seek_to_position(s: State, member: int) -> bool:
    return bool(seek(s, member, s.offsets.positions[member].processed))


def is_committed(s: State, end: int) -> bool:
    """Only committed records are fetched."""
    return end <= s.records.high_watermark


@action(record=log.RECORD)
def process_record(s: State, member: int, end: int, record: int) -> bool:
    """That is one record, the last before `end`, which the application gets from the log.

    A member that commits first, and whose position has gone back, may still hold records from anywhere.
    """
    if s.offsets.positions[member].is_reset:
        seek(s, member, end - 1)
    is_next_record = receive(s, member, end - 1, record)
    if not is_next_record:
        return False  # END-1.order: the log has another record there, or an earlier one that the member must get
    outcome = s.outcomes[end - 1]
    outcome.processed = record
    outcome.times_processed = min(outcome.times_processed + 1, 2)
    return True


def passes_only_optional_records(s: State, member: int, end: int) -> bool:
    """A member passes offsets from which it has got no record, such as those that compaction has emptied."""
    for offset in range(s.offsets.positions[member].processed, end):
        if offset >= s.records.high_watermark or not s.records.entries[offset].is_optional:
            return False  # END-1.order: the member has not processed a record that it must get
    return True


def may_be_reset(_s: State) -> bool:
    return MAX_FAULTS > 0


def note_skip(s: State, member: int, end: int) -> None:
    """A member follows auto.offset.reset to a later offset."""
    for offset in range(MAX_OFFSET):
        if s.offsets.positions[member].processed <= offset < end:
            s.outcomes[offset].is_reset_over = True


def note_reset(s: State, member: int, offset: int) -> None:
    note_skip(s, member, offset)


def note_outside_commit(s: State, offset: int) -> None:
    for earlier in range(MAX_OFFSET):
        if earlier < offset:
            s.outcomes[earlier].is_committed_over = True


# --------------------------------------------------------------------------------------------------- the log of offsets


def commit_version(s: State) -> bool:
    """If there is a new version, the log of offsets commits it."""
    end = s.offsets_log.high_watermark
    is_optional = False
    return s.offsets.end == end or commit_in_offsets_log(s, end, committed_offset(s.offsets) + 1, NONE, is_optional)


def learn_version(s: State, commit: int) -> bool:
    """The coordinator has heard from the log of offsets where the commit is."""
    stored = s.offsets.commits[commit]
    return stored.version == 0 or learn_from_offsets_log(s, NONE, stored.version - 1, stored.offset + 1)
