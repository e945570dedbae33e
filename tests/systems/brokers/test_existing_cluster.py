"""`record --bootstrap` uses the defaults of a cluster, notices its faults, ends with a verdict, and leaves nothing."""

import json

import pytest
from confluent_kafka.admin import AdminClient

from logproof.cli.main import main
from logproof.systems.brokers.existing_cluster import Cluster, Layout


def test_changes_are_told():
    before = Layout(frozenset({0, 1}), {"t-0": 0, "t-1": 1}, is_in_sync=True)
    assert before.changes_since(before) == []
    assert before._replace(is_in_sync=False).changes_since(before) == ["a replica is out of sync"]
    after = Layout(frozenset({1}), {"t-0": 1, "t-1": 1}, is_in_sync=False)
    assert after.changes_since(before) == ["broker 0 is gone", "the leader of t-0 has changed"]


@pytest.mark.deep
def test_a_restart_during_a_recording_is_in_its_verdict(kafka_cluster, tmp_path, capsys, monkeypatch):
    steps, notice = [lambda: kafka_cluster.kill_broker(1), lambda: kafka_cluster.restart_broker(1)], Cluster.notice
    monkeypatch.setattr(Cluster, "notice", lambda self: (notice(self), steps and steps.pop(0)())[0])
    out, settings = (
        tmp_path / "history.jsonl",
        "transactional_share=0 subscribe_share=1 num.partitions=3 pause_milliseconds_max=40",
    )
    arguments = ["--out", str(out), "--operations", "400", *(f"--set={it}" for it in settings.split())]
    assert main(["record", "--bootstrap", kafka_cluster.bootstrap_servers, *arguments]) == 0
    printed = capsys.readouterr().out
    assert printed.startswith("this creates topics")
    assert "\nholds" in printed
    assert "faults seen: broker 1 is gone; the leader of t0-" in printed
    workload = json.loads(out.read_text().partition("\n")[0])["value"]
    assert [workload[name] for name in ("replication", "min_insync_replicas", "partitions")] == [3, 2, 3]
    admin = AdminClient({"bootstrap.servers": kafka_cluster.bootstrap_servers, "log_level": 0})
    assert [name for name in admin.list_topics(timeout=10).topics if not name.startswith("__")] == []
    assert admin.list_consumer_groups().result(10).valid == []
