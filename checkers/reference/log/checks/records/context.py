"""What the rules about records share."""

from logproof.checkers.reference import reasons
from logproof.checkers.reference.log.checks.records.producers import (
    Producers,
)
from logproof.checkers.reference.replication.checks.service_logs import Fold, Logs, ReplicaLog, Report
from logproof.checkers.results.rule_names import name_rules, rule_of
from logproof.model.protocol import (
    Error,
)

FAILED_WRITES_ARE_NOT_CONFIRMED = rule_of(
    "LOG-1.final", "only what is in the log is confirmed", "service", reason=reasons.DISKS
)
name_rules(globals())


class RecordContext:
    """The logs, what they say of producers, and where a violation is."""

    def __init__(self, logs: Logs, report: Report) -> None:
        self.logs = logs
        self.report = report
        self.producers = Fold(Producers(), Producers.after)
        self.partition: int | None = None
        """The partition of the response that is being checked."""

    def log_at(self, broker: int, partition: int) -> ReplicaLog | None:
        """The log that the next part of a response is about."""
        self.partition = partition
        return self.logs.at(broker, partition)

    def check_disk(self, broker: int, partition: int, error: Error) -> None:
        """The other rules can't read a log whose disk has failed, or that a broker lacks. It confirms nothing."""
        self.partition = partition
        replica = self.logs.cluster.brokers[broker].replicas.get(partition)
        if replica is None and (rule := FAILED_WRITES_ARE_NOT_CONFIRMED.fails_if(not error)):
            self.report(rule, "a broker without a replica confirms a write")
        elif (
            replica is not None
            and replica.log.state().failure is not None
            and (rule := FAILED_WRITES_ARE_NOT_CONFIRMED.fails_if(not error))
        ):
            self.report(rule, f"a broker confirms a write, although {replica.log.state().failure}")
