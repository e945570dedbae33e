"""The steps of `end_to_end` that change several of its three parts at once. All other actions happen alone.

The parts are a group with its committed offset, the partition that the group reads (`RECORDS`), and __consumer_offsets
(`OFFSETS_LOG`). Each part is a spec that knows nothing of the others. The group, for example, has a position for each
member, but no records. So when a member processes a record, the group moves its position, and in the same step the
partition delivers that record.

`group["member_process"]` and `RECORDS[log.consumer_seek]` are actions of a part, which work on the state of the whole.
`together(a, b)` makes one atomic step that calls `a` and then `b`, and can't happen if either returns False. They share
the parameters of equal name. The step replaces the part's action, and has its name unless it is given another one.
`upholds` names the clauses that an implementation violates if it gets the step wrong.

The functions of the module `resets` note why a position was reset, and so which skipped records are no loss.
"""

from logproof.specs.catalogue.action_clauses import upholds
from logproof.specs.end_to_end import resets
from logproof.specs.end_to_end.state import OFFSETS_LOG, RECORDS, State
from logproof.specs.language import NONE, Include, action, together
from logproof.specs.language.nodes import Action
from logproof.specs.log import partition_log as log
from logproof.specs.offsets.group_offsets.roles import REMOVAL
from logproof.specs.offsets.group_offsets.state import MAX_OFFSET, committed_offset

seek_in_partition = RECORDS[log.consumer_seek]
receive_from_partition = RECORDS[log.consumer_receive]
commit_in_offsets_log = OFFSETS_LOG[log.log_commit]
learn_from_offsets_log = OFFSETS_LOG[log.producer_learn_offset]


def joint_steps(group: Include) -> tuple[Action, ...]:
    """Return the joint steps for a group, which is `group_offsets` alone or together with a rebalance protocol."""
    return (
        acknowledging_step(),
        *beginning_steps(group),
        *reading_steps(group),
        *resetting_steps(group),
        *committing_steps(group),
    )


# ------------------------------------------------------------------------------------------------- a record is produced


def acknowledging_step() -> Action:
    """A producer hears that its record is committed. From then on, the group must process that record."""
    return together(RECORDS[log.producer_learn_offset], note_acknowledgement)


def note_acknowledgement(s: State, offset: int, record: int) -> None:
    s.outcomes[offset].acknowledged = record


# ------------------------------------------------------------------------------------------------------ a member begins


def beginning_steps(group: Include) -> tuple[Action, ...]:
    """A member that has taken the partition asks for the committed offset, and begins to read the partition there.

    The answer may also be outdated, for example because a coordinator that was replaced has given it.
    """
    answer = together(resets.note_answer, group["coordinator_answer_fetch"])
    begin = together(group["member_begin"], resets.note_beginning, seek_to_position)
    begin_at_outdated_answer = together(
        group["member_begin_at_outdated_answer"], resets.note_outdated_answer, resets.note_beginning, seek_to_position
    )
    return answer, begin, begin_at_outdated_answer


def seek_to_position(s: State, member: int) -> bool:
    """The member goes on reading the partition at the position that it has in the group."""
    position = s.offsets.positions[member].processed
    return bool(seek_in_partition(s, member, position))


# ------------------------------------------------------------------------------------------------------- a member reads


def reading_steps(group: Include) -> tuple[Action, ...]:
    """A member receives records into its buffer, and its application then processes them one at a time.

    The group has only one action that advances the processed position, `member_process`. Here that action has three
    uses: the member processes a record, it passes offsets without a record for it, or it skips (see `resetting_steps`).
    """
    receive = together(fill_buffer, group["member_receive"], is_committed)
    process = together(group["member_process"], process_record)
    pass_offsets = together(passes_only_optional_records, group["member_process"], name="member_pass")
    return receive, upholds("END-1.once", "END-1.order")(process), upholds("END-1.order")(pass_offsets)


def fill_buffer(s: State, member: int, end: int) -> None:
    """The fetched records wait in the member's buffer until its application processes them."""
    for offset in range(s.offsets.positions[member].received, end):
        s.outcomes[offset].fetched = s.records.entries[offset].record


def is_committed(s: State, end: int) -> bool:
    """Only committed records are fetched."""
    return end <= s.records.high_watermark


