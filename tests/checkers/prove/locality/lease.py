"""A server that lends a lease to clients, with actions that use what their node can't know."""

from logproof import NONE, Array, Bag, Bool, ElementOf, Id, Maybe, Node, Nodes, Record, Spec, action, add, bound, take

CLIENTS = bound("clients", 2, low=2, high=3, doc="clients that want the lease")
CLIENT = Id("client", CLIENTS)


class Client(Record):
    """What a client believes."""

    holds = Bool()


class Grant(Record):
    """A message."""

    client = CLIENT


class State(Record):
    """`holder` is the server's."""

    clients = Array(Client, CLIENT)
    holder = Maybe(CLIENT)
    grants = Bag(Grant, 1)
    has_held = Array(Bool(), CLIENT)


@action(client=CLIENT)
def grant(s: State, client: int) -> bool:
    if s.holder != NONE:
        return False
    s.holder = client
    add(s.grants).client = client
    return True


@action(client=CLIENT, message=ElementOf(State.grants))
def receive(s: State, client: int, message: int) -> bool:
    if message.client != client:
        return False
    take(s.grants, 0)
    s.clients[client].holds = True
    s.has_held[client] = True
    return True


@action(client=CLIENT)
def expire(s: State, client: int) -> bool:
    if not s.clients[client].holds:
        return False
    s.clients[client].holds = False
    s.holder = NONE
    return True


def one_holder(s: State) -> bool:
    return sum(client.holds for client in s.clients) <= 1


def spec_with(*client_actions, **declarations):
    nodes = (
        Node("client", (receive, *client_actions), state=("clients[self]",), messages=("grants",)),
        Node("server", (grant,), state=("holder",), messages=("grants",)),
    )
    return Spec(
        name="lease",
        doc="A lease.",
        state=State,
        initial=lambda _: None,
        actions=(grant, receive, expire, *client_actions),
        invariants=(one_holder,),
        nodes=Nodes(**{"nodes": nodes, "environment": (expire,), "history": ("has_held",), **declarations}),
    )


def is_free(s: State) -> bool:
    return not any(client.holds for client in s.clients)


@action(client=CLIENT)
def ask_the_others(s: State, client: int) -> bool:
    if not is_free(s):
        return False
    s.clients[client].holds = False
    return True


@action(client=CLIENT)
def copy_from_the_server(s: State, client: int) -> bool:
    s.clients[client].holds = s.holder == client
    return True


@action(client=CLIENT, other=CLIENT)
def revoke(s: State, client: int, other: int) -> bool:
    victim = s.clients[other]
    victim.holds = False
    return s.clients[client].holds or client == other


@action(client=CLIENT)
def revoke_all(s: State, client: int) -> bool:
    for other in range(CLIENTS):
        if other != client:
            s.clients[other].holds = False
    return True


@action(client=CLIENT)
def return_at_once(s: State, client: int) -> bool:
    s.clients[client].holds = False
    s.holder = NONE
    return True


@action(client=CLIENT)
def remember(s: State, client: int) -> bool:
    return s.has_held[client]


@action(client=CLIENT)
def note_in_history(s: State, client: int) -> bool:
    s.has_held[client] = s.has_held[client] or s.holder == client
    return True


SPEC = spec_with()
PEEKING = spec_with(ask_the_others)
