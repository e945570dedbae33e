"""The anomalies of messages and of order have one definition, whatever files the same operations are in."""

import json
from collections import Counter
from itertools import product

import numpy as np
import pytest

import logproof
from logproof.checkers.history.accounting.message_anomalies import MESSAGE_ANOMALIES
from logproof.checkers.history.accounting.ordering import ORDER_ANOMALIES
from tests.checkers.history.accounting.test_rules import ALL, SENT, assign, call, commit, poll, reader, send, subscribe
from tests.checkers.history.anomalies.plain_rules import PlainRules
from tests.checkers.history.anomalies.test_plain_rules import Chaos
from tests.checkers.history.histories import events
from tests.seed_blocks import deep_blocks

MESSAGE, STEP = ("key", "offset", "value", "count"), ("key", "values", "delta", "skipped")
UNRELATED = events(*send("z", key="other-0"), *reader(1, 0, key="other-0", values="z"))


def write(folder, *files):
    paths = [folder / f"{number}.jsonl" for number in range(len(files))]
    for path, lines in zip(paths, files, strict=True):
        path.write_text(
            "".join(json.dumps({n: it for n, it in line.items() if n != "invoked"}) + "\n" for line in lines)
        )
    return [path for path, lines in zip(paths, files, strict=True) if lines]


def summary(anomalies, history):
    """What the findings are about, without their places. The plain rules don't know what a subscription explains."""
    unknown = {"poll_skip", "nonmonotonic_poll"} if any(each["f"] == "subscribe" for each in history) else set()
    # Whether an operation without an outcome has consumed its inputs can depend on the order of two files.
    polls = (
        part for each in history if each["type"] == "info" and each["f"] in ("txn", "poll") for part in each["value"]
    )
    uncertain = {key for part in polls if part[0] == "poll" and len(part) > 1 for key in part[1]}
    anomalies = {
        name: [each for each in found if name not in ("lost_write", "unseen") or each["key"] not in uncertain]
        for name, found in anomalies.items()
    }
    return {
        name: Counter(
            json.dumps([each.get(part) for part in (STEP if name in ORDER_ANOMALIES else MESSAGE)]) for each in found
        )
        for name, found in anomalies.items()
        if name in {*MESSAGE_ANOMALIES, *ORDER_ANOMALIES} - unknown and name != "lost_write" and found
    } | {"lost_write": Counter((each["key"], each["value"]) for each in anomalies.get("lost_write", ()))}


@pytest.mark.parametrize("seeds", [(31, 32, 33, 341), *deep_blocks(range(400), 100)], ids=str)
def test_a_history_that_is_split_by_process_keeps_jepsens_results(tmp_path, seeds):
    seen = set()
    for seed in seeds:
        text = json.dumps(Chaos(seed).history(12 + seed % 40))
        history = json.loads(text.replace('"x"', '"t-0"').replace('"y"', '"t-1"').replace('"z"', '"t-2"'))
        parts = [[e for e in history if e["process"] == p] for p in (0, 1, 2, "another")]
        files, expected = write(tmp_path, *parts, UNRELATED), summary(PlainRules(history).found(), history)
        if "inconsistent_offsets" in expected:  # of two payloads at an offset, that of the later file counts
            expected = summary(PlainRules([event for part in parts for event in part]).found(), history)
        found = logproof.check_history(files)
        assert summary(found.anomalies, history) == expected, seed
        other = logproof.check_history(files[-2::-1])
        assert (summary(other.anomalies, history), other.account.gone) == (expected, found.account.gone), seed
        seen |= {name for name, counts in expected.items() if counts}
    assert seen >= {*MESSAGE_ANOMALIES, "int_poll_skip", "int_send_skip"} - {"phantom_read"}


