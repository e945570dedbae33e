"""Correct runs raise no alarm in any form, and an injected defect is found whenever the recording shows it.

What a recording shows is decided here with plain sets, from the notes that are in its files.
"""

from collections import Counter

import pytest

import logproof
from logproof.checkers.results.verdict import UserError
from tests.checkers.history.accounting.renderings import FORMS, record
from tests.checkers.history.accounting.world import DEFECTS, World
from tests.seed_blocks import deep_blocks

DEEP = deep_blocks(range(1000, 3000), 250)
NOT_IN_WINDOW = ("no topic or partition is called", "--id id: no message", "no group app reads")


def check(recording):
    """The result; None if the recording is so small that an option names what it does not have."""
    try:
        return logproof.check_history(recording.files, **recording.options)
    except UserError as error:
        if not any(text in str(error) for text in NOT_IN_WINDOW):
            raise
        return None


def completed(recording, *functions):
    return [note for notes in recording.notes.values() for note in notes if note.type == "ok" and note.f in functions]


def acknowledged(recording):
    return {
        (name, each.offset): each.value for note in completed(recording, "send", "txn") for name, each in note.data[0]
    }


def given(recording, is_wanted=lambda _: True):
    return Counter(
        (each.partition, each.offset) for note in completed(recording, "poll") if is_wanted(note) for each in note.data
    )


def may_show_too_little(world):
    has_committed = any(name.startswith("plain") for name in world.groups[0].committed)
    return world.has_window or world.removal == "recreation" or (world.promise and not has_committed)


def assert_table_is_counted_right(recording, found):
    sent = {place for place in acknowledged(recording) if place[0].startswith("plain")}
    for row in found.account.balances:
        assert min(row.missed, row.not_read_yet, row.before_start, row.removed) >= 0, row
        if row.topic == "plain" and row.group in ("app", "audit"):
            got = given(recording, lambda note, row=row: note.group == row.group)
            got = {place: times for place, times in got.items() if place[0].startswith("plain")}
            counts = (len(sent), len(got), sum(times > 1 for times in got.values()), len(got.keys() - sent))
            assert counts == (row.acknowledged, row.delivered, row.delivered_more_than_once, row.unacknowledged), (
                row,
                counts,
            )


@pytest.mark.parametrize("seeds", [pytest.param(range(120), id="quick"), *DEEP])
def test_correct_runs_raise_no_alarm(seeds, tmp_path):
    verdicts = Counter()
    for seed in seeds:
        world = World(seed)
        recording = record(world, FORMS[seed % len(FORMS)], tmp_path)
        found = check(recording)
        verdicts[None if found is None else found.verdict] += 1
        if found is not None:
            assert found.verdict == "holds" or (found.verdict == "unknown" and may_show_too_little(world)), (
                seed,
                found.forbidden,
            )
            assert not any(row.missed for row in found.account.balances), seed
            assert_table_is_counted_right(recording, found)
    print(dict(verdicts))
    assert verdicts["holds"] > 0.85 * len(seeds)


def goes_past(recording, message, is_wanted, *, by_commit=False):
    """Whether a client is given a message before this one, and then goes beyond it under the same assignment."""
    for notes in recording.notes.values():
        before = set()
        for note in (note for note in notes if note.type == "ok" and is_wanted(note)):
            offsets = note.data if note.f == "commit" else note.data[1] if note.f == "txn" else {}
            if by_commit and note.client in before and offsets.get(message.partition, 0) > message.offset:
                return True
            if note.f in ("assigned", "revoked") and message.partition in note.data:
                before.discard(note.client)
            for each in note.data if note.f == "poll" else ():
                if each.partition == message.partition and each.offset < message.offset:
                    before.add(note.client)
                elif each.partition == message.partition and note.client in before and not by_commit:
                    return True
    return False


