"""Kafka's Java consumer of KIP-848 has two threads, which share its assignment and its positions.

The background thread sends heartbeats and commits. The application's thread polls, calls the listener, and processes
records. Each sends events to the other, and handles the other's in their order. While the application holds a record,
the background thread may lose the membership.

The spec has all remedies, and is proved for every size and each recipe. They come down to three rules:

1. The assignment and the positions change only within a poll, and the member joins again only after that.
2. Work that was queued under one membership, be it an assignment or a commit, is dropped with that membership.
3. What the background thread needs to know of a poll, the application's thread tells it: its positions and its time.

With them, the consumer is a member of `consumer_group_offsets` (see `refinement`).

The shortest way to process a record twice with Kafka's rules: a worker polls the record, and misses its poll interval.
The background thread clears the assignment. The worker's commit then has no offsets, and succeeds without a request.

Source: KIP-848; the classes of kafka-clients 4.4.0 that the other modules name.
Left out: late requests and a second process with the same instance id (see `consumer_group`); seek(), pause() and
unsubscribe(); torn transactions.
"""

from logproof.specs.catalogue.listing import Listing, Search
from logproof.specs.language import Expect, Spec, Variant
from logproof.specs.rebalancing.consumer_threads import (
    ablations,
    application,
    background,
    coordinator,
    inductive_invariant,
    properties,
    state,
)

ALL_FEATURES = {"listener": 1, "wakeups": 1, "exceptions": 1, "static": 1, "late_offsets": 1}
SPEC = Spec(
    name="consumer_threads",
    doc="Java consumers of KIP-848 with their two threads, and the results of their applications.",
    state=state.State,
    initial=state.initial,
    actions=(
        background.thread_send_heartbeat,
        background.thread_handle_response,
        background.thread_leave,
        background.thread_reconcile,
        background.thread_handle_task,
        background.thread_send_commit,
        background.thread_retry_overtaken_commit,
        background.thread_fetch_offset,
        background.thread_handle_offset,
        background.thread_fetch_record,
        application.app_begin_poll,
        application.app_begin_callback,
        application.app_ask_position,
        application.app_end_callback,
        application.app_fail_callback,
        application.app_end_poll,
        application.app_process,
        application.app_commit,
        application.app_stop_waiting,
        application.app_take_metadata,
        application.app_send_offset,
        application.app_commit_transaction,
        application.app_stop,
        application.app_restart,
        coordinator.session_end,
        coordinator.network_lose_response,
    ),
    invariants=(
        properties.committed_records_have_results,
        properties.no_record_is_processed_twice,
        properties.no_record_has_two_outputs,
        properties.each_poll_counts,
    ),
    auxiliary_invariants=inductive_invariant.CONJUNCTS,
    reachable=(properties.all_is_committed,),
    may_be_vacuous=(background.thread_retry_overtaken_commit,),
    variants=(
        Variant(
            "rejoined_worker",
            "Without a listener, a member joins again in the background, and its old transaction gets the new epoch "
            "(Apache Kafka 4.4).",
            (ablations.EMPTY_COMMIT, ablations.JOINS_IN_BACKGROUND),
            expects=(Expect(ablations.TWO_OUTPUTS, 41, {"explicit": 1, "max_epoch": 3}),),
        ),
    ),
    columns="consumers",
)
LISTING = Listing(
    is_slow=True,
    further=(
        {"recipe": 2},
        {"members": 1, "listener": 1, "wakeups": 1, "exceptions": 1, "static": 1, "late_offsets": 1, "recipe": 2},
    ),
    larger=(
        Search("default", {"recipe": 0, "listener": 1, "wakeups": 1}),
        Search("default", {"recipe": 2, "listener": 1, "wakeups": 1}),
        Search("deep", {"recipe": 1, "listener": 1, "wakeups": 1}),
        Search("deep", {"listener": 1, "explicit": 1, "early_metadata": 1, "max_epoch": 3}),
        Search("deep", {"recipe": 2, "partitions": 2, "max_faults": 0}),
        Search("deep", {"recipe": 2, "listener": 1, "exceptions": 1, "max_faults": 0}),
        Search("deep", {"listener": 1, "explicit": 1, "static": 1, "late_offsets": 1}),
    ),
)
