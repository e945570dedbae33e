"""How the rounds of the findings in Apache Kafka are checked, without a cluster."""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import dataclass
from pathlib import Path

import pytest

from logproof.checkers.history.formats.json_lines_writer import Event, Recorder
from logproof.checkers.verify.histories import FOLDER
from logproof.specs.catalogue.findings import FINDINGS
from logproof.systems.brokers.kafka_cluster import KafkaCluster
from logproof.systems.faults.log_file import LogFile
from logproof.systems.reproductions.apache_kafka.catalogue import REPRODUCTIONS
from logproof.systems.reproductions.apache_kafka.clients.overlooked_truncation import record_end, record_reads
from logproof.systems.reproductions.apache_kafka.coordinators import partition_of
from logproof.systems.reproductions.apache_kafka.groups import abandoned_partition
from logproof.systems.reproductions.apache_kafka.groups.forgotten_owner import record_owners
from logproof.systems.reproductions.apache_kafka.reproduction import KafkaReproduction
from logproof.systems.reproductions.apache_kafka.stage import Stage
from logproof.systems.reproductions.catalogue import ONLY_SIMULATED, STORIES
from logproof.systems.reproductions.rounds import NoVerdict, Request, history_path, reproduce
from logproof.systems.workload.operations import Outcome
from tests.checkers.history.test_recordings import FOLDER as RECORDINGS

VERSION = "4.4.0"


def test_every_finding_can_be_reproduced() -> None:
    assert {finding.name for finding in FINDINGS if not finding.scripts} == {*REPRODUCTIONS, *STORIES, *ONLY_SIMULATED}


def test_the_remedies_of_all_findings_that_lose_records_were_tried_and_can_be_played():
    losing = [finding for finding in FINDINGS if finding.loses_records]
    playable = {*STORIES, *(name for name, one in REPRODUCTIONS.items() if one.remedy_leaves is not None)}
    playable |= {finding.name for finding in FINDINGS if "remedy" in finding.scripts}
    assert [one.name for one in losing if not one.with_remedy or one.name not in playable] == []


@pytest.mark.parametrize(
    ("file", "outcome"),
    [
        (FOLDER / "findings/forgotten_offsets.jsonl.zst", (True, False, False)),  # it skips records, too
        (FOLDER / "findings/rewound_offsets.jsonl.zst", (False, True, False)),  # only the offset is wrong
        (FOLDER / "findings/returning_leader.jsonl.zst", (False, False, False)),
        (FOLDER / "findings/reused_topic_name.jsonl.zst", (False, False, False)),  # a violation without an anomaly
        (RECORDINGS / "reads_from_the_start_again.jsonl", (False, False, True)),
    ],
)
def test_a_remedy_must_leave_the_wrong_response_and_nothing_else(file, outcome):
    found = REPRODUCTIONS["forgotten-offsets"].check(file, "remedy")
    assert (found.was_seen, found.is_clean, found.problem is not None) == outcome


def test_several_rounds_have_a_history_each() -> None:
    out = Path("folder/a.jsonl.zst")
    assert Path("folder/a.jsonl.zst") == history_path(Request(VERSION, ["bug"], out=out), 1)
    assert Path("folder/a-2.jsonl.zst") == history_path(Request(VERSION, ["bug"] * 3, out=out), 2)


def test_a_group_belongs_to_the_partition_that_kafka_computes() -> None:
    """By Utils.abs(group.hashCode()) % 2 in Java."""
    groups = ("group-1", "group-2", "billing-1", "orders", "polygenelubricants", "accounts", "mailer-7")
    assert [1, 0, 1, 1, 0, 0, 0] == [partition_of(group) for group in groups]


def wait_in_vain(stage: Stage) -> None:
    """A story in which a broker never logs what is waited for."""
    stage.in_background(lambda: Outcome("ok", None))
    raise TimeoutError("node-0.log: no line with 'Leader' in 60 s")


def test_a_round_in_which_something_does_not_happen_has_no_verdict(monkeypatch):
    monkeypatch.setattr(KafkaCluster, "__enter__", lambda cluster: cluster)
    (result,) = reproduce(KafkaReproduction(wait_in_vain), Request(VERSION, ["bug"]), print)
    assert result.problem == "TimeoutError: node-0.log: no line with 'Leader' in 60 s"