class Small:
    """Sends to one log, whose payloads repeat or are null, and two readers. All may be wrong."""

    def __init__(self, seed):
        chance, log, self.sends = np.random.default_rng(seed), {}, []
        pool = ["a", "b", None, "c", "d", "e", "f", "g", "h", "i", "j", "k"][: chance.integers(2, 13)]
        for offset in range(chance.integers(2, 8)):
            value, outcome = pool[chance.integers(len(pool))], str(chance.choice(["ok"] * 4 + ["info", "fail"]))
            at = int(chance.integers(offset + 1)) if chance.random() < 0.08 else offset
            if offset == 0 or chance.random() > 0.08:
                self.sends.append((outcome, at if outcome == "ok" else None, value))
            if chance.random() < {"ok": 0.9, "info": 0.5, "fail": 0.2}[outcome]:
                log[offset] = value
        self.readers = [
            [each for each in log.items() if low <= each[0] < low + 6] for low in chance.integers(3, size=2)
        ]
        self.acks = [(offset, value) for outcome, offset, value in self.sends if outcome == "ok"]
        self.read = {each for records in self.readers for each in records}

    def histories(self):
        sent = [
            e for n, (how, at, value) in enumerate(self.sends) for e in send(value, first=at, process=n, outcome=how)
        ]
        polls = (
            assign(n) + call(n, "poll", [["poll"]], [["poll", {"t-0": it}]]) for n, it in enumerate(self.readers, 20)
        )
        return json.loads(json.dumps([events(*sent), *(events(*each) for each in polls)]))

    def tools(self):
        where = {"topic": "t", "partition": 0, "key": None}
        sent = [
            {"name": "producer_send_error", "topic": "t", "key": None, "value": value}
            if offset is None
            else {"name": "producer_send_success", **where, "offset": offset, "value": value}
            for _, offset, value in self.sends
        ]
        return [sent, *([{**where, "broker": 0, "offset": at, "payload": v} for at, v in it] for it in self.readers)]

    def expected(self, *, partial):
        """The number of findings of each name, by the definitions in docs/reference/anomalies.md."""
        times = Counter(value for _, _, value in self.sends)
        failed = Counter(value for outcome, _, value in self.sends if outcome == "fail")
        messages = [*self.acks, *(self.read - {*self.acks})]
        copies, found = Counter(value for _, value in messages), Counter()
        found["inconsistent_offsets"] = sum(count > 1 for count in Counter(at for at, _ in messages).values())
        room = times - failed if partial else times
        strays = {value for _, value in self.read - {*self.acks}}
        found["duplicate"] = sum(copies[it] > max(room[it], 1) and bool(room[it] or not partial) for it in strays)
        for value in () if partial else strays:
            found["phantom_read"] += not times[value]
            unknown = sum(each[::2] == ("info", value) for each in self.sends)
            surplus = sorted(each for each in self.read - {*self.acks} if each[1] == value)[unknown:]
            found["aborted_read"] += sum(each in it for each in surplus for it in self.readers) * bool(failed[value])
        is_one = {value: times[value] <= 1 and not partial for value in copies}
        first = [min(at for at, it in messages if it == value) if is_one[value] else own for own, value in self.read]
        unread = Counter(self.acks) - Counter(self.read)
        for offset, value in unread.elements():
            if not (is_one[value] and value in {it for _, it in self.read}):
                is_passed = any(records[0][0] <= offset <= records[-1][0] for records in self.readers if records)
                found["lost_write"] += is_passed if partial else offset <= max(first, default=-1)
                found["unseen"] = 1
        return {name: count for name, count in found.items() if count and not (partial and name == "unseen")}


@pytest.mark.parametrize("seeds", [range(28, 48), *deep_blocks(range(600), 100)], ids=str)
def test_repeated_payloads_get_the_same_findings_in_every_form(tmp_path, seeds):
    seen = set()
    for seed in seeds:
        small, partial = Small(seed), seed % 3 == 0
        forms = [[[event for each in small.histories() for event in each]], small.histories()]
        if small.read and all(outcome != "fail" for outcome, _, _ in small.sends):  # the tools don't tell a failure
            forms.append(small.tools())
        for form in forms:
            found = logproof.check_history(write(tmp_path, *form), partial=partial).anomalies
            counts = {
                n: len(it) for n, it in found.items() if n in MESSAGE_ANOMALIES and not (partial and n == "unseen")
            }
            assert counts == small.expected(partial=partial), (seed, len(form))
            seen |= set(counts)
    assert seen == set(MESSAGE_ANOMALIES)


def forbidden(folder, *files, **options):
    found = logproof.check_history(write(folder, *(events(*each) for each in files)), **options)
    return sorted(found.forbidden) or [found.verdict]


def test_records_without_offsets_hide_nothing_that_the_others_show(tmp_path):
    given = call(1, "poll", [["poll"]], [["poll", {"t-0": [[None, "a"], [2, "c"], [3, "x"]]}]])
    for files in ([[*SENT, *given]], [SENT, given]):
        assert {"inconsistent_offsets", "lost_write", "phantom_read"} <= set(forbidden(tmp_path, *files))


