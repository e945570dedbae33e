"""Lamport's mutual exclusion, with processes declared as `Id`s: the lower one breaks ties, so they are not interchangeable."""

from logproof.specs.language import Array, Id, Int, Record, SetOf, Spec, action, bound, contains, count, insert, remove

N = bound("n", 3, low=2, high=4, doc="processes")
CLOCK = bound("clock", 6, low=2, high=9, doc="highest clock")
PROC = Id("proc", N)
ACK, REL = 10, 11  # 1 to 9: a request with this clock


class Channel(Record):
    length = Int(0, 3)
    items = Array(Int(0, 11), 3)


class Process(Record):
    clock = Int(1, CLOCK)
    req = Array(Int(0, CLOCK), PROC)
    ack = SetOf(PROC)
    to = Array(Channel, PROC)


class State(Record):
    procs = Array(Process, PROC)
    crit = SetOf(PROC)


def initial(s: State) -> None:
    for p in range(N):
        s.procs[p].clock = 1


def append(c: Channel, item: int) -> None:
    c.items[c.length] = item
    c.length += 1


def drop_head(c: Channel) -> None:
    for i in range(2):
        c.items[i] = c.items[i + 1]
    c.items[2] = 0
    c.length -= 1


def beats(s: State, p: int, q: int) -> bool:
    mine = s.procs[p].req[p]
    other = s.procs[p].req[q]
    return other == 0 or mine < other or (mine == other and p < q)


@action(p=PROC)
def request(s: State, p: int) -> bool:
    me = s.procs[p]
    if me.req[p] != 0:
        return False
    me.req[p] = me.clock
    for q in range(N):
        if q != p:
            append(me.to[q], me.clock)
    me.ack = insert(0, p)
    return True


@action(p=PROC, q=PROC)
def receive_request(s: State, p: int, q: int) -> bool:
    me = s.procs[p]
    c = s.procs[q].to[p].items[0]
    if p == q or not 1 <= c <= 9:
        return False
    clock = max(c, me.clock) + 1
    if clock > CLOCK:
        return False
    me.req[q] = c
    me.clock = clock
    drop_head(s.procs[q].to[p])
    append(me.to[q], ACK)
    return True


@action(p=PROC, q=PROC)
def receive_ack(s: State, p: int, q: int) -> bool:
    if p == q or s.procs[q].to[p].items[0] != ACK:
        return False
    s.procs[p].ack = insert(s.procs[p].ack, q)
    drop_head(s.procs[q].to[p])
    return True


@action(p=PROC)
def enter(s: State, p: int) -> bool:
    if count(s.procs[p].ack) != N or not all(beats(s, p, q) for q in range(N) if q != p):
        return False
    s.crit = insert(s.crit, p)
    return True


@action(p=PROC)
def leave(s: State, p: int) -> bool:
    if not contains(s.crit, p):
        return False
    s.crit = remove(s.crit, p)
    for q in range(N):
        if q != p:
            append(s.procs[p].to[q], REL)
    s.procs[p].req[p] = 0
    s.procs[p].ack = 0
    return True


@action(p=PROC, q=PROC)
def receive_release(s: State, p: int, q: int) -> bool:
    if p == q or s.procs[q].to[p].items[0] != REL:
        return False
    s.procs[p].req[q] = 0
    drop_head(s.procs[q].to[p])
    return True


def mutex(s: State) -> bool:
    return count(s.crit) <= 1


SPEC = Spec(
    name="lamport_mutex",
    doc="Lamport's mutex.",
    state=State,
    initial=initial,
    actions=(request, receive_request, receive_ack, enter, leave, receive_release),
    invariants=(mutex,),
)
