"""The oracle skips a property only where plain Python, which evaluates it after every step, finds it true."""

import pytest

from logproof.checkers.environment.choices import choices_from_seed
from logproof.checkers.oracle.fields_read import bit_of
from logproof.checkers.oracle.oracle import Oracle, TraceCheck
from logproof.checkers.reference.replication.mapping.partition_spec import oracle_for
from logproof.model.cluster.settings import Settings
from logproof.specs.language import (
    Array,
    Int,
    Nested,
    Record,
    Seq,
    Spec,
    SpecError,
    action,
    append,
    bound,
    copy_of,
    enabled,
)

LIMIT = bound("limit", 3, low=1, high=3, doc="the highest end")
BELOW_LIMIT = LIMIT - 1
VALUE = Int(0, 3)


class Log(Record):
    """Two numbers, which change in different steps."""

    start = VALUE
    end = VALUE


class State(Record):
    """The fields lie in several blocks of columns."""

    logs = Array(Log, 2)
    unused = Array(VALUE, 300)
    saved = Nested(Log)
    sent = Seq(VALUE, 4)


def initial(s):
    s.logs[1].end = 1
    s.saved.start = 3


@action(log=Int(0, 1), value=VALUE)
def move_start(s, log, value):
    s.logs[log].start = value
    return True


@action(log=Int(0, 1), value=VALUE)
def move_end(s, log, value):
    s.logs[log].end = min(value, LIMIT)
    return True


@action(value=VALUE)
def send(s, value):
    if len(s.sent) == 4:
        return False
    append(s.sent, value)
    return True


def length_of(log):
    return log.end - log.start


def are_equal(one, other):
    return one == other


def through_a_function(s):
    return all(length_of(log) < 3 for log in s.logs)


def by_whole_records(s):
    return s.logs[0] != s.logs[1]


def by_records_in_a_function(s):
    return not are_equal(s.saved, s.logs[0])


def among_records(s):
    return s.saved not in s.logs


def among_a_tuple(s):
    return s.saved not in (s.logs[0], s.logs[1])


def through_a_copy(s):
    return copy_of(s.logs[0], start=0).end < 3


def by_a_length(s):
    return len(s.sent) != 2


def by_elements(s):
    return sum(s.sent) != 3


def through_an_action(s):
    return enabled(send, s)


def false_without_a_change(before, after):
    return before.logs[0].end != 2 or after.logs[0].end != 2


def of_a_change(before, after):
    return after.logs[1].start >= before.logs[1].start - 1


INVARIANTS = (
    through_a_function, by_whole_records, by_records_in_a_function, among_records, among_a_tuple, through_a_copy,
    by_a_length, by_elements, through_an_action,
)  # fmt: skip
OF_STEPS = false_without_a_change, of_a_change
SPEC = Spec("reads", "Reads.", State, initial, (move_start, move_end, send), INVARIANTS, OF_STEPS)


def oracle_with(limit, spec=SPEC):
    history = "logs", "unused", "saved", "sent"
    return Oracle(spec, {"limit": limit}, history, checks_properties=True, run_time_bounds=("limit",))


def walk(oracle, predicate, seed):
    """A random journal, and where its first step begins after which plain Python finds a predicate false."""
    instance, choices = oracle.instance, choices_from_seed(seed)
    holds = instance.predicate(predicate)
    state = next(instance.initial_states())
    journal, positions = [], []
    for _ in range(20):
        taken = choices.pick(instance.actions, "action")
        binding = choices.pick(list(taken.bindings()), "arguments")
        if (after := instance.fire(state, taken, binding)) is not None:
            if not (holds(state, after) if predicate in OF_STEPS else holds(after)):
                positions.append(len(journal))
            journal += oracle.numbers[taken.name], *binding, 0
            state = after
    return journal, min(positions, default=None)


@pytest.mark.parametrize("predicate", [*INVARIANTS, *OF_STEPS], ids=lambda predicate: predicate.__name__)
def test_a_property_is_false_at_the_same_step_as_in_plain_python(predicate):
    oracles = oracle_with(2), oracle_with(3)
    others = {promise.name for promise in oracles[0].properties} - {predicate.__name__}
    positions = set()
    for seed in range(24):
        oracle = oracles[seed % 2]
        journal, position = walk(oracle, predicate, seed)
        wrong_step = TraceCheck(oracle).check(journal, 0, others)
        assert (wrong_step and wrong_step.position) == position, seed
        positions.add(position)
    assert len(positions) > 2


def test_a_fetch_does_not_make_the_properties_of_logs_due():
    oracle = oracle_for(Settings(), replicas=3, min_insync_replicas=2)
    bit = bit_of([promise.name for promise in oracle.properties].index("log_matching"))
    assert oracle.readers[oracle.column_of["replicas", 1, "entries", 7, "epoch"]] & bit
    assert not oracle.readers[oracle.column_of["replicas", 1, "followers", 0, "log_end_offset"]] & bit
    assert not oracle.readers[oracle.column_of["fetches", 1, "entries", 0, "epoch"]] & bit


def test_oracles_share_their_code_if_only_a_setting_differs():
    assert oracle_with(2).module is oracle_with(3).module


def stays_below_the_limit(s):
    return s.logs[0].end <= BELOW_LIMIT


def test_a_setting_is_never_compiled_in_as_part_of_a_constant():
    spec = Spec("computed", "Computed.", State, initial, (move_end,), (stays_below_the_limit,))
    with pytest.raises(SpecError, match="bound limit has no value here"):
        oracle_with(2, spec)
