"""Letters in a bag, with every form that only this release had: `Fair`, `bag=`, `needs`, and arguments by position."""

from dataclasses import replace

from specs.language import *

PEOPLE = bound("people", 3, low=2, high=4, doc="who write letters")
SIZE = bound("size", 3, low=2, high=4, doc="letters that fit the bag")
LOSSES = bound("losses", 1, low=0, high=1, doc="whether letters get lost")
UNREAD = bound("unread", 1, low=0, high=1, doc="no code reads this")
UNUSED = ablation("unused", "no code reads this")
PERSON = Id("person", PEOPLE)


class Letter(Record):
    sender = PERSON
    weight = Int(0, 2)


class State(Record):
    mail = Bag(Letter, SIZE)


@action(sender=PERSON, weight=Int(0, 2))
def post(s, sender, weight):
    if is_full(bag=s.mail):
        return False
    letter = add(bag=s.mail)
    letter.sender = sender
    letter.weight = weight
    return True


@action(index=Int(0, SIZE - 1))
def deliver(s, index):
    if index >= s.mail.count:
        return False
    take(index=index, bag=s.mail)
    return True


@action(index=Int(0, SIZE - 1))
def lose(s, index):
    if LOSSES == 0 or index >= s.mail.count:
        return False
    take(s.mail, index)
    return True


@action()
def deliver_first(s):
    if s.mail.count < 3:
        return False
    last = s.mail.items[s.mail.count - 1].weight
    take(s.mail, 0)
    assert s.mail.items[0].weight == last
    return True


def fits(s):
    return s.mail.count <= SIZE


def one_at_a_time(before, after):
    return after.mail.count <= before.mail.count + 1


def has_room(s):
    return not is_full(s.mail)


def is_empty(s):
    return s.mail.count == 0


ROOM = Eventually("room", has_room, (Fair((deliver,)),))
EMPTY = Eventually("empty", is_empty, (Fair((deliver,), strong=True),))
SPEC = Spec(
    "mail", "Letters in a bag.", State, lambda s: None, (post, deliver, lose), (PEOPLE, SIZE, LOSSES, UNREAD), (fits,),
    (one_at_a_time,), (is_empty,), (ROOM, EMPTY), (), (UNUSED,), (), ((lose, LOSSES),),
)
LAST_MOVES_UP = replace(SPEC, actions=(post, deliver_first), liveness=(), needs=(), ablations=())
SMALL = replace(SPEC, bounds=(bound("people", 2, low=2, high=2, doc="two who write letters"), SIZE, LOSSES))
