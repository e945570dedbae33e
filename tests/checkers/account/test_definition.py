"""What explains a missing or skipped record explains exactly that record, and no other one."""

import ast
from math import inf
from pathlib import Path

import pytest

from logproof.checkers.account import definition, facts
from logproof.checkers.account.definition import find_anomalies
from logproof.checkers.account.facts import Delivery, Partition, Reader, Record

NOW_MS = 1000
RECORDS = [Record(f"message {number}", number, key=number % 2, sent_ms=10 * number) for number in range(4)]


def got(*offsets, ms=100, processed_ms=100):
    return [Delivery(f"message {offset}", offset, ms, processed_ms) for offset in offsets]


def anomalies(*readers, log=range(4), acknowledged=RECORDS, start=0, **fields):
    stored = [one if isinstance(one, Record) else RECORDS[one] for one in log]
    partition = Partition("t-0", stored, start, 5, list(acknowledged), readers=list(readers), **fields)
    return [(one.kind, one.subject.split()[1], one.cause) for one in find_anomalies(partition, NOW_MS)]


def group(*offsets, committed=4, **fields):
    return Reader("group g", deliveries=got(*offsets), committed=committed, **fields)


def test_the_definition_imports_nothing_else_of_logproof():
    trees = (ast.parse(Path(module.__file__).read_text(encoding="utf-8")) for module in (definition, facts))
    modules = {node.module for tree in trees for node in ast.walk(tree) if isinstance(node, ast.ImportFrom)}
    assert {module for module in modules if module.startswith("logproof")} == {facts.__name__}


def test_a_record_that_is_delivered_again_is_no_anomaly():
    assert anomalies(group(0, 1, 1, 2, 0, 3)) == []


def test_a_loss_has_its_cause():
    assert anomalies(log=(0, 1, 3), loses_because="acks=1") == [("lost_write", "2", "acks=1")]


def test_a_deletion_explains_only_the_records_before_its_offset():
    assert anomalies(group(2, 3), log=(2, 3), start=2, deletions=[(2, 50)]) == []
    assert anomalies(log=(3,), start=3, deletions=[(2, 50)]) == [("lost_write", "2", "")]


def test_a_deletion_does_not_explain_what_was_skipped_before_it():
    found = anomalies(group(0, 2, 3), log=(2, 3), start=2, deletions=[(2, 500)])
    assert found == [("missed_by_group", "1", "")]


def test_a_deletion_does_not_explain_a_record_whose_offset_another_one_has_got():
    replaced = [Record("message 9", 1), *RECORDS]
    assert anomalies(log=(2, 3), acknowledged=replaced, start=2, deletions=[(2, 500)]) == [("lost_write", "9", "")]


def test_retention_explains_that_a_record_is_gone_but_not_that_it_was_missed():
    expired = {"log": (2, 3), "start": 2, "retention": "retention.ms=5"}
    assert anomalies(group(0, 1, 2, 3), **expired) == []
    assert anomalies(group(0, 2, 3), **expired) == [("missed_by_group", "1", "retention.ms=5")]


def test_compaction_must_keep_the_last_record_of_a_key():
    assert anomalies(group(2, 3), log=(2, 3), is_compacted=True) == []
    assert anomalies(log=(3,), is_compacted=True) == [("lost_write", "2", "")]


@pytest.mark.parametrize(("delete_retention_ms", "is_lost"), [(900, False), (990, True), (inf, True)])
def test_a_tombstone_may_go_once_it_has_expired(delete_retention_ms, is_lost):
    written = [*RECORDS[:3], RECORDS[3]._replace(is_tombstone=True)]
    found = anomalies(log=(2,), acknowledged=written, is_compacted=True, delete_retention_ms=delete_retention_ms)
    assert found == [("lost_write", "3", "")] * is_lost


def test_an_operator_explains_only_the_offsets_that_it_passes_over():
    assert anomalies(group(0, 3, moved_by_operator=[range(1, 3)])) == []
    assert anomalies(group(0, 3, moved_by_operator=[range(1, 2)])) == [("missed_by_group", "2", "")]


def test_latest_explains_the_beginning_of_a_group_but_no_later_reset():
    assert anomalies(group(2, 3, begin=2, latest_resets=[2])) == []
    assert anomalies(group(0, 2, 3, latest_resets=[0, 2])) == [("missed_by_group", "1", "auto.offset.reset=latest")]


def test_a_group_has_missed_only_what_it_has_passed():
    assert anomalies(group(0, 1, committed=2)) == []
    assert anomalies(group(0, 1, committed=3)) == [("missed_by_group", "2", "")]
    assert anomalies(group(0, 1, 2, committed=2, has_reached_end=True)) == [("missed_by_group", "3", "")]


def test_a_consumer_without_a_group_has_passed_what_is_before_its_last_record():
    assert anomalies(Reader("consumer 201", is_group=False, deliveries=got(0, 2))) == [("passed_over", "1", "")]


def test_work_that_has_died_with_its_member_must_be_repeated():
    died = [*got(0, 1, 2), *got(3, processed_ms=inf)]
    assert anomalies(Reader("group g", deliveries=died, committed=4)) == [("commit_before_processing", "3", "")]
    assert anomalies(Reader("group g", deliveries=died + got(3), committed=4)) == []


def test_a_commit_may_reach_the_end_of_the_log_and_no_more():
    assert anomalies(group(0, 1, 2, 3, highest_commit=5)) == []
    assert anomalies(group(0, 1, 2, 3, highest_commit=6)) == [("commit_beyond_end", "6", "")]


def test_a_second_copy_counts_even_if_only_a_reader_has_seen_it():
    copy = RECORDS[3]._replace(offset=4)
    assert anomalies(log=(0, 1, 2, 3, copy)) == [("duplicate", "3", "")]
    reader = Reader("group g", deliveries=[*got(0, 1, 2, 3), Delivery("message 3", 4, 100, 100)])
    assert anomalies(reader, log=(), start=5, deletions=[(5, 500)]) == [("duplicate", "3", "")]


def test_each_input_of_processors_has_one_output():
    assert anomalies(group(0, 1, 2, 3, processes_once=True)) == []
    assert anomalies(group(0, 1, 1, 2, 3, processes_once=True)) == [("duplicate", "1", "")]
