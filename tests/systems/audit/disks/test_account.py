"""Nothing that is given to an audit of disks passes without being read or named."""

import json
import os
import shutil

import numpy as np
import pytest

from logproof.checkers.results.verdict import UserError
from logproof.cli.main import main
from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.record import Record
from logproof.systems.audit.disks.audit import AuditOptions, audit_disks
from tests.systems.audit.disks.brokers import START_MS, Brokers, data, orders, write_checkpoint, write_partition

POINTS, MARKS = "recovery-point-offset-checkpoint", "replication-offset-checkpoint"
SNAPSHOT = f"{9:020}-{2:010}.checkpoint"


def control(offset, kind):
    return encode(Batch(offset, [Record(offset, START_MS, bytes([0, 0, 0, kind]), bytes(3))], 2, is_control=True))


@pytest.fixture
def brokers(tmp_path):
    """Brokers with all files of a log directory, and a metadata log that begins behind its snapshot."""
    found = Brokers(tmp_path / "all")
    for number, path in enumerate(found.paths, 1):
        (path / "meta.properties").write_text(f"#\nversion=1\nnode.id={number}\ncluster.id={'c' * 22}\n")
        for name in (POINTS, MARKS):
            write_checkpoint(path / name, ["orders 0 22", "__consumer_offsets 3 1"])
        metadata = path / "__cluster_metadata-0"
        write_partition(metadata, [data(9, 2), data(11, 2)])
        for file in metadata.glob("0*"):
            file.rename(metadata / f"{9:020}.log") if file.suffix == ".log" else file.unlink()
        (metadata / SNAPSHOT).write_bytes(control(0, 3) + encode(data(1, 2)) + control(3, 4))
        (metadata / "quorum-state").write_text('{"leaderId":1,"leaderEpoch":2}')
    return found


def audit(*paths):
    return audit_disks(paths, AuditOptions())


def named(result):
    return {each.what for each in result.conclusion.scope.not_examined}


def findings(result):
    return sorted((f.place, f.kind) for one in result.partitions for audit in one.audits for f in audit.findings.shown)


def changes_of(content, chance):
    """Removed, a FIFO, a dangling link, a folder, and then cut off or with another byte."""
    yield from (lambda _: None, os.mkfifo, lambda path: path.symlink_to("nothing"), lambda path: path.mkdir())
    if content:
        at = int(chance.integers(len(content)))
        yield lambda path: path.write_bytes(content[:at])
        yield lambda path: path.write_bytes(content[:at] + bytes([content[at] ^ 0x40]) + content[at + 1 :])


def may_be_healthy(path, before):
    """A sparser index, other names in meta.properties or quorum-state, and the epoch of a snapshot's batch."""
    if not path.is_file():
        return False
    after = path.read_bytes()
    if path.suffix in (".index", ".timeindex"):
        return before.startswith(after) or (len(before) == len(after) and after[4:] == before[4:])
    if path.name == SNAPSHOT:
        return len(after) == len(before) and after.replace(b"\x40", b"\0").replace(b"\x42", b"\2") == before.replace(
            b"\x40", b"\0"
        ).replace(b"\x42", b"\2")
    if path.name == "quorum-state":
        return len(after) == len(before) and b'"leaderEpoch":2' in after
    return path.name == "meta.properties" and b"node.id=2\n" in after


@pytest.mark.parametrize("seed", [0, *(pytest.param(seed, marks=pytest.mark.deep) for seed in range(1, 20))])
def test_any_change_of_any_file_changes_the_verdict_or_is_named(brokers, seed):
    chance, healthy = np.random.default_rng(seed), audit(brokers.root)
    assert healthy.verdict == "holds"
    for path in sorted(path for path in brokers.paths[1].rglob("*") if path.is_file()):
        content = path.read_bytes()
        if not content and path.suffix == ".txnindex":  # a broker writes none without an abort
            continue
        for change in changes_of(content, chance):
            path.unlink()
            change(path)
            try:
                result = audit(brokers.root)
            except UserError:
                result = None
            if result is not None and result.verdict == "holds" and not may_be_healthy(path, content):
                assert any(str(path) in what or what == path.parent.name for what in named(result)), path
            path.rmdir() if path.is_dir() else path.unlink(missing_ok=True)
            path.write_bytes(content)