@action(record=log.RECORD)
def process_record(s: State, member: int, end: int, record: int) -> bool:
    """The application takes the record at offset `end - 1` from its buffer, and processes it.

    That must be the fetched record, and the next one in the log. The order is not checked for a member that commits
    before it processes, once its position was reset. Otherwise the spec would refuse this legal run:
      1. The member has polled record 4, and waits for its commit.
      2. Its position is reset to offset 0.
      3. The commit is acknowledged, and the application processes record 4, although record 0 is the next one.
    """
    offset = end - 1
    outcome = s.outcomes[offset]
    if record != outcome.fetched:
        return False  # END-1.order: no fetch has returned this record for this offset
    if s.offsets.positions[member].is_reset:
        seek_in_partition(s, member, offset)  # makes this record the next one
    is_next_offset = receive_from_partition(s, member, offset, s.records.entries[offset].record)
    if not is_next_offset:
        return False  # END-1.order: the log has an earlier record that the member must get
    outcome.processed = record
    outcome.times_processed = min(outcome.times_processed + 1, 2)
    return True


def passes_only_optional_records(s: State, member: int, end: int) -> bool:
    """A member passes offsets from which it has got no record, such as those that compaction has emptied."""
    for offset in range(s.offsets.positions[member].processed, end):
        if offset >= s.records.high_watermark or not s.records.entries[offset].is_optional:
            return False  # END-1.order: the member has not processed a record that it must get
    return True


# -------------------------------------------------------------------------------------------------- a position is reset


def resetting_steps(group: Include) -> tuple[Action, ...]:
    """A member's position jumps, because the member follows auto.offset.reset or because its application seeks.

    The group's action `member_reset_position` can go anywhere, but the rest of the run may then process a record twice.
    A reset to a later offset needs no such excuse, and so has a step of its own. From offset 3 to 9, it works so:
      1. The member polls up to offset 9.
      2. `member_skip` drops the records 3 to 8 unprocessed, if the reset has a cause. Only these records are excused.

    The other actions of `resets` bring about such a cause. They belong to no part.
    """
    skip = together(resets.follow_reset, group["member_process"], seek_to_position, name="member_skip")
    go_anywhere = together(resets.note_reset, group["member_reset_position"], seek_to_position)
    return (
        upholds("END-1.processed")(skip),
        go_anywhere,
        resets.member_set_reset_policy,
        resets.leader_move_log_start,
        resets.leader_refuse_position,
        *resets.STEPS_OF_FETCHES,
    )


# ----------------------------------------------------------------------------------------- the committed offset changes


def committing_steps(group: Include) -> tuple[Action, ...]:
    """Each change of the group's committed offset is a record in __consumer_offsets, which the coordinator produces.

    *Version* n is the committed offset after n such changes. A commit makes a new version, and so does the removal of
    the offset: by expiry, by an operator, or after its topic was deleted.
    """
    send = together(group["member_send_commit"])  # a copy of the group's action, which gets another clause
    store = together(group["log_store_commit"], note_sender, append_version)
    store_from_transaction = together(group["transaction_commit"], note_outside_commit, append_version)
    removals = (together(group[removal], append_version) for removal in REMOVAL.among(group.spec.actions))
    acknowledge = together(group["coordinator_acknowledge"], await_version)
    return (
        upholds("END-1.processed")(send),
        upholds("END-1.processed", "END-1.once")(store),
        store_from_transaction,
        *removals,
        acknowledge,
    )


def note_sender(s: State, commit: int) -> None:
    """If a stored commit is not from a member, note that the group may skip the records below its offset."""
    if s.offsets.commits[commit].member == NONE:
        note_outside_commit(s, s.offsets.commits[commit].offset)


def note_outside_commit(s: State, offset: int) -> None:
    """A client that is no member has committed an offset, so the group need not process the records below it."""
    for earlier in range(MAX_OFFSET):
        if earlier < offset:
            s.outcomes[earlier].is_committed_over = True


def append_version(s: State) -> bool:
    """Append the new version of the committed offset, if there is one, to __consumer_offsets.

    The value of the record is the offset plus 1, so that a tombstone (NONE) has the value 0. The record has no key.
    """
    end = s.offsets_log.high_watermark
    has_each_version = s.offsets.end == end
    value = committed_offset(s.offsets) + 1
    is_optional = False
    return has_each_version or commit_in_offsets_log(s, end, value, NONE, is_optional)


def await_version(s: State, commit: int) -> bool:
    """The coordinator may acknowledge a commit only if __consumer_offsets acknowledges its record, as with acks=all.

    Version n is the record at offset n - 1, with the value that `append_version` has given it. Version 0 means that the
    commit is not stored. Only an injected bug acknowledges such a commit, which `acknowledged_commits_are_kept` finds.
    """
    stored = s.offsets.commits[commit]
    producer = NONE  # the coordinator is no idempotent producer
    return stored.version == 0 or learn_from_offsets_log(s, producer, stored.version - 1, stored.offset + 1)
