"""Two small specs, and some that include them."""

# ruff: noqa: D101

from dataclasses import replace

from logproof import (
    NONE,
    Bag,
    ElementOf,
    Eventually,
    Expect,
    Fairness,
    Id,
    Include,
    Int,
    Maybe,
    Nested,
    Record,
    Spec,
    Variant,
    ablation,
    action,
    bound,
    compose,
    discard,
    include,
    is_full,
    together,
)

CLIENTS = bound("clients", 2, low=1, high=4, doc="clients")
CLIENT = Id("client", CLIENTS)
STOLEN = ablation("stolen", "A client takes a lock that is held.", Expect("is_not_stolen", 2, {}))


class Lock(Record):
    holder = Maybe(CLIENT)


@action(client=CLIENT)
def acquire(s, client):
    if s.holder != NONE and not STOLEN:
        return False  # the lock is held
    s.holder = client
    return True


@action(client=CLIENT)
def release(s, client):
    if s.holder != client:
        return False
    s.holder = NONE
    return True


@action(client=CLIENT)
def keep(s, client):
    return s.holder == client


def is_not_stolen(before, after):
    return NONE in (before.holder, after.holder) or before.holder == after.holder


def is_free(s):
    return s.holder == NONE


LOCK_SPEC = Spec(
    name="lock",
    doc="A lock.",
    state=Lock,
    initial=lambda _: None,
    actions=(acquire, release),
    step_properties=(is_not_stolen,),
    liveness=(Eventually("is_released", is_free, (Fairness((release,)),)),),
    variants=(Variant("never_released", "A client keeps the lock.", replaces=((release, keep),)),),
)

WRITERS = bound("writers", 3, low=1, high=4, doc="writers")
WRITER = Id("writer", WRITERS)
SIZE = bound("size", 3, low=1, high=5, doc="messages")


class Message(Record):
    sender = WRITER


class Mailbox(Record):
    messages = Bag(Message, SIZE)
    room = Int(0, SIZE)


@action(room=Int(SIZE - 1, SIZE))
def open_mailbox(s, room):
    if room < SIZE:
        return False
    s.room = room
    return True


@action(client=WRITER)
def post(s, client):
    if is_full(s.messages) or Message(sender=client) in s.messages:
        return False
    include(s.messages, Message(sender=client))
    s.room -= 1
    return True


@action(message=ElementOf(Mailbox.messages))
def collect(s, message):
    discard(s.messages, message)
    s.room += 1
    return True


def room_is_counted(s):
    return s.room + len(s.messages) == SIZE


def room_is_within_size(s):
    return s.room <= SIZE


MAILBOX_SPEC = Spec(
    name="mailbox",
    doc="A mailbox.",
    state=Mailbox,
    initial=open_mailbox,
    actions=(post, collect),
    invariants=(room_is_within_size,),
    auxiliary_invariants=(room_is_counted,),
)

LOCK = Include(LOCK_SPEC, under="lock")
MAILBOX = Include(MAILBOX_SPEC, under="mailbox", ids={WRITER: CLIENT}, bounds={"size": CLIENTS + 1})


class State(Record):
    lock = Nested(LOCK.state)
    mailbox = Nested(MAILBOX.state)
    last_room = Int(0, CLIENTS + 1)


def note_room(before, s):
    s.last_room = before.mailbox.room


SPEC = compose(
    LOCK,
    MAILBOX,
    name="locked_mailbox",
    doc="A client posts a message as it releases the lock.",
    state=State,
    actions=(together(MAILBOX["post"], LOCK[release], note_room),),
)


class ClientMessage(Record):
    sender = CLIENT


class FlatState(Record):
    holder = Maybe(CLIENT)
    messages = Bag(ClientMessage, CLIENTS + 1)
    last_room = Int(0, CLIENTS + 1)


@action(client=CLIENT)
def post_and_release(s, client):
    if s.holder != client or ClientMessage(sender=client) in s.messages:
        return False
    s.last_room = CLIENTS + 1 - len(s.messages)
    include(s.messages, ClientMessage(sender=client))
    s.holder = NONE
    return True


@action(message=ElementOf(FlatState.messages))
def collect_flat(s, message):
    discard(s.messages, message)
    return True


BY_HAND = replace(
    LOCK_SPEC, state=FlatState, actions=(acquire, post_and_release, collect_flat), liveness=(), variants=()
)
"""The same system as `SPEC`, without composition."""

LEFT = Include(LOCK_SPEC, under="left", prefix="left_")
RIGHT = Include(LOCK_SPEC, under="right", prefix="right_", without=LOCK_SPEC.liveness)


class TwoLocks(Record):
    left = Nested(LEFT.state)
    right = Nested(RIGHT.state)


TWICE = compose(LEFT, RIGHT, name="two_locks", doc="Two locks.", state=TwoLocks)
