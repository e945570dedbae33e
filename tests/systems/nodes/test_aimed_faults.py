"""The faults of `nodes` that wait for logged steps. The plans for replicas are also those of `processes`."""

import asyncio
from contextlib import nullcontext

import pytest

from logproof.checkers.host.begun import NothingExamined
from logproof.simulator import AnyOf, HoldMessage, Kill, Leader, OnStep, Pause
from logproof.systems.nodes.aiming import start_plans
from tests.systems.nodes.small_raft import NODES, Replica, call, serve

pytestmark = pytest.mark.ignores_notes


def now():
    return asyncio.get_running_loop().time()


def inject_only_plans(nodes):
    start_plans(nodes._faults, nodes._choices, every_ms=1000)


async def run_raft(nodes, trace, bug):
    for number in NODES:
        nodes.start(f"replica-{number}", Replica(number, trace, bug).run, keeps="Replica")
    inject_only_plans(nodes)
    await asyncio.sleep(40)


@pytest.mark.interleave(seeds=1)
async def test_a_right_raft_gets_into_the_situations_and_holds(nodes, trace):
    await run_raft(nodes, trace, bug="")
    situations = trace.assert_follows("majority_contract").situations
    assert [name for name, count in situations.items() if not count] == ["divergent_snapshot"]


@pytest.mark.interleave(seeds=1)
@pytest.mark.parametrize(
    ("bug", "rule"),
    [
        ("forgets its vote", "one_leader_per_epoch"),
        ("votes by length", "leader_has_committed"),
        ("votes by term", "leader_has_committed"),
    ],
)
async def test_one_run_shows_a_wrong_vote(nodes, trace, bug, rule):
    await run_raft(nodes, trace, bug)
    with pytest.raises(AssertionError, match=rule):
        trace.assert_follows("majority_contract")


class Coordinator:
    """The members take turns with one partition. Their sessions outlast any random fault."""

    def __init__(self, trace, *, fences):
        self.trace = trace
        self.fences = fences
        self.heard = {}
        self.owner = None
        self.generation = 0

    def respond(self, method, member, generation):
        if method == "commit":
            action = "reject_commit" if self.fences and generation != self.generation else "commit"
            self.trace.step(action, member=member, generation=generation, partition=0, offset=1)
            return None
        is_new = member not in self.heard
        self.heard[member] = now()
        if is_new or now() > self.heard[self.owner] + 6:
            self.owner = member
            self.generation += 1
            self.trace.step("assign", member=member, generation=self.generation, partitions=[0])
        return self.generation if member == self.owner else None


async def run_member(node):
    await asyncio.sleep(node.number / 4)
    while True:
        if generation := await call(0, "heartbeat", node.name, None):
            await call(0, "commit", node.name, generation)
        await asyncio.sleep(0.5)


def start_group(nodes, trace, *, fences):
    coordinator = Coordinator(trace, fences=fences)
    nodes.start("coordinator", lambda _node: serve(0, coordinator.respond), keeps="Coordinator")
    nodes.start("alice", run_member)
    nodes.start("bob", run_member)


@pytest.mark.interleave(seeds=2)
@pytest.mark.parametrize("fences", [True, False])
async def test_a_commit_arrives_after_its_partition_has_moved(nodes, trace, fences):
    start_group(nodes, trace, fences=fences)
    inject_only_plans(nodes)
    await asyncio.sleep(25)
    with nullcontext() if fences else pytest.raises(AssertionError, match="stale_commit_is_fenced"):
        assert {"OFF-1.fenced", "GRP-4"} <= set(trace.assert_follows("offsets_contract").clauses_examined)


@pytest.mark.interleave(seeds=2)
async def test_the_default_faults_examine_a_required_clause_in_some_run(nodes, trace):
    start_group(nodes, trace, fences=True)
    nodes.inject()
    await asyncio.sleep(25)
    trace.assert_follows("offsets_contract", require=["OFF-1.fenced"])


@pytest.mark.xfail(raises=NothingExamined, strict=True, reason="no commit is late without faults")
@pytest.mark.interleave(seeds=2)
async def test_a_required_clause_that_no_run_examines_fails_the_test(nodes, trace):
    start_group(nodes, trace, fences=True)
    await asyncio.sleep(2)
    trace.assert_follows("offsets_contract", require=["OFF-1.fenced"])


@pytest.mark.interleave(seeds=2)
@pytest.mark.parametrize(("limit", "second"), [({"until": "settle"}, 2), ({"duration_ms": 1000}, 1), ({}, 3)])
async def test_one_message_is_held_while_others_pass(nodes, trace, tmp_path, limit, second):
    arrivals = []

    async def send(_node):
        await asyncio.sleep(0.1)
        for text in ("early", "held", "held no more"):
            await call(0, text)

    nodes.start("server", lambda _node: serve(0, lambda text: arrivals.append((text, int(now())))))
    nodes.inject(HoldMessage(nodes.start("client", send).number, containing="held", **limit))
    await asyncio.sleep(2)
    trace.step("settle")
    await asyncio.sleep(1)
    nodes.heal()
    await asyncio.sleep(0.5)
    trace.save(tmp_path / "trace")
    assert arrivals == [("early", 0), ("held no more", 0), ("held", second)]


@pytest.mark.interleave(seeds=2)
@pytest.mark.parametrize("kind", [Kill, Pause])
@pytest.mark.parametrize("target", [Leader(), AnyOf(0, 1)], ids=str)
async def test_a_fault_at_a_step_hits_the_node_that_has_logged_it_once(nodes, trace, kind, target):
    async def lead(node):
        await asyncio.sleep(2 - node.number)
        trace.step("become_leader", replica=node.number, epoch=2 - node.number)

    started = [nodes.start(name, lead) for name in ("late", "early")]
    nodes.inject(kind(target, when=OnStep("become_leader")))
    await asyncio.sleep(3)
    trace.assert_follows("majority_contract")
    assert [node.is_running for node in started] == [True, False]


@pytest.mark.interleave(seeds=2)
async def test_a_step_of_a_thread_triggers_a_fault(nodes, trace):
    node = nodes.start("broker", lambda _node: asyncio.to_thread(trace.step, "become_leader", replica=0, epoch=1))
    nodes.inject(Kill(Leader(), when=OnStep("become_leader")))
    await asyncio.sleep(1)
    assert not node.is_running
    trace.step("become_leader", replica=1, epoch=2)
    trace.assert_follows("majority_contract")
