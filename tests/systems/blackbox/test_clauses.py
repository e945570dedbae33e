"""Each clause that the scripts claim has a control: a broker that breaks it, and a script that shows this."""

from itertools import count

import pytest

from logproof.specs.catalogue.guarantees import guarantee_id
from logproof.systems.blackbox.clauses import STEPS_OF_CLAUSES, examined_clauses
from logproof.systems.blackbox.report import verdict_lines
from logproof.systems.blackbox.runner import Runner
from logproof.systems.blackbox.steps import parse_script
from logproof.systems.blackbox.suite import Verdict
from tests.systems.blackbox.served import ServedNodes


def overwrite(value, field, change):
    """Change a field wherever it is in a request or a response."""
    if isinstance(value, dict):
        return {name: change(part) if name == field else overwrite(part, field, change) for name, part in value.items()}
    return [overwrite(part, field, change) for part in value] if isinstance(value, list | tuple) else value


def answers(api, field, change):
    async def intercept(call, serve):
        response = await serve()
        return overwrite(response, field, change) if call.api == api else response

    return intercept


def hears(api, field, change):
    async def intercept(call, serve):
        if call.api == api:
            call.body.update(overwrite(call.body, field, change))
        return await serve()

    return intercept


def accepts(api, *errors):
    return answers(api, "error_code", lambda code: 0 if code in errors else code)


def flip_last_bit(data):
    return data and data[:-1] + bytes([data[-1] ^ 1])


async def never_stable(call, serve):
    response = await serve()
    if call.api != "Fetch" or not call.body["isolation_level"]:
        return response
    return overwrite(overwrite(response, "records", lambda _: b""), "last_stable_offset", lambda _: 0)


def forgets_deletions():
    """DeleteRecords only hides the start of the log, until the next write."""
    hidden = [0]

    async def intercept(call, serve):
        if call.api == "Produce":
            hidden.append(0)
        elif call.api == "DeleteRecords":
            call.body.update(overwrite(call.body, "offset", lambda offset: hidden.append(offset) or 0))
        response = await serve()
        for field in "offset", "low_watermark", "log_start_offset":
            response = overwrite(response, field, lambda offset: max(offset, hidden[-1]))
        return response

    return intercept


def nothing_for_a_moment():
    """The first member that is to keep one of its two partitions loses both."""
    times = count()
    return lambda partitions: [] if len(partitions) == 1 and next(times) < 4 else partitions


