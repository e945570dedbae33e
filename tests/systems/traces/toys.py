"""Small specs with the features of the language that matter to traces."""

from enum import IntEnum

from logproof.specs.language import (
    NONE,
    Array,
    Bag,
    Bool,
    ElementOf,
    Id,
    Int,
    Maybe,
    OneOf,
    Record,
    Seq,
    SetOf,
    Spec,
    ablation,
    action,
    append,
    bound,
    copy_of,
    discard,
    enabled,
    for_each,
    include,
    is_full,
    take,
    truncate,
)

# ------------------------------------------------------------------------------------------- the lease of the manual

CLIENTS = bound("clients", 3, low=2, high=6, doc="clients that want the lease")
TOKENS = bound("tokens", 4, low=1, high=9, doc="leases ever granted")
UNFENCED = ablation("unfenced", "the store takes any write, whatever its token")
CLIENT = Id("client", CLIENTS)
TOKEN = Int(0, TOKENS)


class Lease(Record):
    """A lease service and a store."""

    holder = Maybe(CLIENT)
    granted = TOKEN
    held = Array(TOKEN, CLIENT)
    written = TOKEN


@action(client=CLIENT)
def acquire(s, client):
    if s.holder != NONE or s.granted == TOKENS:
        return False
    s.granted += 1
    s.holder = client
    s.held[client] = s.granted
    return True


@action()
def expire(s):
    if s.holder == NONE:
        return False
    s.holder = NONE
    return True


@action(client=CLIENT)
def write(s, client):
    if s.held[client] == 0 or (s.held[client] < s.written and not UNFENCED):
        return False
    s.written = s.held[client]
    return True


def newest_write_wins(before, after):
    """No write replaces one with a newer token."""
    return after.written >= before.written


LEASE = Spec("lease", "A lease.", Lease, lambda _: None, (acquire, expire, write), step_properties=(newest_write_wins,))

# ------------------------------------------------------------------------------------------------------- containers

NODES = bound("nodes", 2, low=1, high=3, doc="nodes")
SIZE = bound("size", 3, low=1, high=4, doc="messages and entries")
NODE = Id("node", NODES)
ANY_ORDER = ablation("any_order", "entries are appended in any order")


class Kind(IntEnum):
    """Its values have a gap."""

    DATA = 1
    PING = 3


class Message(Record):
    """A message."""

    kind = OneOf(Kind)
    to = NODE
    value = Int(0, 2)


class Server(Record):
    """A log, and the last message."""

    log = Seq(Int(0, 2), SIZE)
    last = Maybe(Message)


class Mail(Record):
    """Every kind of container."""

    network = Bag(Message, SIZE)
    seen = SetOf(Message, SIZE + 1)
    servers = Array(Server, NODE)
    is_eager = Bool()


@action(is_eager=Bool())
def start(s, is_eager):
    s.is_eager = is_eager


@action(kind=OneOf(Kind), to=NODE, value=Int(0, 2))
def send(s, kind, to, value):
    if is_full(s.network):
        return False
    append(s.network, Message(kind=kind, to=to, value=value))
    return True


@action(message=ElementOf(Mail.network))
def receive(s, message):
    server = s.servers[message.to]
    if is_full(server.log) or len(s.seen) >= SIZE:
        return False
    if len(server.log) > 0 and server.log[-1] > message.value and not ANY_ORDER:
        return False
    discard(s.network, message)
    include(s.seen, copy_of(message, value=0))
    append(server.log, message.value)
    server.last = message
    return True


@action(message=ElementOf(Mail.network))
def lose(s, message):
    discard(s.network, message)
    return not s.is_eager


@action(node=NODE, length=Int(0, SIZE))
def cut(s, node, length):
    truncate(s.servers[node].log, length)
    s.servers[node].last = NONE
    return True


@action(node=NODE)
def consume(s, node):
    if not s.servers[node].log:
        return False
    take(s.servers[node].log, 0)
    return True


@for_each(node=NODE)
def log_is_sorted(s, node):
    return all(s.servers[node].log[i - 1] <= s.servers[node].log[i] for i in range(1, len(s.servers[node].log)))


def last_is_for_the_server(s):
    return all(s.servers[node].last == NONE or s.servers[node].last.to == node for node in range(NODES))


def messages_can_be_lost(s):
    return s.is_eager or len(s.network) == 0 or enabled(lose, s)


MAIL = Spec(
    "mail",
    "Messages, logs and an optional record.",
    Mail,
    start,
    (send, receive, lose, cut, consume),
    invariants=(log_is_sorted, last_is_for_the_server, messages_can_be_lost),
)

# ---------------------------------------------------------------------------------------------- bounds that are rules

DURATION = bound("duration", 2, low=1, high=5, doc="ticks after which a timer rings")
RINGS = bound("rings", 2, low=1, high=5, doc="times that it rings")
RETRIES = bound("retries", 1, low=0, high=3, doc="retries that are allowed")


class Timer(Record):
    """Counters whose limits are rules."""

    waited = Int(0, DURATION)
    rung = Int(0, RINGS)
    retried = Int(0, 5)
    slots = Seq(Bool(), 1)


@action()
def tick(s):
    if s.waited >= DURATION:
        return False
    s.waited += 1
    return True


@action()
def ring(s):
    if s.waited < DURATION or s.rung >= RINGS:
        return False
    s.waited = 0
    s.rung += 1
    return True


@action()
def retry(s):
    if s.retried >= RETRIES:
        return False
    s.retried += 1
    return True


@action()
def fill(s):
    append(s.slots, 1)
    return True


TIMER = Spec("timer", "A timer.", Timer, lambda _: None, (tick, ring, retry, fill))
