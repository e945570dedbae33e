"""Each property of the clients is violated by a short run, and not by its twin. This needs no Java."""

from dataclasses import replace

import pytest

from logproof.checkers.environment.choices import choices_from_seed, first_alternatives
from logproof.checkers.results.violation import Property, count_examined
from logproof.systems.apache_kafka.clients import consumers, producers, recovery
from logproof.systems.apache_kafka.clients.exceptions import check_exceptions
from logproof.systems.apache_kafka.clients.known_faults import fault_behind_exception
from logproof.systems.apache_kafka.clients.part import judge
from logproof.systems.apache_kafka.clients.plan import FAMILIES, draw_plan
from logproof.systems.apache_kafka.clients.record import Event, Record, first_symptoms
from logproof.systems.apache_kafka.parts import CLIENTS

LOG = {0: "x", 1: "y", 4: "z"}
"""The offsets between have a marker and an aborted record."""
MODERN = {"group.protocol": "consumer"}
READ = "p assigned 1 a; p gets a 0 x"
SENT = "p opens; p sends x a; p accepted x"
OF_CONSUMERS = {
    "polls_return_the_log": f"{READ}; p gets a 1 [other|y]",
    "polls_leave_out_aborted_records": f"{READ}; p gets a 1 y; p gets a [2|4] z",
    "polls_skip_nothing": f"{READ}; p [gets a 4 z|gets a 1 y]",
    "polls_repeat_nothing": f"{READ}; [|p seeks a 0]; p gets a 0 x",
    "paused_partitions_return_nothing": f"{READ}; p pauses a; [|p resumes a]; p gets a 1 y",
    "members_lose_nothing": f"{READ}; [|p unsubscribes]; p lost a",
    "commit_callbacks_run_once": "p commits-later 0; [|p commit-ends 0]; p has-committed",
    "only_rivals_fence": (
        "p starts i; q starts i; p joins-anew; [|q joins-anew]; p error poll FencedInstanceIdException:"
    ),
    "polls_return_own_partitions": f"{READ}; p revoked [a|b]; p gets a 1 y",
    "listeners_have_one_owner": "p assigned 1 a; [|p revoked a]; q assigned 1 a",
    "new_members_own_nothing": "p assigned 1 a; p joins-anew; p unsubscribes; p [revoked|lost] a; p assigned 2",
    "partitions_are_revoked_first": "p assigned 1 a; [|p revoked a]; p assigned 2 b",
    "commits_cover_processed_records": f"{READ}; [|p processed]; p commit-accepted a 1",
    "owners_begin_at_a_commit": "[|q commit-arrives a 2]; p assigned 1 a; p gets a 4 z",
    "handovers_repeat_nothing": f"{READ}; [|p commit-refused a 1]; p revoked a; q assigned 2 a; q gets a 0 x",
    "commits_are_stored": f"{READ}; p processed; [q|p] commit-accepted a 1; p stored a 1",
}
OF_PRODUCERS = {
    "sends_have_an_outcome": ("producer", f"{SENT}; [|p failed x]; p flushed"),
    "callbacks_run_once": ("producer", f"{SENT}; p failed x; [p failed x|]; p closed"),
    "acknowledged_records_are_stored": ("producer", f"{SENT}; p acknowledged x [1|0]"),
    "sends_keep_their_order": (
        "producer",
        "p opens; [p sends y a; p sends x a|p sends x a; p sends y a]; p acknowledged x 0; p acknowledged y 1",
    ),
    "transactions_are_whole": ("transactions", "p opens; p begins; p sends x a; p sends [w|y] a; p commits"),
    "aborted_transactions_are_invisible": ("transactions", "p opens; p begins; p sends [x|w] a; p commits; p aborted"),
}
OF_LOGS = {
    "logs_have_what_was_sent": ("producer", {"a": {}, "b": {0: "x"}}, {"a": {0: "x"}}),
    "sends_are_written_once": ("producer", {"a": {0: "x", 1: "x"}}, {"a": {0: "x"}}),
    "inputs_are_copied_once": ("pipeline", {"a": LOG, "out-0": {0: "x", 2: "x"}}, {"a": LOG, "out-0": {0: "x"}}),
    "inputs_are_not_passed_over": ("pipeline", {"a": LOG, "out-0": {0: "y"}}, {"a": LOG, "out-0": {0: "x"}}),
}


def symptoms(family, lines, logs=None, settings=None, release=(4, 4), *, unread=()):  # noqa: PLR0913 - all have defaults
    """The properties that some events violate, each with its finding."""
    options = {"max.poll.records": 1, "workload.pause": 1, "workload.commit": "async", **(settings or {})}
    plan = replace(draw_plan(first_alternatives(), release), family=family, settings=options, is_gentle=True)
    events = [Event(0.0, *words[:2], words[2:]) for line in lines.split(";") if (words := line.split())]
    sent = {event.words[0] for event in events if event.kind == "sends"}
    log = {offset: value for offset, value in LOG.items() if value in sent or plan.has_members}
    record = Record(plan, release, events, logs or {"a": log, "b": {}}, unread=unread)
    with count_examined():
        record.require(recovery.READS, not unread, "nothing moves", len(events) - 1)
        judge(record)
    return {symptom.violation.property: symptom.finding for symptom in first_symptoms(record.symptoms)}


