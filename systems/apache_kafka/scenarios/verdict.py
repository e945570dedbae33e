"""Hands the run of a scenario to the judge of the part `servers`.

That judge knows the topics of scripts, whose records stay and whose producers are safe. So it gets the partitions as
a-0, a-1 and so on, and without what the test's own settings allow Kafka to remove. An assumption names each excuse.
"""

import re
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from itertools import pairwise
from typing import Any, Final

from msgspec import structs

from logproof.checkers.account import facts
from logproof.checkers.account.definition import Account
from logproof.checkers.results.excuses import excuses
from logproof.checkers.results.violation import Property
from logproof.checkers.simulator.scripted.application_calls import find_consumer
from logproof.checkers.simulator.scripted.surroundings import ON_RESULT
from logproof.model.events import NEVER
from logproof.model.protocol import ACKS_ALL as ALL_REPLICAS
from logproof.specs.catalogue.assumptions import (
    ACKS_ALL,
    CLEAN_ELECTIONS,
    NO_POSITION_RESET,
    RECORD_STAYS,
    RESET_TO_EARLIEST,
    SAFE_PRODUCERS,
    TOPICS_STAY,
)
from logproof.systems.apache_kafka.clients.consumers import ONE_OWNER
from logproof.systems.apache_kafka.clients.exceptions import OF_CONSUMERS, OF_PRODUCERS, exception_in, named_after
from logproof.systems.apache_kafka.clients.known_faults import EARLY_COMMIT
from logproof.systems.apache_kafka.clients.partitions import LEFT_OUT, without_partitions
from logproof.systems.apache_kafka.clients.producers import COPIED, OUTPUT
from logproof.systems.apache_kafka.clients.record import Event, Symptom
from logproof.systems.apache_kafka.scenarios.account import is_of_transaction, key_of, stored_partitions
from logproof.systems.apache_kafka.scenarios.applications import NO_VALUE
from logproof.systems.apache_kafka.scenarios.early_commits import find_harmless_commits
from logproof.systems.apache_kafka.scenarios.fetched_offsets import check_fetches
from logproof.systems.apache_kafka.scenarios.layout import node_of, split_name
from logproof.systems.apache_kafka.scenarios.run import KafkaRun
from logproof.systems.apache_kafka.scenarios.settings import way_to_commit
from logproof.systems.apache_kafka.scenarios.transaction_calls import error_of
from logproof.systems.apache_kafka.scenarios.views import number_of
from logproof.systems.apache_kafka.servers.files import NO_LEADER
from logproof.systems.apache_kafka.servers.judge import OF_THE_OPERATOR, judge, whole_logs
from logproof.systems.apache_kafka.servers.known_faults import OF_SECOND_WRITES, explain
from logproof.systems.apache_kafka.servers.record import ServersRecord
from logproof.systems.applications.traffic import FIRST_WITH_EARLY_COMMITS

GROUP_IS_FULL: Final = named_after(OF_CONSUMERS, "GroupMaxSizeReached", "poll").name
HAS_OUTPUT: Final = Property(
    COPIED.clause, COPIED.name, "each input below the committed offset has an output", "clients"
)
NAME: Final = re.compile(r"[\w.-]+-\d+")


@dataclass(slots=True)
class ScenarioRecord(ServersRecord):
    """A run whose topics may have a retention."""

    expired_below: Callable[[str], int] = field(default=lambda _partition: 0)

    def deleted_below(self, partition: str) -> int:
        return max(ServersRecord.deleted_below(self, partition), self.expired_below(partition))


def expired_below(run: KafkaRun, partition: str) -> int:
    """The offset of the first acknowledged record of a partition that is too young for retention to remove it."""
    retention_ms = run.retentions_ms.get(split_name(partition)[0])
    if retention_ms is None:
        return 0
    applications = run.applications
    is_young = {number: sent.ms + retention_ms > run.now for number, sent in enumerate(applications.sent)}
    offsets = applications.acknowledged.items()
    young = [
        offset for number, offset in offsets if is_young[number] and applications.sent[number].partition == partition
    ]
    return min(young, default=NEVER)