def expected_findings(world, recording):
    """The findings of which the recording must have one; empty if it does not show the defect."""
    (message, client), defect, is_whole = world.injected, world.defect, not world.has_window
    place, seen = (message.partition, message.offset), given(recording)
    is_acknowledged, is_one_file = place in acknowledged(recording), recording.form == "history"
    if defect == "hole":
        shown = goes_past(recording, message, lambda note: recording.form == "tools" or is_alone(recording, note))
        return {"lost_write", *(["unseen"] if is_whole else [])} if is_acknowledged and (shown or is_whole) else set()
    if defect == "overwrite":
        return {"lost_write"} if is_acknowledged and place in seen else set()
    if defect == "retry":
        both = {place, (message.partition, message.offset + 1)} <= known_as_committed(recording)
        return {"duplicate"} if both else set()
    if defect == "reader_skips":
        shown = goes_past(recording, message, lambda note: note.client == client and is_alone(recording, note))
        names = {"lost_write", "passed_over", *(["poll_skip", "int_poll_skip"] if is_one_file else [])}
        return names if shown and place in known_as_committed(recording) else set()
    if defect in ("member_skips", "commit_ahead"):
        group = client.partition(".")[0][:-1]
        is_missed = is_acknowledged and place not in given(recording, lambda note: note.group == group)
        shown = goes_past(recording, message, lambda note: note.client == client, by_commit=True)
        return (
            {"missed_by_group"}
            if is_missed
            and shown
            and (is_whole or recording.form == "tools" or has_all_starts(recording, group, message))
            else set()
        )
    return expected_of_pipeline(world, recording, message)


def expected_of_pipeline(world, recording, message):
    is_known, defect = (message.partition, message.offset) in known_as_committed(recording), world.defect
    outputs = [value["id"] for (name, _), value in acknowledged(recording).items() if name.startswith("out")]
    processed = goes_past_after_reading(recording, message)
    if defect == "no_output":
        states = ("committed", "aborted") if recording.form == "tools" else ("committed",)  # they don't tell an abort
        written = [each.value["id"] for each in world.logs["out-0"] + world.logs["out-1"] if each.state in states]
        return (
            {"missing_output"} if is_known and processed and outputs and message.value["id"] not in written else set()
        )
    return {"duplicate_output"} if is_known and outputs.count(message.value["id"]) > 1 else set()


def known_as_committed(recording):
    """The verifiable consumer may be given aborted messages, unless the user says otherwise."""
    is_certain = recording.form != "tools" or "isolation" in recording.options
    return acknowledged(recording).keys() | given(recording, lambda note: is_certain or note.kind == "reader").keys()


def is_alone(recording, note):
    """Whether the recording shows that a client has its partitions for itself."""
    return note.kind == "reader" and (
        recording.form == "tools" or any(each.client == note.client for each in completed(recording, "assign"))
    )


def has_all_starts(recording, group, message):
    """Whether no other member of a group can have been given anything outside the files."""
    members = {
        note.client for note in completed(recording, "poll", "commit", "txn", "subscribe") if note.group == group
    }
    started = {note.client for note in completed(recording, "subscribe")}
    polled = (each for note in completed(recording, "poll") if note.group == group for each in note.data)
    begins_before = next(each.offset for each in polled if each.partition == message.partition) < message.offset
    return (len(members) == 1 and begins_before) or (members <= started and recording.form == "history")


def goes_past_after_reading(recording, message):
    """Whether a member of the pipeline that sends outputs is given a message, and commits it under that assignment."""
    senders = {note.client for note in completed(recording, "send", "txn") if note.group == "app" and note.data[0]}
    for client in senders:
        has_it = False
        for note in (
            note for note in completed(recording, "poll", "commit", "txn", "revoked") if note.client == client
        ):
            offsets = note.data if note.f == "commit" else note.data[1] if note.f == "txn" else {}
            if has_it and offsets.get(message.partition, 0) > message.offset:
                return True
            has_it = (has_it or (note.f == "poll" and message in note.data)) and not (
                note.f == "revoked" and message.partition in note.data
            )
    return False


@pytest.mark.parametrize("seeds", [pytest.param(range(96), id="quick"), *DEEP])
def test_an_injected_defect_is_found_if_the_recording_shows_it(seeds, tmp_path):
    shown = Counter()
    for seed in seeds:
        world = World(seed, DEFECTS[seed % len(DEFECTS)])
        recording = record(world, FORMS[seed % len(FORMS)], tmp_path)
        expected = expected_findings(world, recording) if world.injected else set()
        found = check(recording) if expected else None
        if found is not None:
            assert expected & set(found.forbidden), (seed, world.defect, found.forbidden)
            shown[world.defect] += 1
    print(dict(shown))
    assert set(DEFECTS) == set(shown)
