"""A class in step with a spec that says how it refuses a step, or takes steps by itself."""

import re
from contextlib import nullcontext
from dataclasses import replace

import pytest
from hypothesis import Phase, settings

import logproof
from tests.systems.traces.toys import LEASE, MAIL


class Refused(Exception):
    """How the store refuses."""


class Store:
    """A lease service and a store, with more tokens than the spec."""

    refuses_with = Refused
    is_fenced = True

    def __init__(self):
        self.holder = None
        self.held = [0, 0]
        self.written = 0

    def require(self, condition):
        if not condition:
            raise Refused

    def acquire(self, client):
        self.require(self.holder is None)
        self.holder = client
        self.held[client] = max(self.held) + 1

    def expire(self):
        self.require(self.holder is not None)
        self.holder = None

    def write(self, client):
        self.require(self.held[client] >= max(self.written if self.is_fenced else 0, 1))
        self.written = self.held[client]

    def state(self):
        return {"held": self.held, "written": self.written}


class Stealing(Store):
    """`acquire` first lets the lease expire, so one call is two actions."""

    hidden_actions = ("expire",)

    def acquire(self, client):
        self.holder = None
        super().acquire(client)


class Unfenced(Stealing):
    """The bug of the manual."""

    is_fenced = False


def test_a_missing_guard_is_found_with_a_program_that_fails():
    with pytest.raises(AssertionError, match=r"takes write\(client=0\), which the spec refuses by s.held") as caught:
        logproof.assert_in_step(LEASE, Unfenced, length=4, clients=2)
    assert str(caught.value).endswith("    with pytest.raises(system.refuses_with):\n        system.write(client=0)\n")


def test_a_step_that_only_a_bound_prevents_is_not_offered():
    result = logproof.assert_in_step(LEASE, Store, length=3, clients=2, tokens=1)
    assert (result.note, sorted(result.refused)) == ("", ["acquire", "expire", "write"])


def test_one_call_may_be_several_actions():
    assert sorted(logproof.assert_in_step(LEASE, Stealing, length=3, clients=2).steps) == ["acquire", "write"]


def test_a_refusal_of_an_allowed_step_is_found():
    class Lazy(Store):
        refuses_with = False

        def acquire(self, **_parameters):
            return False

    with pytest.raises(AssertionError, match=r"it refuses acquire\(client=0\), which the spec allows"):
        logproof.assert_in_step(LEASE, Lazy, length=1, clients=2)


def test_a_refused_step_must_change_nothing():
    class Sloppy(Store):
        def write(self, **_parameters):
            self.held[1] = 3
            raise Refused

    with pytest.raises(AssertionError, match=r"after refusing write\(client=0\), held\[1\] is 3, not 0"):
        logproof.assert_in_step(LEASE, Sloppy, length=1, clients=2)


def test_without_a_way_to_refuse_there_is_no_verdict():
    class Silent:
        def __init__(self):
            store = Store()
            self.acquire, self.expire, self.write, self.state = store.acquire, store.expire, store.write, store.state

    reason = r"no verdict: the guards of lease were not examined: it refuses steps such as .*check_guards=False"
    with pytest.raises(AssertionError, match=reason):
        logproof.assert_in_step(LEASE, Silent, length=2, clients=2)
    assert re.match(reason, logproof.assert_in_step(LEASE, Silent, length=2, check_guards=False, clients=2).note)
    for check_guards in (True, False):
        case = logproof.state_machine(LEASE, Silent, check_guards=check_guards, clients=2).TestCase
        case.settings = settings(case.settings, max_examples=10, derandomize=True, deadline=None)
        with pytest.raises(AssertionError, match=reason) if check_guards else nullcontext():
            case().runTest()


def test_a_full_container_is_a_bound_and_no_guard():
    class Sender:
        refuses_with = False

        def send(self, **_message):
            return True

        def state(self):
            return {"is_eager": False}

    assert logproof.assert_in_step(MAIL, Sender, length=2, actions=["send"], size=1, nodes=1).refused == {}


class Items(logproof.Record):
    """A queue whose size is a bound."""

    items = logproof.Seq(logproof.Int(0, 1), logproof.bound("size", 2, low=1, high=3, doc="elements"))


class TwoItems(logproof.Record):
    """A queue whose size is a rule."""

    items = logproof.Seq(logproof.Int(0, 1), 2)


@logproof.action(value=logproof.Int(0, 1))
def push(s, value):
    if logproof.is_full(s.items):
        return False
    logproof.append(s.items, value)
    return True


QUEUE = logproof.Spec("queue", "A queue with room for two.", Items, lambda _: None, (push,))


def queue_that(when_full):
    class Queue:
        refuses_with = False

        def __init__(self):
            self.items = []

        def push(self, value):
            return when_full(self.items, value) if len(self.items) == 2 else self.items.append(value)

        def state(self):
            return {"items": self.items}

    return Queue


@pytest.mark.parametrize("when_full", [list.append, lambda *_: False, lambda items, _: items[2]])
def test_at_a_full_container_a_class_may_grow_or_refuse_or_run_out_of_room(when_full):
    assert logproof.assert_in_step(QUEUE, queue_that(when_full), length=4).programs >= 8


@pytest.mark.parametrize("when_full", [lambda *_: None, lambda items, value: items.__setitem__(0, value)])
def test_but_it_must_not_drop_an_element(when_full):
    with pytest.raises(AssertionError, match=r"after push\(value=0\), items is \[0, 0\], not \[0, 0, 0\]"):
        logproof.assert_in_step(QUEUE, queue_that(when_full), length=3)


def test_nor_may_it_crash_or_decide_by_what_the_spec_does_not_have():
    with pytest.raises(TypeError, match="can only concatenate"):
        logproof.assert_in_step(QUEUE, queue_that(lambda items, value: items + value), length=3)

    class Moody(queue_that(list.append)):
        has_refused = False

        def push(self, value):
            if len(self.items) == 2 and not self.has_refused:
                self.has_refused = True
                return False
            return super().push(value)

    with pytest.raises(AssertionError, match=r"it refuses push\(value=0\) in one program and takes it in another"):
        logproof.assert_in_step(QUEUE, Moody, length=4)


def test_nor_may_it_grow_beyond_a_constant_size():
    pair = replace(QUEUE, state=TwoItems)
    assert logproof.assert_in_step(pair, queue_that(lambda *_: False), length=3).refused == {"push": 8}
    with pytest.raises(AssertionError, match=r"it takes push\(value=0\), which the spec refuses"):
        logproof.assert_in_step(pair, queue_that(list.append), length=3)


def test_long_programs_also_examine_guards():
    def run(adapter):
        case = logproof.state_machine(LEASE, adapter, clients=2).TestCase
        case.settings = settings(
            case.settings, derandomize=True, database=None, max_examples=15, phases=[Phase.generate]
        )
        case().runTest()

    run(Stealing)
    with pytest.raises(AssertionError, match="which the spec refuses"):
        run(Unfenced)


def test_a_class_whose_actions_are_all_hidden_is_refused():
    with pytest.raises(logproof.UserError, match="hidden_actions has every action"):
        logproof.assert_in_step(LEASE, Stealing, length=3, clients=2, actions=("expire",))
