"""Where the responses of the served cluster differ from those of Apache Kafka 4.4.0, and why."""

import re
from typing import NamedTuple


class Known(NamedTuple):
    """A pattern for the API and a line of `differences`. If the states then differ, too, a comparison ends."""

    pattern: str
    reason: str
    diverges: bool = False
    after: str = ""
    """A pattern for an earlier API and its error code at Apache Kafka, without which it is not this difference."""
    sent: str = ""
    """A pattern for a part of the request."""
    versions: range = range(99)

    def matches(self, line, step, earlier):
        is_after = not self.after or any(re.fullmatch(self.after, it) for it in earlier)
        return (
            is_after
            and step[1] in self.versions
            and re.fullmatch(self.pattern, line)
            and re.search(self.sent, str(step))
        )


KNOWN = (
    # Kafka's rule is harmful, and is an injectable bug here
    Known(
        r"InitProducerId .error_code: 0 there, 49 here",
        "expired_producer_recovers: only a new producer gets a transactional id that is unknown or has expired",
        diverges=True,
    ),
    Known(
        r"DescribeTopicPartitions .topics.partitions.eligible_leader_replicas: \[[\d, ]+\] there, \[\] here",
        "removed_replica_stays_in_elr: a broker that a reassignment has removed becomes an eligible leader there",
        after="AlterPartitionReassignments 0",
    ),
    Known(
        r"InitProducerId .error_code: 51 there, (47|90) here",
        "any_epoch_fences: a producer with a wrong epoch aborts the open transaction there, before it is refused",
        diverges=True,
        sent=r"epoch[+-]1",
    ),
    Known(
        r"EndTxn .error_code: 48 there, 90 here",
        "late_commit_is_invalid: a commit after the coordinator's abort counts as a retry with the wrong outcome there",
        after="InitProducerId 51",
        versions=range(5, 6),
    ),
    # meant: only the response differs, or the moment at which Kafka does something in the background
    Known(r".*error_message: false there, true here", "more errors have a text here"),
    Known(r"FindCoordinator .error_message: true there, false here", "Apache Kafka's text for no error is NONE"),
    Known(r".*configs\[min.insync.replicas\].(config_source|synonyms).*", "2 is the default here, and a setting there"),
    Known(
        r"DescribeConfigs .results.configs\[(flush|retention|segment|segment.jitter).ms\].synonyms: .*",
        "brokers have their defaults in ms here, and in hours or not at all there",
    ),
    Known(r'.*\[min.cleanable.dirty.ratio\].*value: "(\d).0" there, "\1" here', "a value is told as it was set"),
    Known(r'CreateTopics .topics.topic_id: "[\w ]+" there, null here', "a topic that is only validated gets no id"),
    Known(
        r'(DescribeProducers|\w*Offset\w+) .*topics: \[\{[^{}]*"partitions": \[\]\}\] there, \[\] here',
        "a topic that is named without partitions is left out of the response",
    ),
    Known(
        r"Fetch .*records: \[(.*)\] there, \[\1, \[\d+, (1, 48|\d+, (8|9|10|11|12|24|25|26|27|28)), .*",
        "a fetch ends with its segment there, and a marker or the log's time begins a new one after records of 1970",
    ),
    Known(
        r"DescribeLogDirs .*partition_size: \d+ there, \d+ here",
        "deleted records stay in their segment there",
        after="DeleteRecords 0",
    ),
    Known(
        r"Fetch .responses.partitions.error_code: 1 there, 0 here|DescribeLogDirs .*partition_size: .*",
        "the cleaner removes records of 1970 there, at some time after `compact,delete` is set",
        diverges=True,
        after="IncrementalAlterConfigs 0",
    ),
    Known(
        r'ListGroups .groups: \[\] there, .*"\$g".*'
        r'|DescribeGroups .groups.(group_state: "Dead"|protocol_type: ""|members: \[\]|error_code: 69) there.*',
        "a new group shows only after the coordinator's next write there",
        after="JoinGroup 0",
    ),
    Known(r"Produce .*error_code: (2|87) there, 21 here", "wrong acks are refused before a wrong batch here"),
    Known(
        r'Produce .*log_append_time: -1 there, "now" here',
        "a log may learn of a changed setting later than the broker describes it there",
        diverges=True,
        after="IncrementalAlterConfigs 0",
    ),
    Known(
        r'DeleteTopics .responses: \[\{"name": null, "topic_id": null.*', "a topic without name and id is refused once"
    ),
    Known(
        r"Metadata .topics: \[(.*)\] there, \[\1, .*",
        "if any topic is asked for by its id, those with only a name are left out there",
        sent=r"'topic_id': '\$id",
        versions=range(12, 99),
    ),
    Known(
        r"(OffsetDelete|DeleteGroups|DescribeGroups) .*error_code: 0 there, 69 here"
        r'|DescribeGroups .groups.group_state: "Empty" there, "Dead" here'
        r'|ListGroups .groups: .*"\$g".* there, \[\] here',
        "a group that never had members ends with its last offset here, and at the next check of expiry there",
        diverges=True,
        after="OffsetDelete 0",
    ),
    Known(
        r"(DeleteGroups|OffsetDelete|OffsetCommit) .*error_code: (0|25) there, (69|22) here|ListGroups .groups.*"
        r"|JoinGroup .error_code: 23 there, 25 here"
        r'|DescribeGroups .groups.(group_state: .*"Dead".*|error_code: (0|69) there, (0|69) here)',
        "a JoinGroup that is refused creates a group there, which shows only after the coordinator's next write",
        diverges=True,
        after="JoinGroup (23|79)",
    ),
    Known(
        r'DescribeGroups .groups.members.member_assignment: "\w+" there, "" here',
        "a member keeps its assignment there until the rebalance is complete",
        after="SyncGroup 0",
    ),
    Known(r"Produce .*log_start_offset: \d+ there, -1 here", "a refusal does not tell the start of the log"),
    # faults of Apache Kafka
    Known(
        r"ListOffsets .topics.partitions.(offset|timestamp|leader_epoch): .*",
        "the record with the highest timestamp may be a deleted one there",
        after="DeleteRecords 0",
        sent="'timestamp': -3",
    ),
    Known(
        r"Fetch .responses.partitions.last_stable_offset: 0 there, 1 here",
        "if a log starts within the first batch of an open transaction, the last stable offset is before that there",
        after="DeleteRecords 0",
    ),
    Known(
        r"ListOffsets .topics.partitions.(offset|timestamp|leader_epoch): -1 there, .*",
        "a search by time finds nothing there if it begins in a segment whose records are all deleted",
        after="DeleteRecords 0",
        sent="'timestamp': (0|1001)",
    ),
    Known(
        r"(Produce|TxnOffsetCommit) .*error_code: 48 there, 120 here",
        "a verification gets the error of an old version there if it is sent together with one of an old client",
        sent="'Produce', 11|'TxnOffsetCommit', 4",
    ),
    Known(
        r"Produce .*error_code: 45 there, 0 here",
        "a batch that fails its verification leaves its sequence number there, and no higher one begins a transaction",
        diverges=True,
        after="Produce (47|48|49|90|120)",
        sent="'is_transactional': 1",
    ),
    Known(
        r'AlterConfigs : \{"connection": "silent"\} there, .*"error_code": 42.*',
        "a request that names a resource twice gets no response there",
        diverges=True,
    ),
    Known(
        r"JoinGroup .error_code: -1 there, 25 here",
        "an id that was handed out to a dynamic member causes an internal error there if a static one uses it",
        diverges=True,
        after="JoinGroup 79",
    ),
    # another legal choice; docs/reference/differences.md says why
    Known(
        r'(Describe|List)Transactions .transaction_states.(transaction_state: "Empty" there, "Complete\w+" here'
        r'|transaction_start_time: -1 there, "now" here)',
        "a repeated InitProducerId writes the state Empty there",
        diverges=True,
        after="InitProducerId 51|EndTxn 0",
    ),
    Known(
        r"ConsumerGroupHeartbeat .member_epoch: \d+ there, \d+ here",
        "a member that joins with no topics begins no new epoch there",
        diverges=True,
        sent=r"'subscribed_topic_names': \[\]",
    ),
)
