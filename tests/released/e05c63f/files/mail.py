"""The spec of `lasso.json`: letters in a bag."""

from logproof import *

PEOPLE = bound("people", 3, low=2, high=4, doc="who write letters")
SIZE = bound("size", 3, low=2, high=4, doc="letters that fit the bag")
LOSSES = bound("losses", 1, low=0, high=1, doc="whether letters get lost")
UNREAD = bound("unread", 1, low=0, high=1, doc="no code reads this")
PERSON = Id("person", PEOPLE)


class Letter(Record):
    sender = PERSON
    weight = Int(0, 2)


class State(Record):
    mail = Bag(Letter, SIZE)


@action(sender=PERSON, weight=Int(0, 2))
def post(s, sender, weight):
    if is_full(s.mail):
        return False
    letter = add(s.mail)
    letter.sender = sender
    letter.weight = weight
    return True


@action(index=Int(0, SIZE - 1))
def deliver(s, index):
    if index >= s.mail.count:
        return False
    take(s.mail, index)
    return True


@action(index=Int(0, SIZE - 1))
def lose(s, index):
    if LOSSES == 0 or index >= s.mail.count:
        return False
    take(s.mail, index)
    return True


def is_empty(s):
    return s.mail.count == 0


EMPTY = Eventually("empty", is_empty, (Fairness((deliver,), strong=True),))
SPEC = Spec("mail", "Letters in a bag.", State, lambda s: None, (post, deliver, lose), liveness=(EMPTY,), declared=(UNREAD,))
