"""Actions and fields declare their bounds, roles and nodes, and each spec that has them gets these declarations."""

from dataclasses import replace

import pytest

from logproof import NONE, Array, Bool, Id, Include, Int, Maybe, Nested, Node, Nodes, Record, Spec, action, bound
from logproof.checkers.prove.locality.check import find_problems
from logproof.specs.language import Role, SpecError, compose, needs, not_local, step_of, together
from logproof.specs.language.instance import at
from logproof.specs.language.placement import spec_only_fields

CRASHES = bound("crashes", 1, low=0, high=2, doc="crashes")
FAULTS = bound("faults", 1, low=0, high=2, doc="faults of any kind", in_runs=1000)
CLIENT = Id("client", 2)
FAULT = Role("It is a fault.")


class Client(Record):
    """A client, and what the server has granted it."""

    is_inside = Bool()
    is_granted = Bool().state_of("server").read_by("client")


class State(Record):
    """A lock."""

    clients = Array(Client, CLIENT).state_of("client[self]")
    is_asking = Array(Bool(), CLIENT).message_of("client[self]", "server")
    holder = Maybe(CLIENT).state_of("server").spec_only()
    was_entered = Bool().history()
    crashes = Int(0, CRASHES).counter()


@step_of("client")
@action(client=CLIENT)
def enter(s, client):
    s.is_asking[client] = not s.clients[client].is_granted
    s.clients[client].is_inside = s.clients[client].is_granted
    s.was_entered = True
    return True


@step_of("server")
@action(client=CLIENT)
def grant(s, client):
    if s.holder != NONE or not s.is_asking[client]:
        return False
    s.holder = client
    s.clients[client].is_granted = True
    return True


@FAULT
@step_of("environment")
@needs(CRASHES)
@action()
def crash(s):
    if s.crashes >= CRASHES:
        return False
    s.crashes += 1
    s.holder = NONE
    return True


def is_free(s):
    return s.holder == NONE


def lock_with(*actions, **arguments):
    return Spec("lock", "A lock.", State, lambda _: None, actions, **{"nodes": Nodes(), **arguments})


LOCK = lock_with(enter, grant, crash)


def test_the_declarations_give_the_same_nodes_as_the_lists():
    granted = "clients[self].is_granted"
    client = Node("client", (enter,), ("clients[self].is_inside",), ("is_asking[self]",), (granted,))
    server = Node("server", (grant,), ("clients.is_granted", "holder"), ("is_asking",))
    assert LOCK.nodes == Nodes((client, server), (crash,), history=("was_entered",), counters=("crashes",))
    assert replace(LOCK, name="copy").nodes == LOCK.nodes
    assert list(find_problems(at(LOCK))) == []


def test_a_joint_step_that_reads_another_node_needs_a_reason_at_one_of_its_parts():
    (problem,) = find_problems(at(lock_with(together(is_free, enter), grant)))
    assert "is a step of client, but its guard reads holder" in problem
    peek = not_local("the client asks the server at once")(together(is_free))
    assert list(find_problems(at(lock_with(together(peek, enter), grant)))) == []


def test_what_the_nodes_list_keeps_only_that_declaration():
    spec = lock_with(enter, grant, nodes=Nodes((Node("all", (enter, grant), ("clients", "is_asking", "holder")),)))
    assert [node.name for node in spec.nodes.nodes] == ["all"]
    assert list(find_problems(at(spec))) == []


def test_a_misspelt_node_of_a_field_is_named():
    class Misspelt(State):
        holder = Maybe(CLIENT).state_of("sever")

    problems = list(find_problems(at(Spec("lock", "", Misspelt, lambda _: None, (enter, grant), nodes=Nodes()))))
    assert "holder names the node 'sever', but the spec has client, server" in problems


def test_an_action_is_impossible_while_a_bound_that_it_needs_is_zero():
    assert (at(LOCK).impossible, at(LOCK, crashes=0).impossible) == (set(), {"crash"})
    both = replace(LOCK, vacuous_if_zero=(*LOCK.vacuous_if_zero, (grant, FAULTS)))
    assert (len(both.vacuous_if_zero), at(both, crashes=0, faults=0).impossible) == (2, {"crash", "grant"})


def test_an_including_spec_gets_the_roles_and_the_replaced_bounds():
    part = Include(LOCK, under="lock", bounds={"crashes": FAULTS})

    class Whole(Record):
        lock = Nested(part.state)

    joint = together(part[crash], name="fail")
    whole = compose(part, name="whole", doc="", state=Whole, actions=(joint,), nodes=Nodes())
    assert [one.name for one in whole.bounds] == ["faults"]
    assert (LOCK.bounds_in_runs, whole.bounds_in_runs) == ({}, {"faults": 1000})
    assert at(whole, faults=0).impossible == {"fail"}
    assert FAULT.among(whole.actions) == (joint,)
    assert whole.nodes.nodes[0].state == ("lock.clients[self].is_inside",)


def test_only_a_field_of_the_state_itself_can_be_left_out_of_a_journal():
    assert spec_only_fields(State) == ("holder", "was_entered", "crashes")

    class Whole(Record):
        lock = Nested(State)

    with pytest.raises(SpecError, match="only the spec keeps holder, but a journal writes all of lock"):
        spec_only_fields(Whole)


@pytest.mark.parametrize(
    ("declare", "message"),
    [
        (lambda: needs(0), r"@needs\(0\): give it bounds"),
        (lambda: step_of(enter), r"@step_of\(enter.*\): give it the names of nodes"),
        (lambda: step_of("client", "environment"), "give it the names of nodes"),
        (lambda: not_local(enter), "give it the reason"),
        (lambda: Bool().state_of(Node("client")), "give the name as a string"),
    ],
)
def test_a_wrong_declaration_is_refused(declare, message):
    with pytest.raises(SpecError, match=message):
        declare()