def wrong_and_right(lines):
    start, _, rest = lines.partition("[")
    alternatives, _, end = rest.partition("]")
    return [start + alternative + end for alternative in alternatives.split("|")]


@pytest.mark.parametrize("name", [*OF_CONSUMERS, *OF_PRODUCERS])
def test_events_violate_a_property_and_their_twin_does_not(name):
    family, lines = OF_PRODUCERS.get(name) or ("classic", OF_CONSUMERS[name])
    assert [symptoms(family, twin) for twin in wrong_and_right(lines)] == [{name: None}, {}]


@pytest.mark.parametrize("name", OF_LOGS)
def test_logs_violate_a_property_and_their_twin_does_not(name):
    family, *twins = OF_LOGS[name]
    sent = SENT.replace("x a", "x out-0") if family == "pipeline" else SENT
    assert [symptoms(family, sent, logs) for logs in twins] == [{name: None}, {}]


def test_each_property_has_a_control_and_is_about_a_guarantee_of_the_part():
    def properties_in(*modules):
        return [value for module in modules for value in vars(module).values() if isinstance(value, Property)]

    of_events = set(properties_in(consumers, producers)) - set(properties_in(recovery))
    assert {rule.name for rule in of_events} == {*OF_CONSUMERS, *OF_PRODUCERS, *OF_LOGS}
    assert {rule.guarantee for rule in properties_in(consumers, producers, recovery)} == set(CLIENTS.guarantees)


@pytest.mark.parametrize(
    ("settings", "release", "lines", "finding"),
    [
        (MODERN | {"workload.commit": "auto"}, (4, 2), READ, "early-auto-commit"),
        (MODERN | {"workload.commit": "auto"}, (4, 1), READ, None),
        (MODERN | {"workload.commit": "auto"}, (4, 4), "p assigned 1 a", "early-auto-commit"),
        (MODERN | {"workload.commit": "auto"}, (4, 4), "p assigned 1 b", None),
        (MODERN, (4, 4), READ, None),
        ({"workload.commit": "auto"}, (4, 4), READ, None),
    ],
)
def test_the_finding_explains_only_an_automatic_commit_of_the_current_poll(settings, release, lines, finding):
    found = symptoms("consumer", f"{lines}; p commit-accepted a 1", settings=settings, release=release)
    assert found == {"commits_cover_processed_records": finding}


@pytest.mark.parametrize(("partition", "finding"), [("a", "overtaken-batches"), ("b", None)])
def test_a_refused_batch_explains_only_the_copies_in_its_partition(partition, finding):
    found = symptoms("producer", f"{SENT}; p written-batch-refused {partition}", {"a": {0: "x", 1: "x"}})
    assert found == {"sends_are_written_once": finding}


@pytest.mark.parametrize(
    ("lines", "finding"),
    [("p aborted; p acknowledged x 0", "early-end-txn"), ("p acknowledged x 0; p aborted", None)],
)
def test_a_callback_after_the_end_of_its_transaction_explains_an_aborted_read(lines, finding):
    found = symptoms("transactions", f"p opens; p begins; p sends x a; {lines}")
    assert found == {"aborted_transactions_are_invisible": finding}


@pytest.mark.parametrize(("release", "finding"), [((4, 0), "forgotten-leader-epoch"), ((3, 9), None)])
def test_a_former_leader_explains_copies_only_since_clients_rebootstrap(release, finding):
    found = symptoms("producer", f"{SENT}; p former-leader-refuses a", {"a": {0: "x", 1: "x"}}, release=release)
    assert found == {"sends_are_written_once": finding}


@pytest.mark.parametrize(("error", "finding"), [("Disconnected from node 0", "renumbered-batch"), ("Expiring", None)])
def test_a_batch_that_fails_with_its_connection_explains_later_copies(error, finding):
    lines = f"p opens; p sends w a; p sends x a; p failed w TimeoutException: {error}"
    assert symptoms("producer", lines, {"a": {0: "x", 1: "x"}}) == {"sends_are_written_once": finding}


@pytest.mark.parametrize(
    ("release", "lines", "finding"),
    [
        ((3, 9), "p commits; p failed x Expiring", "unfenced-abort"),
        ((3, 9), "p failed x Expiring; p commits", None),
        ((4, 4), "p commits; p failed x Expiring", None),
    ],
)
def test_an_expiry_during_a_commit_of_version_1_explains_an_aborted_read(release, lines, finding):
    found = symptoms("transactions", f"p opens; p begins; p sends x a; {lines}; p aborted", release=release)
    assert found == {"aborted_transactions_are_invisible": finding}


