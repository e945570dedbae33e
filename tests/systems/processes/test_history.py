"""Each read of the fixture `processes` is checked as a whole."""

import random  # noqa: TID251 - it has a seed

import pytest

from logproof.systems.processes.history import ClientHistory, Clock
from logproof.systems.traces.api import trace_instances
from logproof.systems.traces.check import check_logged
from logproof.systems.traces.reading.files import read_files
from logproof.systems.traces.results import TraceOptions


def broken_rules(folder, written, reads, *, may_delete_records=False):
    """The writes are acknowledged only after the reads, each of which is a node with its offsets."""
    history = ClientHistory()
    history.may_delete_records = may_delete_records
    for offset in written:
        history.log("send", record=f"r{offset}")
    for node, offsets in reads:
        history.log_read(node, [(offset, f"r{offset}") for offset in offsets])
    for offset in written:
        history.log("acknowledge", record=f"r{offset}", offset=offset)
    history.save(folder / "clients.jsonl", Clock())
    instances = trace_instances(["log_contract"])
    result = check_logged(read_files([folder / "clients.jsonl"], instances), instances, TraceOptions())
    assert result.verdict != "unknown"
    return [violation.rule for violation in result.specs[0].violations]


@pytest.mark.parametrize(
    ("reads", "rules"),
    [
        ([(0, [1]), (0, [1, 2, 5]), (0, []), (1, [1, 2]), (0, [1])], []),
        ([(0, [1, 5])], ["consumer_skips_nothing"]),
        ([(0, [2, 5])], ["consumer_skips_nothing"]),
        ([(0, [1, 2, 5]), (0, [1, 5])], ["consumer_skips_nothing"]),
        ([(0, [1, 2, 5]), (1, [1, 5])], ["consumer_skips_nothing"]),
        ([(0, [1, 2]), (0, [1, 2, 2])], ["consumer_order"]),
    ],
)
def test_a_read_has_each_record_up_to_its_last_one_once(tmp_path, reads, rules):
    assert broken_rules(tmp_path, [1, 2, 5], reads) == rules


def test_a_log_that_deletes_records_may_begin_anywhere_but_has_no_gap(tmp_path):
    assert not broken_rules(tmp_path, [1, 2, 5], [(0, [1, 2]), (0, [2, 5])], may_delete_records=True)
    assert broken_rules(tmp_path, [1, 2, 5], [(0, [1, 5])], may_delete_records=True) == ["consumer_skips_nothing"]


def test_exactly_the_reads_pass_with_which_the_log_begins(tmp_path):
    draw = random.Random(0)  # noqa: S311 - a seeded test
    written = [0, 1, 3, 4]
    for _ in range(60):
        reads = [(draw.randrange(2), written[: draw.randint(0, 4)]) for _ in range(4)]
        draw.choice(reads)[1][draw.randrange(4) :] = draw.choices(written, k=draw.randrange(2))
        is_right = all(offsets == written[: len(offsets)] for _, offsets in reads)
        assert is_right == (not broken_rules(tmp_path, written, reads)), reads


def test_responses_after_the_end_of_a_run_are_no_steps():
    history = ClientHistory()
    history.close()
    history.log("send", record="r1")
    history.log("acknowledge", record="r1", offset=0)
    history.log_read(0, [(0, "r1"), (1, "r2")])
    assert [action for _, action, _ in history._steps] == ["send"]