def judge_scenario(run: KafkaRun, record: ServersRecord) -> list[Symptom]:
    """The first symptom of each property and finding, for a record that has its final logs."""
    excused = excused_partitions(run, record)
    names = dict.fromkeys(state.name for state in record.changes if not state.name.startswith("__"))
    for name in names:
        if run.fetches and not excuses(TOPICS_STAY, is_deleted(record, name)):
            check_fetches(record, run.fetches, name)
    events = without_chosen_positions(run, without_partitions(without_chance_commits(run, record), excused))
    events = [without_uncommitted_record(run, record, event) for event in events]
    accounts = {one.name: Account(one, run.now) for one in stored_partitions(run, record).values()}
    events = [without_removed_record(run, record, accounts, event) for event in events]
    outputs = {OUTPUT: OUTPUT} if run.layout.processors else {}
    inputs = (name for name in names if name not in outputs)
    aliases = {name: f"a-{number}" for number, name in enumerate(inputs)} | outputs
    judged = renamed_record(replace(record, events=events), aliases, excused)
    judge(judged)
    check_committed_inputs(judged)
    may_repeat = not all(producer.enable_idempotence for producer in run.layout.system.producers)
    judged.symptoms = [
        symptom
        for symptom in judged.symptoms
        if not excuses(SAFE_PRODUCERS, may_repeat and symptom.violation.property in OF_SECOND_WRITES)
        and not is_refusal_of_full_group(run, symptom)
        and not is_result_of_call(run, judged, symptom)
        and not is_about_absent_listeners(run, symptom)
    ]
    originals = {alias: name for name, alias in aliases.items()}
    return [renamed_symptom(originals, symptom) for symptom in explain(judged)]


def check_committed_inputs(record: ServersRecord) -> None:
    """The judge misses an output only if a later input has one. A scenario may have a single input."""
    if OUTPUT not in record.stored:
        return
    logs = whole_logs(record)
    outputs = set(logs[OUTPUT].values())
    commits = [event.words for event in record.events if event.kind == "finds-committed"]
    for name, end in commits:
        for entry in record.stored.get(name, ()):
            if entry.offset < int(end):
                found = f"the processors have committed offset {end} of {name}, but {OUTPUT} lacks {entry.value}"
                record.require(HAS_OUTPUT, entry.value in outputs, found)


def is_refusal_of_full_group(run: KafkaRun, symptom: Symptom) -> bool:
    """The judge accepts only the exceptions of scripts, and these never limit the size of their group."""
    group = run.layout.group
    processes = {event.process for event in run.cluster.events if node_of(event.process) in run.layout.members}
    return symptom.violation.property == GROUP_IS_FULL and group is not None and len(processes) > group.group_max_size


def is_result_of_call(run: KafkaRun, record: ServersRecord, symptom: Symptom) -> bool:
    """The `Error` that a call of the test returns is for the test to judge."""
    if not 0 < symptom.events <= len(record.events):
        return False
    _, process, kind, words = record.events[symptom.events - 1]
    if kind != "error" or node_of(process) not in run.layout.transactional_producers:
        return False
    call, _, chain = " ".join(words).partition(" ")
    is_about_it = symptom.violation.property == named_after(OF_PRODUCERS, exception_in(chain), call).name
    return is_about_it and error_of(chain) is not None


def is_about_absent_listeners(run: KafkaRun, symptom: Symptom) -> bool:
    """Without a listener, a member prints its partitions and its generation only after the poll."""
    group = run.layout.group
    return symptom.violation.property == ONE_OWNER.name and group is not None and not group.has_listeners


def without_chance_commits(run: KafkaRun, record: ServersRecord) -> list[Event]:
    """The events without the acceptance of the early commits that did no harm. pytest prints that there were some."""
    group = run.layout.group
    has_rule = run.layout.has_kip_848 and run.layout.members and record.release >= FIRST_WITH_EARLY_COMMITS
    if group is None or not has_rule or way_to_commit(group) != "auto":
        return record.events
    if harmless := find_harmless_commits(record.events, record.stored, group):
        ON_RESULT.get()(f"a commit has covered records in work, which a crash would have lost: {EARLY_COMMIT}")
    return [one._replace(kind=LEFT_OUT) if index in harmless else one for index, one in enumerate(record.events)]


def without_uncommitted_record(run: KafkaRun, record: ServersRecord, event: Event) -> Event:
    """A consumer with read_uncommitted also gets the records of aborted transactions. These show only a position."""
    if event.kind != "gets" or not is_of_transaction(run, event.words[2]):
        return event
    name, offset, value = event.words
    consumer = find_consumer(run.reference, node_of(event.process) or 0)
    is_committed = any((entry.offset, entry.value) == (int(offset), value) for entry in record.stored.get(name, ()))
    if is_committed or consumer.settings.isolation_level == "read_committed":
        return event
    return event._replace(kind="position", words=(name, offset))