@pytest.mark.parametrize(
    ("commit", "call", "finding"),
    [("auto", "poll", "interrupted-rebalance"), ("sync", "poll", None), ("auto", "position", None)],
)
def test_a_wakeup_during_an_automatic_commit_explains_a_kept_partition(commit, call, finding):
    lines = f"p assigned 1 a; p error {call} WakeupException: null; p assigned 2 a"
    found = symptoms("classic", lines, settings={"workload.commit": commit}, unread=["a"])
    assert found == {"partitions_are_revoked_first": finding, "consumers_catch_up": finding}
    assert symptoms("classic", lines, settings={"workload.commit": commit}, unread=["b"])["consumers_catch_up"] is None


@pytest.mark.parametrize(
    ("lines", "finding"),
    [
        ("p leaves; p assigned 1 a", "stale-listener"),
        ("p out-while-reconciling; p assigned 1 a", "stale-listener"),
        ("p hears FENCED_MEMBER_EPOCH at ConsumerGroupHeartbeat; p assigned 1 a", "stale-listener"),
        ("p assigned 1 a; p leaves", None),
        ("p leaves; p lost b; p assigned 1 a", None),
    ],
)
def test_an_assignment_after_the_end_of_a_membership_explains_two_owners(lines, finding):
    assert symptoms("consumer", f"{lines}; q assigned 1 a", settings=MODERN) == {"listeners_have_one_owner": finding}


@pytest.mark.parametrize(
    ("lines", "finding"), [("p failed x E; p accepted x", "second-callback"), ("p accepted x; p failed x E", None)]
)
def test_a_callback_within_send_explains_a_second_one(lines, finding):
    found = symptoms("transactions", f"p opens; p sends x a; {lines}; p failed x E; p closed")
    assert found == {"callbacks_run_once": finding}


@pytest.mark.parametrize(("settings", "finding"), [(MODERN, "leaked-disconnect"), ({}, None)])
def test_an_exception_is_known_only_in_its_own_client(settings, finding):
    found = symptoms("consumer", "p error endOffsets DisconnectException: null", settings=settings)
    assert found == {"no_disconnect_exception_from_end_offsets": finding}


CUT = "x fault: cut broker, at broker 1, for 5.0 s"
REFUSED = "p hears INVALID_TXN_STATE at EndTxn from broker 1"


@pytest.mark.parametrize(
    ("lines", "version", "finding"),
    [
        ({1: CUT, 2: "p acknowledged x 0", 3: REFUSED}, 2, "outdated-coordinator"),
        ({1: CUT, 2: "p acknowledged x 0", 3: REFUSED}, 1, None),
        ({1: CUT.replace("broker 1", "broker 2"), 3: REFUSED}, 2, None),
        ({1: CUT, 12: REFUSED}, 2, None),
        ({1: "p acknowledged x 0", 2: CUT, 3: REFUSED}, 2, None),
        ({1: CUT, 2: REFUSED, 3: "p begins"}, 2, None),
    ],
)
def test_only_a_broker_that_is_cut_off_from_the_transaction_explains_an_invalid_commit(lines, version, finding):
    plan = replace(draw_plan(first_alternatives(), (4, 4)), transaction_version=version)
    timed = {0: "p begins", **lines, 20: "p error commitTransaction InvalidTxnStateException: no"}
    events = [Event(seconds, *line.split()[:2], line.split()[2:]) for seconds, line in timed.items()]
    assert fault_behind_exception(Record(plan, (4, 4), events), len(events) - 1) == finding


@pytest.mark.parametrize(
    ("line", "name"),
    [
        ("error commitTransaction KafkaException: wraps <- ProducerFencedException: fenced", None),
        ("error initTransactions KafkaException: Invalid transition", "no_kafka_exception_from_init_transactions"),
        ("error close TimeoutException: late", "no_timeout_exception_from_close"),
        ("error send KafkaException: wraps <- NullPointerException: null", "no_null_pointer_exception_from_send"),
        ("logs error Uncaught error <- IllegalStateException: lost", "no_illegal_state_exception_from_own_thread"),
        ("logs error Aborting batches <- ProducerFencedException: fenced", None),
    ],
)
def test_an_exception_is_a_violation_unless_its_call_documents_it(line, name):
    assert list(symptoms("transactions", f"p {line}")) == list(filter(None, [name]))


def test_consecutive_seeds_have_all_families_that_a_release_can_run():
    def plans(release):
        return [draw_plan(choices_from_seed(seed), release) for seed in range(CLIENTS.runs["quick"])]

    assert {plan.family for plan in plans((3, 9))} == set(FAMILIES)
    assert not any(plan.is_modern for plan in plans((3, 8)))


@pytest.mark.parametrize(("call", "guarantee"), [("commitTransaction", "TXN-6"), ("send", "CLI-3")])
def test_an_exception_counts_against_the_guarantee_of_its_call(call, guarantee):
    plan = replace(draw_plan(first_alternatives(), (4, 4)), family="transactions")
    record = Record(plan, (4, 4), [Event(0.0, "p", "error", [call, "IllegalStateException:"])], {})
    check_exceptions(record)
    assert [symptom.violation.guarantee for symptom in record.symptoms] == [guarantee]
