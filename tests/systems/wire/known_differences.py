"""Where the responses of the served cluster differ from those of Apache Kafka 4.4.0, and why."""

import re
from typing import NamedTuple


class Known(NamedTuple):
    """A pattern for the API and a line of `differences`. If the states then differ, too, a comparison ends."""

    pattern: str
    reason: str
    diverges: bool = False
    after: str = ""
    """A pattern for an earlier API and one of Apache Kafka's error codes, without which it is not this difference."""
    versions: range = range(99)

    def matches(self, line, version, earlier):
        is_after = not self.after or any(re.fullmatch(self.after, it) for it in earlier)
        return is_after and version in self.versions and re.fullmatch(self.pattern, line)


KNOWN = (
    # meant
    Known(r".*error_message: false there, true here", "more errors have a text here"),
    Known(r"FindCoordinator .error_message: true there, false here", "Apache Kafka's text for no error is NONE"),
    Known(
        r"InitProducerId .error_code: 0 there, 49 here",
        "only a new producer gets a transactional id that is unknown or has expired (KAFKA-18019)",
        diverges=True,
    ),
    Known(r".*configs\[min.insync.replicas\].(config_source|synonyms).*", "2 is the default here, and a setting there"),
    Known(
        r"DescribeConfigs .results.configs\[(flush|retention|segment|segment.jitter).ms\].synonyms: .*",
        "brokers have their defaults in ms here, and in hours or not at all there",
    ),
    Known(r'.*\[min.cleanable.dirty.ratio\].*value: "(\d).0" there, "\1" here', "a value is told as it was set"),
    Known(r'CreateTopics .topics.topic_id: "[\w ]+" there, null here', "a topic that is only validated gets no id"),
    Known(
        r'(DescribeProducers|OffsetFetch) .*topics: \[\{[^{}]*"partitions": \[\]\}\] there, \[\] here',
        "a topic that is named without partitions is left out of the response",
    ),
    Known(
        r"Fetch .*records: \[(.*)\] there, \[\1, \[\d+, 1, 48, .*",
        "a fetch ends with its segment there, and a marker begins a new one after records of 1970",
    ),
    # the model lacks it
    Known(
        r"Produce .responses.partition_responses.error_code: 45 there, 0 here",
        "the first batch of a producer may have any sequence, also in a transaction of version 2",
        diverges=True,
        versions=range(12, 14),
    ),
    Known(
        r"(DeleteGroups|OffsetDelete|OffsetCommit) .*error_code: (0|25) there, (69|22) here|ListGroups .groups: .*"
        r"|JoinGroup .error_code: 23 there, 25 here"
        r'|DescribeGroups .groups.(group_state: .*"Dead".*|error_code: (0|69) there, (0|69) here)',
        "a JoinGroup that is refused creates a group there, which shows only after the coordinator's next write",
        diverges=True,
        after="JoinGroup (23|79)",
    ),
    Known(
        r"Produce .*(log_start_offset: 0 there, -1|record_errors: .* there, \[\]) here",
        "a refusal tells neither the start of the log nor the record",
    ),
)