def without_chosen_positions(run: KafkaRun, events: Sequence[Event]) -> list[Event]:
    """Where consumers may skip records by the test's choice, only the producers and the logs are judged."""
    partitions = set(run.applications.repositioned)
    excuses(NO_POSITION_RESET, partitions)
    if excuses(RESET_TO_EARLIEST, any(one.auto_offset_reset == "latest" for one in run.layout.system.consumers)):
        partitions.update(state.name for state in run.partitions())
    of_consumers = {*run.layout.consumers, *run.layout.members}
    pairs = zip(events, without_partitions(events, partitions), strict=True)
    return [
        reduced if node_of(event.process) in of_consumers or event.kind in OF_THE_OPERATOR else event
        for event, reduced in pairs
    ]


def is_deleted(record: ServersRecord, partition: str) -> bool:
    return not all(state.replicas for state in record.states_of(partition))


def excused_partitions(run: KafkaRun, record: ServersRecord) -> set[str]:
    """The partitions whose records the judge can't follow. Their recovery and their replicas are still checked."""
    excused = set[str]()
    for name in dict.fromkeys(state.name for state in record.changes if not state.name.startswith("__")):
        states = record.states_of(name)
        is_allowed = run.reference.find_topic(split_name(name)[0]).unclean_leader_election_enable
        is_unclean = any(new.leader not in (NO_LEADER, *old.isr, *old.elr) for old, new in pairwise(states))
        if excuses(TOPICS_STAY, is_deleted(record, name)) or excuses(CLEAN_ELECTIONS, is_allowed and is_unclean):
            excused.add(name)
    return excused


def without_removed_record(
    run: KafkaRun, record: ServersRecord, accounts: Mapping[str, Account], event: Event
) -> Event:
    """If a record has rightly gone, its send has an unknown outcome, and getting it shows only a position."""
    if node_of(event.process) in (
        *run.layout.processors,
        *run.layout.output_readers,
        *run.layout.transactional_producers,
    ):
        return event
    if (
        event.kind == "gets"
        and event.words[2] != NO_VALUE
        and not is_of_transaction(run, event.words[2])
        and is_removed(run, accounts, event.words[2], int(event.words[1]))
    ):
        return event._replace(kind="position", words=event.words[:2])
    if event.kind != "acknowledged":
        return event
    value, offset = event.words
    log = record.stored.get(run.applications.sent[number_of(value)].partition, ())
    is_missing = all((entry.offset, entry.value) != (int(offset), value) for entry in log)
    may_be_lost = any(producer.acks != ALL_REPLICAS for producer in run.layout.system.producers)
    if is_removed(run, accounts, value, int(offset)) or excuses(ACKS_ALL, may_be_lost and is_missing):
        return event._replace(kind="failed", words=(value,))
    return event


def is_removed(run: KafkaRun, accounts: Mapping[str, Account], value: str, offset: int) -> bool:
    """Whether the log starts after a record, or compaction was allowed to remove it.

    A record whose offset anybody has seen with another value was not removed, but lost.
    """
    sent = run.applications.sent[number_of(value)]
    account = accounts.get(sent.partition)
    if account is None or any(entry.offset == offset for entry in account.partition.log):
        return False
    if run.applications.messages_at[sent.partition, offset] != {number_of(value)}:
        return False
    is_dispensable = account.is_dispensable(facts.Record(value, offset, key_of(sent.key), sent_ms=sent.ms), run.now)
    return excuses(RECORD_STAYS, is_dispensable or offset < account.partition.start_offset)


def rename(names: Mapping[str, str], text: str) -> str:
    return NAME.sub(lambda match: names.get(match[0], match[0]), text)


def renamed_symptom(names: Mapping[str, str], symptom: Symptom) -> Symptom:
    return symptom._replace(violation=replace(symptom.violation, found=rename(names, symptom.violation.found)))


def renamed_record(record: ServersRecord, aliases: Mapping[str, str], left_out: Collection[str]) -> ScenarioRecord:
    with_aliases = partial(rename, aliases)
    topics: Any = {"a": tuple(record.states_of(name)[0].replicas for name in aliases if aliases[name] != OUTPUT)}
    deleted = {alias: record.deleted_below(name) for name, alias in aliases.items()}
    return ScenarioRecord(
        script=structs.replace(record.script, topics=topics),
        release=record.release,
        events=[event._replace(words=tuple(map(with_aliases, event.words))) for event in record.events],
        changes=[replace(state, name=with_aliases(state.name)) for state in record.changes],
        stored={aliases[name]: log for name, log in record.stored.items() if name not in left_out},
        log_starts={aliases[name]: start for name, start in record.log_starts.items()},
        markers=[marker._replace(partition=with_aliases(marker.partition)) for marker in record.markers],
        symptoms=[renamed_symptom(aliases, symptom) for symptom in record.symptoms],
        expired_below=lambda partition: deleted.get(partition, 0),
    )
