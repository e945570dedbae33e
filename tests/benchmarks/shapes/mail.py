"""A bag of messages: nodes send numbered letters to each other, which arrive in any order, or are lost."""

from logproof.specs.language import Array, Bag, Int, Record, Spec, action, add, is_full, take

NODES, LETTERS, ROOM = 4, 2, 4
NODE = Int(0, NODES - 1)


class Letter(Record):
    """The sender counts its letters."""

    sender = NODE
    receiver = NODE
    number = Int(1, LETTERS)


class State(Record):
    """How many letters each node has sent, the highest number that it has received, and the letters under way."""

    sent = Array(Int(0, LETTERS), NODES)
    highest = Array(Int(0, LETTERS), NODES)
    net = Bag(Letter, ROOM)


@action(sender=NODE, receiver=NODE)
def send(s, sender, receiver):
    if s.sent[sender] == LETTERS or is_full(s.net):
        return False
    s.sent[sender] += 1
    letter = add(s.net)
    letter.sender = sender
    letter.receiver = receiver
    letter.number = s.sent[sender]
    return True


@action(i=Int(0, ROOM - 1))
def deliver(s, i):
    if i >= len(s.net):
        return False
    letter = take(s.net, i)
    s.highest[letter.receiver] = max(s.highest[letter.receiver], letter.number)
    return True


@action(i=Int(0, ROOM - 1))
def lose(s, i):
    if i >= len(s.net):
        return False
    take(s.net, i)
    return True


def was_sent(s):
    return all(s.net[i].number <= s.sent[s.net[i].sender] for i in range(len(s.net)))


SPEC = Spec("mail", "Letters.", State, lambda _: None, (send, deliver, lose), invariants=(was_sent,))