@pytest.mark.parametrize(("value", "was_seen"), [(0, True), (2, False)])
def test_a_change_without_effect_is_seen(tmp_path: Path, value: int, was_seen: bool) -> None:  # noqa: FBT001 - a case
    with Recorder(tmp_path / "h") as recorder:
        stage = Stage(KafkaCluster(VERSION), "t1", recorder, print)
        stage.write("controller", "leader", 0)
        stage.write("controller", "leader", 2)
        assert value == stage.read("broker 0", "leader", lambda: value)
    found = REPRODUCTIONS["deaf-broker"].check(tmp_path / "h")
    assert (was_seen, not was_seen) == (found.was_seen, found.is_clean)


@pytest.mark.parametrize(("read", "was_seen"), [((0, 1, 2), False), ((0, 2), True), ((0, 1, 0, 1, 2), False)])
def test_a_record_that_a_consumer_skips_is_seen(tmp_path: Path, read: tuple[int, ...], was_seen: bool) -> None:  # noqa: FBT001 - a case
    with Recorder(tmp_path / "h") as recorder:
        stage = Stage(KafkaCluster(VERSION), "t1", recorder, print)
        for value in range(3):
            for kind in ("invoke", "ok"):
                recorder.record(Event(kind, "producer", "enqueue", value, fields={"key": stage.key}))
        record_reads(stage, read)
        record_end(stage)
    found = REPRODUCTIONS["overlooked-truncation"].check(tmp_path / "h")
    assert (was_seen, not was_seen) == (found.was_seen, found.is_clean)


@pytest.mark.parametrize(
    ("lines", "was_seen"),
    [
        (("first takes 0", "first takes 1", "third takes 1", "first gives up 1"), True),
        (("first takes 0", "first takes 1", "first gives up 1", "third takes 1"), False),
    ],
)
def test_a_partition_with_two_owners_is_seen(tmp_path: Path, lines: tuple[str, ...], was_seen: bool) -> None:  # noqa: FBT001 - a case
    with Recorder(tmp_path / "h") as recorder:
        record_owners(recorder, "t1", lines)
    found = REPRODUCTIONS["forgotten-owner"].check(tmp_path / "h")
    assert (was_seen, not was_seen) == (found.was_seen, found.is_clean)


@pytest.mark.parametrize(("last", "was_seen"), [(9, True), (18, True), (19, False)])
def test_a_partition_that_nobody_reads_is_seen(tmp_path: Path, last: int, was_seen: bool) -> None:  # noqa: FBT001 - a case
    with Recorder(tmp_path / "h") as recorder:
        for value in abandoned_partition.LATER_OFFSETS:
            for kind in ("invoke", "ok"):
                recorder.record(Event(kind, "producer", "enqueue", value, fields={"key": "t1-2"}))
        lines = [f"second reads 2 {offset}" for offset in range(last + 1)]
        abandoned_partition.record_reads(recorder, "t1-2", lines)
    found = REPRODUCTIONS["abandoned-partition"].check(tmp_path / "h")
    assert (was_seen, not was_seen) == (found.was_seen, found.is_clean)


@dataclass
class StoppedBroker:
    """A broker without a process."""

    number: int
    log: LogFile
    is_killed: bool = False

    def kill(self) -> None:
        """Remember that the broker was killed."""
        self.is_killed = True


@pytest.mark.parametrize("message", ["Leader t2-0 with topic id x starts at leader epoch 1", "nothing of interest"])
def test_a_topic_must_be_deleted_before_anybody_replaces_the_crashed_broker(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, message: str
) -> None:
    brokers = tuple(StoppedBroker(number, LogFile(tmp_path / f"{number}")) for number in range(3))
    for broker in brokers:
        broker.log.path.write_text("Leader t1-0 with topic id x starts at leader epoch 0\n")
    cluster = KafkaCluster(VERSION)
    monkeypatch.setattr(KafkaCluster, "brokers", brokers)

    def delete(topic: str, *through: StoppedBroker) -> None:
        assert ("t1", brokers[1:]) == (topic, through)
        with brokers[2].log.path.open("a") as file:
            file.write(f"{message}\n")

    monkeypatch.setattr(cluster, "delete_topic", delete)
    with Recorder(tmp_path / "h") as recorder:
        stage = Stage(cluster, "t1", recorder, print)
        with pytest.raises(NoVerdict, match="only after an election") if "Leader" in message else nullcontext():
            stage.crash_and_delete_topic(brokers[0])  # type: ignore[arg-type]
    assert [True, False, False] == [broker.is_killed for broker in brokers]