SERVES_NOTHING = answers("Fetch", "records", lambda _: b"")
STORES_ZERO = hears("OffsetCommit", "committed_offset", lambda _: 0)
ASSIGNS_NOTHING = answers("ConsumerGroupHeartbeat", "topic_partitions", lambda _: [])
SAME_OFFSET = answers("Produce", "base_offset", lambda _: 0)
TWO_SENDS = "plain send 0; plain send 0"
TWO_MEMBERS = "consumer-a join; consumer-b join"
CONTROLS = {
    "LOG-1.final": (
        answers("Produce", "base_offset", lambda offset: offset + 1),
        "plain send 0; reader read",
        "lost_write",
    ),
    "LOG-1.read": (SERVES_NOTHING, "plain send 0; reader read", "lost_write"),
    "LOG-2.total": (SAME_OFFSET, f"{TWO_SENDS}; reader read", "nonmonotonic_send"),
    "LOG-2.sent": (SAME_OFFSET, "busy plain; reader read", "nonmonotonic_send"),
    "LOG-4.prefix": (SERVES_NOTHING, "plain send 0; kill; reader read", "lost_in_restart"),
    "LOG-5.lookup": (answers("ListOffsets", "offset", lambda _: 0), f"{TWO_SENDS}; reader lookup", "wrong_lookup"),
    "LOG-6.last": (SERVES_NOTHING, f"{TWO_SENDS}; admin compact; reader read", "lost_in_compaction"),
    "LOG-7.forward": (
        forgets_deletions(),
        f"{TWO_SENDS}; admin trim; plain send 0; reader read",
        "log_start_regression",
    ),
    "LOG-8.format": (answers("Fetch", "records", flip_last_bit), "plain compress 1; reader read", "record_changed"),
    "LOG-8.damage": (accepts("Produce", 2), "plain corrupt", "corrupt_accepted"),
    "REP-1": (
        hears("Produce", "acks", lambda _: 1),
        "plain send 0; isolate; plain attempt; pause; reader read",
        "lost_in_failover",
    ),
    "REP-2.safe": (
        "fetch_beyond_high_watermark",
        "plain send 0; stall; plain acks 1; reader read",
        "read_beyond_high_watermark",
    ),
    "REP-5.leader": (
        "client_leader_epoch_ignored",
        "plain send 0; kill; plain send 0; reader stale-fetch",
        "stale_epoch_served",
    ),
    "REP-8.isr": (
        answers("Metadata", "isr_nodes", lambda isr: isr[:2]),
        "plain send 0; reader replicas",
        "isr_stays_small",
    ),
    "GRP-1.owner": ("revocation_forgotten", TWO_MEMBERS, "two_owners"),
    "GRP-1.fenced": (
        accepts("Heartbeat", 25),
        "classic-a join; classic-b join; classic-a leave",
        "fenced_member_accepted",
    ),
    "GRP-2.moved": (
        answers("ConsumerGroupHeartbeat", "partitions", nothing_for_a_moment()),
        TWO_MEMBERS,
        "needless_revocation",
    ),
    "GRP-3.back": (
        "returning_member_needs_room",
        "classic-a join; static-b join; static-b restart; reader offsets",
        "static_member_rebalanced",
    ),
    "GRP-3.unique": ("instance_joins_twice", "classic-a join; static-b restart-in-join", "static_member_twice"),
    "GRP-4": (
        "replacement_not_logged",
        "classic-a join; static-b join; static-b restart; kill; static-b heartbeat",
        "member_forgotten",
    ),
    "GRP-5.owned": (ASSIGNS_NOTHING, "consumer-a join", "never_stable"),
    "OFF-1.last": (STORES_ZERO, "admin commit 0; reader offsets", "wrong_offset"),
    "OFF-1.fenced": (
        "unfenced_commit",
        "classic-a join; classic-a leave; classic-a stale-commit",
        "stale_commit_accepted",
    ),
    "OFF-1.kept": (
        "answered_before_commit",
        "admin commit 0; isolate; admin commit 0; pause; reader offsets",
        "offset_lost",
    ),
    "OFF-5": (
        answers("OffsetFetch", "committed_offset", abs),
        "admin commit 0; admin recreate; reader offsets",
        "offset_outlives_topic",
    ),
    "TXN-1.once": (
        "one_batch_remembered",
        "idempotent send 0; idempotent send 0; idempotent retry 2",
        "retry_not_recognized",
    ),
    "TXN-1.order": (accepts("Produce", 45), "idempotent send 0; idempotent skip 0", "sequence_gap_accepted"),
    "TXN-2.log": (accepts("Produce", 47, 90), "txn-a send 0; txn-a init; txn-a zombie-send 0", "zombie_accepted"),
    "TXN-2.end": (accepts("EndTxn", 47, 90), "txn-a send 0; txn-a init; txn-a zombie-commit", "zombie_accepted"),
    "TXN-3.all": (
        hears("EndTxn", "committed", lambda _: False),
        "txn-a send 0; txn-a commit; reader read",
        "committed_unseen",
    ),
    "TXN-3.none": ("aborted_list_missing", "txn-a send 0; txn-a abort; reader read", "aborted_read"),
    "TXN-4.once": (
        hears("EndTxn", "committed", lambda _: False),
        "txn-a offsets 0; txn-a commit; reader offsets",
        "committed_offset_untold",
    ),
    "TXN-4.all": (
        hears("EndTxn", "committed", lambda _: True),
        "txn-a offsets 0; txn-a abort; reader offsets",
        "uncommitted_offset_told",
    ),
    "TXN-5.known": (never_stable, "txn-a send 0; txn-a init; plain send 0; reader read", "hanging_transaction"),
    "TXN-5.apart": ("unverified_transaction", "txn-a send 0; txn-a abort; txn-a late-send 0", "late_write_accepted"),
    "TXN-6.ends": (
        hears("InitProducerId", "transaction_timeout", lambda timeout: 100 * timeout),
        "txn-a abandon 0; plain send 0; reader read",
        "never_timed_out",
    ),
}
"""For each clause: an injected bug or a change of messages, a script, and the property that it must violate."""
DOING_NOTHING = "LOG-1.read", "OFF-1.last", "GRP-5.owned"


def test_each_claimed_clause_has_a_control():
    assert CONTROLS.keys() == STEPS_OF_CLAUSES.keys()


@pytest.mark.parametrize(
    "clause", [pytest.param(name, marks=() if name in DOING_NOTHING else pytest.mark.deep) for name in CONTROLS]
)
def test_a_script_of_the_clause_catches_its_control(clause, tmp_path):
    fault, text, broken = CONTROLS[clause]
    script = parse_script(text)
    group_max_size = 3 if clause == "GRP-3.unique" else 2  # a full group would refuse the second copy of a member
    target = ServedNodes(tmp_path, fault if isinstance(fault, str) else None, group_max_size=group_max_size)
    target.nodes = 1 if clause == "LOG-4.prefix" else 3
    with Runner(target, 4) as runner:
        if callable(fault):
            target.cluster._listeners.intercept = fault
        (played,) = runner.play([script])
    assert (played.violation and played.violation.property) == broken, played
    assert clause in examined_clauses(guarantee_id(clause), [script])


def test_without_a_fault_the_clause_on_fail_overs_is_named():
    clauses = examined_clauses("OFF-1", [parse_script("classic-a join; classic-a stale-commit; reader offsets")])
    first, *notes = verdict_lines([Verdict("OFF-1", "holds", "1 script", clauses=clauses)], ())
    assert "holds in part" in first
    assert any(note.startswith("not examined: OFF-1.kept: ") for note in notes)