def test_an_acknowledgement_without_an_offset_may_be_compacted_away(tmp_path):
    parts = [*send("a", "b", first=None), *reader(1, 1)]
    assert (forbidden(tmp_path, parts), forbidden(tmp_path, parts, compacted="t")) == (["unseen"], ["holds"])


OTHER_WRITER = [*send("z", key="t-1", process=7), *reader(7, 0, key="t-1", values="z")]


@pytest.mark.parametrize(
    ("parts", "found"),
    [
        ([*SENT, *reader(1, 0, 1, 2, 3, 4), *assign(1), *poll(1, 3)], ["nonmonotonic_poll"]),
        ([*SENT, *ALL, *poll(1, 0), *poll(1, 2)], ["passed_over", "poll_skip"]),
    ],
    ids=["goes back", "skips"],
)
def test_a_history_beside_another_that_writes_is_not_partial(tmp_path, parts, found):
    assert forbidden(tmp_path, parts) == forbidden(tmp_path, parts, OTHER_WRITER) == found
    assert forbidden(tmp_path, parts, OTHER_WRITER, partial=True) == ["holds"]


def test_a_history_may_read_and_fetch_what_another_has_written(tmp_path):
    first = [*send(*"ab"), *reader(1, 0, 1, 2, 3), *commit(1, 2), *call(1, "fetch", ["t-0"], {"t-0": 4}, group="g")]
    assert forbidden(tmp_path, first, [*send(*"cd", first=2), *commit(2, 4)]) == ["holds"]


def test_records_that_another_file_deletes_are_not_skipped(tmp_path):
    parts, deletion = [*SENT, *reader(1, 0), *poll(1, 3, 4)], call(8, "delete_records", {"t-0": 3})
    assert forbidden(tmp_path, parts, deletion) == ["holds"]


@pytest.mark.parametrize("start", [[], assign(1), subscribe(1), subscribe(1, group="g")], ids=range(4))
@pytest.mark.parametrize(("read", "found"), [(4, ["holds"]), (2, ["missed_by_group"])])
def test_the_commits_of_a_process_may_be_in_another_file_than_its_polls(tmp_path, start, read, found):
    files = (SENT, [*start, *commit(1, 1), *commit(1, 4)], poll(1, *range(read)))
    assert forbidden(tmp_path, *files, ends_early=True) == found


def test_a_reader_in_another_file_is_no_member_of_a_group_that_names_its_polls(tmp_path):
    member = [*subscribe(9, group="g"), *poll(9, 0, group="g"), *commit(9, 4)]
    assert forbidden(tmp_path, commit(5, 1), member, [*SENT, *ALL]) == ["missed_by_group"]


def test_the_polls_of_another_file_show_that_sends_without_offsets_were_reordered(tmp_path):
    sent, read = [*send("b", first=None), *send("a", first=None)], reader(1, 0, 1)
    assert forbidden(tmp_path, [*sent, *read]) == forbidden(tmp_path, sent, read) == ["nonmonotonic_send"]
    assert forbidden(tmp_path, sent, read, partial=True) == ["holds"]  # another producer may have sent them


def test_a_null_is_in_the_order_like_any_payload(tmp_path):
    assert forbidden(tmp_path, [*send(None), *reader(1, 0, 0, values=[None])]) == ["int_nonmonotonic_poll"]


@pytest.mark.parametrize("start", [[], assign(1), subscribe(1), subscribe(1, group="g")], ids=range(4))
def test_a_process_whose_polls_are_in_two_files_is_not_accused(tmp_path, start):
    for named, is_first in product(({}, {"group": "g"}), (True, False)):
        commits = [*commit(1, 1), *commit(1, 5)]
        files = [*start, *poll(1, 0, **named), *commits * is_first], [*poll(1, 1, 2, 3, 4), *commits * (not is_first)]
        assert forbidden(tmp_path, SENT, *files) in (["holds"], ["unknown"]), (named, is_first)
    assert forbidden(tmp_path, SENT, [*start, *poll(1, 0), *commit(1, 5)], poll(1, 1, 2, 3, 4, group="g")) == ["holds"]


@pytest.mark.parametrize(
    ("other", "found"), [(poll(1, 1, 2, 3, 4), "unknown"), (reader(1, 1, 2, 3, 4), "missed_by_group")]
)
def test_a_reader_with_the_name_of_a_member_does_not_make_a_miss_hold(tmp_path, other, found):
    assert forbidden(tmp_path, SENT, [*reader(1, 0), *commit(1, 5)], other) == [found]
