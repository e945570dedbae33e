"""The hand-written properties of the algorithms of clients (CLI), in the order of their clauses."""

from __future__ import annotations

from logproof.checkers.results.violation import Property

# CLI-1: Batches are sent when they are due

BATCHES_KEEP_THEIR_ORDER = Property(
    "CLI-1.order", "batches_keep_their_order", "records are first sent in their order, to the leader"
)
BROKEN_CONNECTIONS_STAY_BROKEN = Property(
    "CLI-1", "broken_connections_stay_broken", "a new connection has no request of the old one", supports="CLI-1.order"
)

# CLI-2: Retries keep to their backoff and timeout

BATCHES_ARE_RETRIED_AS_CONFIGURED = Property(
    "CLI-2", "batches_are_retried_as_configured", "a batch is sent again after its backoff, if it may"
)
CLIENTS_REQUEST_WHAT_THEY_NEED = Property(
    "CLI-2", "clients_wait_for_what_they_need", "a client has one request for each thing that it lacks"
)
REQUESTS_END_AT_THEIR_TIMEOUTS = Property(
    "CLI-2", "requests_end_at_their_timeouts", "a request or a batch is given up just at its timeout"
)

# CLI-3: A full buffer blocks for a bounded time

RECORDS_HAVE_THEIR_OUTCOME = Property(
    "CLI-3.outcome",
    "records_have_their_outcome",
    "each record gets one outcome: that of its response",
    control="failures_not_reported",
)
RECORDS_BEYOND_THE_BUFFER_FAIL = Property(
    "CLI-3", "records_beyond_the_buffer_fail", "a record that can never fit fails at once", supports="CLI-3.buffer"
)