def test_the_order_of_directories_and_an_unrelated_one_change_no_finding(brokers):
    brokers.patch(70, b"!")
    expected = findings(audit(*brokers.paths))
    write_partition(brokers.root / "broker-4" / "clicks-0", orders())
    assert expected == findings(audit(*reversed(brokers.paths))) == findings(audit(brokers.root)) != []


@pytest.mark.parametrize(
    ("marks", "points", "is_clean", "verdict"),
    [
        (["orders 1 5"], ["orders 1 5"], True, "violated"),
        ([], ["orders 1 5"], False, "violated"),
        (["orders 1 0"], ["orders 1 0"], True, "unknown"),
        (["orders 1 5"], [], True, "holds"),  # its last partition was deleted
        (["orders 1 5"], [], False, "unknown"),
        ([], [], True, "holds"),
    ],
)
def test_partitions_are_compared_with_the_checkpoints(tmp_path, marks, points, is_clean, verdict):
    write_checkpoint(tmp_path / MARKS, marks)
    write_checkpoint(tmp_path / POINTS, points)
    if is_clean:
        (tmp_path / ".kafka_cleanshutdown").touch()
    assert audit(tmp_path).verdict == verdict


def test_a_partition_that_is_gone_from_one_broker_is_whole_on_the_others(brokers):
    shutil.rmtree(brokers.folder())
    result = audit(brokers.root)
    assert (result.verdict, result.partitions[-1].whole) == ("violated", [brokers.folder(1), brokers.folder(3)])


def test_the_metadata_log_needs_a_whole_snapshot_of_what_is_before_it(brokers):
    snapshot = brokers.paths[0] / "__cluster_metadata-0" / SNAPSHOT
    snapshot.write_bytes(snapshot.read_bytes()[: -len(control(3, 4))])
    assert {kind for _, kind in findings(audit(brokers.root))} == {"damaged file", "records are missing"}
    snapshot.unlink()
    assert {kind for _, kind in findings(audit(brokers.root))} == {"records are missing"}


def test_directories_of_two_clusters_are_no_replicas(brokers):
    (brokers.paths[0] / "meta.properties").write_text("version=0\nbroker.id=1\ncluster.id=other\n")
    with pytest.raises(UserError, match="different clusters"):
        audit(brokers.root)


@pytest.mark.parametrize(
    "hide",
    [
        lambda b: (b.root / "broker-4.tar.gz").touch(),
        lambda b: (b.root / "broker-4").symlink_to("nothing"),
        lambda b: (b.paths[1] / "clicks-0").symlink_to("nothing"),
        lambda b: shutil.copytree(b.folder(), f"{b.folder()}.bak"),
        lambda b: shutil.copy(b.file(), f"{b.file()}.gz"),
        lambda b: write_checkpoint(b.paths[1] / POINTS, []) or write_checkpoint(b.paths[1] / MARKS, []),
        lambda b: (b.note_compaction(), b.write([*orders()[:9], *orders()[10:]], 1, 2, 3)),
        lambda b: b.write([*orders(), data(22, 3, (9, 0, 0), transactional=True), data(24, 3, minute=21)], 1, 2, 3),
    ],
)
def test_what_may_have_records_and_is_not_read_or_not_decided_is_unknown(brokers, hide):
    hide(brokers)
    assert audit(brokers.root).verdict == "unknown"


def test_nothing_beside_a_partition_hides_its_damage(brokers, tmp_path, capsys):
    brokers.cut(-len(encode(orders()[-1])), base=11)
    (brokers.folder() / "old").mkdir()
    (brokers.root / "loop").symlink_to(brokers.root)
    brokers.remove(0, "index")
    os.mkfifo(brokers.file("index"))
    assert main(["audit", str(tmp_path), "--json", "--html", str(tmp_path / "page.html")]) == 1
    reported = json.loads(capsys.readouterr().out)
    assert reported["partitions"][-1]["copies"][1]["counts"]["records are missing"] == 1
    assert {
        "what": str(brokers.file("index")),
        "reason": "it is not a regular file",
        "cannot_matter": None,
    } in reported["not_examined"]
    assert "it is not a regular file" in (tmp_path / "page.html").read_text().partition("What was examined")[2]
