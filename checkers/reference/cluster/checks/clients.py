"""What producers, and consumers without a group, can rely on.

The history checkers find most of it. Besides, each record is followed from end to end: every consumer and every group
must have got it. Exceptions are retention, compaction, the deletion of its topic, and
auto.offset.reset=latest. A consumer without a group must even read the records with which an unclean election has
replaced others.

There is one more exception, as Apache Kafka's consumer misses these records, too. After a change of the leader, it asks
for the end of the epoch of the last record that it has read (KIP-320). If an unclean leader has no record of this
epoch, it responds with the end of an earlier one. The consumer compares only offsets: it goes on from this end or from
its position, whichever is lower. But the logs may diverge even before. An example with one record in each batch:

1. Broker 0 leads in epoch 1 and appends A at offset 19. Nobody fetches it, and broker 1 becomes the leader.
2. Broker 1 appends B at offset 19 in epoch 2. The consumer reads B, so its position is 20.
3. An unclean election makes broker 0 the leader in epoch 6. The consumer asks for the end of epoch 2.
4. The response is that epoch 1 ends at 20. This is not below the position, so the consumer goes on and never reads A.

A follower would ask again with an earlier epoch (KIP-279).

Source: SubscriptionState.maybeCompleteValidation and LeaderEpochFileCache.endOffsetFor of Apache Kafka; KIP-279,
KIP-320.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from logproof.checkers.history.formats.json_lines_writer import Event
from logproof.checkers.history.logs.settings import Settings as HistorySettings
from logproof.checkers.reference import reasons
from logproof.checkers.reference.cluster.checks.anomalies import (
    Context,
    find_recorded_anomalies,
)
from logproof.checkers.reference.cluster.history_rules import OF_CLIENTS
from logproof.checkers.reference.log.rules import LOG_IS_LINEARIZABLE
from logproof.checkers.results.excuses import Named, broken_if
from logproof.checkers.results.quantity import quantity
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.checkers.results.violation import Place, Violation
from logproof.checkers.simulator.check import Check
from logproof.checkers.simulator.history.clients import (
    acknowledged,
    client_entries,
    is_plain,
    partitions_by_ticket,
    read_all,
)
from logproof.checkers.simulator.history.log_tracker import read_log, records_of
from logproof.checkers.simulator.history.recorder import Recorder
from logproof.checkers.simulator.run import Run
from logproof.checkers.simulator.statistics.messages import numbers_of
from logproof.checkers.simulator.workload import describe_key
from logproof.model.client.applications import Consumer, Polled
from logproof.model.client.fetcher import ConsumedRecord, Position, PositionObserver
from logproof.model.cluster.partition import ALL, Partition
from logproof.model.declarations.hooks import listener
from logproof.model.group.settings import Settings as GroupSettings
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.protocol import ACKS_ALL, LATEST, ListOffsetsRequest, OffsetsResponse, Request, RequestId, Response
from logproof.specs.catalogue.assumptions import CLEAN_ELECTIONS, RETRIES_PRECEDE_CLEANING, SAFE_PRODUCERS, TOPICS_STAY

ACKNOWLEDGED_RECORDS_ARE_COMMITTED = rule_of(
    "REP-1",
    "acks=all confirms only what is committed",
    "clients",
    unless=(CLEAN_ELECTIONS,),
    control="sequences_restart_in_same_epoch",
    reason=reasons.HARM,
)
GROUPS_SKIP_NO_RECORD = rule_of(
    "OFF-2.all",
    "a reader gets each record that its topic must keep",
    "clients",
    name="no_record_is_skipped",
    unless=(CLEAN_ELECTIONS, TOPICS_STAY),
    control="commit_of_prefetched_records",
    reason=reasons.HARM,
)
READERS_SKIP_NO_REPLACED_RECORD = rule_of(
    "OFF-4.skip",
    "a reader gets the records that have replaced lost ones",
    "clients",
    name="no_record_is_skipped",
    control="position_not_validated",
    reason=reasons.HARM,
)
READERS_SKIP_NO_RECORD = rule_of(
    "OFF-4.skip",
    "a reader gets each record that its topic must keep",
    "clients",
    name="no_record_is_skipped",
    unless=(CLEAN_ELECTIONS, TOPICS_STAY),
    reason=reasons.HARM,
)
EQUAL_KEYS_SHARE_A_PARTITION = rule_of("PART-1", "records with one key go to one partition", "clients")
name_rules(globals())


ReceivedRecords = Sequence[tuple[int, ConsumedRecord]]
"""Records with their partitions, in the order in which a consumer or a group has processed them."""


def broken_by_producers(run: Run) -> frozenset[Named]:
    return broken_if(not all(settings.enable_idempotence for settings in run.system.producers), SAFE_PRODUCERS)


def broken_by_late_retries(run: Run, key: str) -> frozenset[Named]:
    """The assumption that a retry after cleaning has broken in the partition `key`, or in any if `key` is empty."""
    log_tracker = run.log_tracker
    names = (log_tracker.keys[partition] for partition in log_tracker.late_retries.partitions)
    return broken_if(any(key in ("", name) for name in names), RETRIES_PRECEDE_CLEANING)


def is_written_again(run: Run, partition: int) -> bool:
    """Whether a deleted partition has a record that its producer has then sent to a new topic of the same name."""
    log_tracker = run.log_tracker
    if partition not in log_tracker.deleted:
        return False
    name = log_tracker.name_of(partition)
    successors = [later for later in log_tracker.keys if later > partition and log_tracker.name_of(later) == name]
    # The new topic may have the record before the producer has any outcome.
    homes = partitions_by_ticket([*run.deployment.seen, *read_all(run.deployment, log_tracker, 0, successors)], ())
    # After an unclean election, a record may have an offset for which the tracker has another one.
    polls = (item for item in run.deployment.seen if isinstance(item, Polled) and item.partition == partition)
    tickets = numbers_of([*log_tracker.records(partition), *(record for poll in polls for record in poll.records)])
    return any(homes.get(ticket, partition) != partition for ticket in tickets)


class Resets(Check):
    """Notes in the log tracker up to where consumers with auto.offset.reset=latest may have skipped records."""

    request: ListOffsetsRequest | None = None
    request_id: RequestId | None = None

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        if not run.has_cluster:
            return False
        consumers = filter(None, (*run.system.consumers, run.system.consumer_of_processors))
        return any(consumer.auto_offset_reset == "latest" for consumer in consumers)

    @listener
    def receive_request(self, _broker: int, request_id: RequestId, request: Request, _now: int) -> None:
        """ListOffsets gets a response at once. A waiting DeleteRecords may get one of the same class meanwhile."""
        self.request_id = request_id
        self.request = request if isinstance(request, ListOffsetsRequest) else None

    @listener
    def send_response(self, _broker: int, request_id: RequestId, response: Response) -> None:
        """The specs of consumers check when they ask, and what they do with the response."""
        if self.request is not None and request_id == self.request_id and isinstance(response, OffsetsResponse):
            for query, result in zip(self.request.partitions, response.partitions, strict=True):
                if query.timestamp == LATEST and not result.error:
                    self.run.log_tracker.resets[query.partition].append((request_id.client, result.offset))


class Seeks(PositionObserver):
    """Notes in the log tracker up to where an application has skipped records on purpose."""

    def __init__(self, run: Run, client: int) -> None:
        self.run = run
        self.client = client

    @listener
    def seek(self, position: Position) -> None:
        self.run.log_tracker.resets[position.partition].append((self.client, position.state().offset))


class Clients(Check):
    """The producers, and the consumers without a group."""

    is_drained = False

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        return run.has_cluster and bool(run.system.producers)

    @listener
    def observe_positions(self, client: int) -> PositionObserver:
        return Seeks(self.run, client)

    @property
    def readers(self) -> list[Consumer]:
        """The consumers without a group."""
        return [consumer for consumer in self.run.deployment.consumers if consumer.member is None]

    @property
    def is_unclean(self) -> bool:
        """Whether a topic of the history has had an unclean election."""
        log_tracker = self.run.log_tracker
        return not log_tracker.unclean.isdisjoint(log_tracker.topics)

    def recorders(self) -> Iterator[Recorder]:
        """The history of the topics. An extra reader reads what consumers may not have read."""
        system = self.run.deployment
        log_tracker = self.run.log_tracker
        keys = {
            partition: key for partition, key in log_tracker.keys.items() if not is_written_again(self.run, partition)
        }
        read_topics = {
            name
            for reader in self.readers
            if reader.settings.auto_offset_reset == "earliest" and not reader.state().seeks
            for name in reader.settings.topics
        }
        is_read = self.is_drained and all(topic.name in read_topics for topic in log_tracker.topics.values())
        unread = [partition for partition in keys if partition in log_tracker.deleted or not is_read]
        seen = [*system.seen, *read_all(system, log_tracker, self.run.now, unread)]
        is_durable = all(settings.acks == ACKS_ALL for settings in system.system.producers) and not self.is_unclean
        entries = client_entries(seen, keys, is_durable=is_durable, removals=self.run.removals) if keys else ()
        yield Recorder(entries)

    def finish(self, *, is_drained: bool) -> Iterator[Violation]:
        run = self.run
        self.is_drained = is_drained
        broken = (
            broken_by_producers(run)
            | broken_if(self.is_unclean, CLEAN_ELECTIONS)
            | broken_if(run.log_tracker.deleted, TOPICS_STAY)
        )
        context = Context(OF_CLIENTS, lambda key: broken | broken_by_late_retries(run, key))
        for recorder in self.recorders():
            yield from find_recorded_anomalies(recorder, HistorySettings(drained=is_drained), context, run.gaps)
        yield from find_misplaced(run)
        for reader in self.readers:
            polls = (item for item in run.deployment.seen if isinstance(item, Polled) and item.client == reader.number)
            received = [(poll.partition, record) for poll in polls for record in poll.records]
            yield from find_missed(run, received, reader, is_drained=is_drained)


class Writes(Check):
    """A partition without clients, as if each record had a producer of its own with acks=all, and one consumer."""

    def __init__(self, run: Run) -> None:
        super().__init__(run)
        self.recorder = Recorder()
        self.acknowledged = set[int]()

    @classmethod
    def applies_to(cls, run: Run) -> bool:
        if not run.has_cluster or run.system.producers or run.system.consumers:
            return False
        return [topic.partitions for topic in run.system.cluster.topics] == [1]

    @listener
    def append(self, partition: Partition, batch: EncodedBatch) -> None:
        """A producer has sent a record."""
        value = int(records_of([batch])[0].value or b"")
        self.recorder.add(Event("invoke", value, "send", [["send", self.run.log_tracker.keys[partition.id], value]]), 0)

    @listener
    def commit(self, partition: Partition, batch: EncodedBatch) -> None:
        """Acknowledge a record when it is first committed."""
        (record,) = records_of([batch])
        if (value := int(record.value or b"")) not in self.acknowledged:
            self.acknowledged.add(value)
            sent = ["send", self.run.log_tracker.keys[partition.id], [record.offset, value]]
            self.recorder.add(Event("ok", value, "send", [sent]), 0)

    def recorders(self) -> Iterator[Recorder]:
        """The history, at the end of which a consumer reads from the leader. An unclean election voids it."""
        partition = self.run.cluster.partitions[0]
        log_tracker = self.run.log_tracker
        newest = partition.state().newest
        if newest.leader is not None and not LOG_IS_LINEARIZABLE.is_excused(log_tracker.broken_in(partition.id)):
            leader = partition.replicas[newest.leader]
            recorder = Recorder(self.recorder.entries)
            for *_, event in self.run.removals.entries({partition.id: log_tracker.keys[0]}):
                recorder.add(event, 0)
            read = [
                [record.offset, int(record.value or b"")]
                for record in records_of(leader.log.read(0, ALL, leader.state().high_watermark))
            ]
            recorder.add(Event("invoke", "reader", "poll", [["poll"]]), 0)
            recorder.add(Event("ok", "reader", "poll", [["poll", {log_tracker.keys[0]: read}]]), 0)
            yield recorder

    def finish(self, *, is_drained: bool) -> Iterator[Violation]:
        if not is_drained:
            return
        for recorder in self.recorders():
            yield from find_recorded_anomalies(recorder, HistorySettings(), gaps=self.run.gaps)


# ------------------------------------------------------------------------------------------------------ from end to end


def find_misplaced(run: Run) -> Iterator[Violation]:
    """The acknowledged records that are not committed where they belong."""
    log_tracker = run.log_tracker
    homes = dict[tuple[str, int | bytes], int]()  # the first partition of each topic and key
    is_durable = all(producer.acks == ACKS_ALL for producer in run.system.producers)
    values = {
        partition: {record.value for record in log_tracker.records(partition)} for partition in log_tracker.topics
    }
    for ticket, (sent, partition) in acknowledged(run.deployment.seen).items():
        if is_durable and (
            rule := ACKNOWLEDGED_RECORDS_ARE_COMMITTED.fails_if(
                b"%d" % ticket not in values[partition], log_tracker.broken_in(partition)
            )
        ):
            yield rule.violated(
                f"message {ticket} was acknowledged, and never committed", log_tracker.places[partition]
            )
        if sent.key is None or sent.chosen_index is not None or sent.topic in log_tracker.changed:
            continue
        home = homes.setdefault((sent.topic, sent.key), partition)
        if rule := EQUAL_KEYS_SHARE_A_PARTITION.fails_if(home != partition):
            yield rule.violated(
                f"key {describe_key(sent.key)} is here and in {log_tracker.keys[home]}", log_tracker.places[partition]
            )


def describe_reader(run: Run, who: Consumer | GroupSettings) -> tuple[set[int], Sequence[str], Place]:
    """Its clients, its topics and its place."""
    if isinstance(who, Consumer):
        return {who.number}, who.settings.topics, Place(member=run.name_of(who.number))
    clients = {member.number for member in run.deployment.consumers if member.settings.group_id == who.group_id}
    return clients, who.topics, Place(group=who.group_id)


def find_missed(
    run: Run, received: ReceivedRecords, who: Consumer | GroupSettings, *, is_drained: bool
) -> Iterator[Violation]:
    """How a group, or a consumer without one, has missed records.

    Unless it has reached the ends of all logs (`is_drained`), it must have got what is before its last record.
    """
    log_tracker = run.log_tracker
    reader = who if isinstance(who, Consumer) else None
    clients, topics, whose = describe_reader(run, who)

    def place_of(partition: int) -> Place:
        return replace(log_tracker.places[partition], group=whose.group, member=whose.member)

    def is_received(partition: int, record: ConsumedRecord) -> bool:
        return record.value in values if is_plain(record) else (partition, record.offset) in offsets

    values = {record.value for _, record in received}
    offsets = {(partition, record.offset) for partition, record in received}
    ends = dict(sorted(offsets))  # keeps the highest offset of each partition
    partitions = [number for number, topic in log_tracker.topics.items() if topic.name in topics]
    for partition in partitions:
        rule = READERS_SKIP_NO_RECORD if reader is not None else GROUPS_SKIP_NO_RECORD
        required = log_tracker.required_records(partition)
        if not is_drained:
            required = [record for record in required if record.offset < ends.get(partition, 0)]
        elif partition in log_tracker.unclean - log_tracker.deleted and reader is not None:
            rule = READERS_SKIP_NO_REPLACED_RECORD
            position = reader.fetcher.positions[partition]
            stored = read_log(run.cluster.partitions[partition])
            retained = (record for record in stored if record.offset >= log_tracker.expired[partition])
            required = [
                record
                for record in retained
                if (partition, record.offset) not in offsets or not is_overlooked(record, position)
            ]
        if rule.is_excused(log_tracker.broken_in(partition)):
            continue
        start = max((offset for client, offset in log_tracker.resets[partition] if client in clients), default=0)
        visible = run.visible_offsets[partition]
        required = [one for one in required if one.offset >= start and (is_plain(one) or one.offset in visible)]
        rule.count(len(required))
        if missed := [record.offset for record in required if not is_received(partition, record)]:
            problem = f"it has skipped {quantity(len(missed), 'record')}, from offset {missed[0]}"
            yield rule.violated(problem, place_of(partition))


def is_overlooked(record: ConsumedRecord, position: Position) -> bool:
    """Whether a leader already had the record when it told the consumer to go on after it, as the module describes."""
    return any(record.offset < end and record.leader_epoch <= epoch for epoch, end in position.state().uncertain_checks)
