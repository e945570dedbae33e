"""The checker of traces agrees with a plain search over the plain records of the language."""
# ruff: noqa: S311

from collections import Counter
from dataclasses import replace
from random import Random  # noqa: TID251 - always with a seed

import pytest

import logproof
from logproof.specs.catalogue import NAMES, find_spec
from logproof.specs.language import evaluate, schema
from logproof.specs.language.faults import FAULT_ERRORS
from logproof.specs.language.instance import at
from logproof.systems.traces.contracts import catalogue, follower
from logproof.systems.traces.contracts.catalogue import CONTRACTS
from logproof.systems.traces.contracts.follower import ID_BOUNDS
from logproof.systems.traces.fitting import id_counts
from logproof.systems.traces.lines import Line
from logproof.systems.traces.logged_steps import Translator
from logproof.systems.traces.machine import Machine
from logproof.systems.traces.monitors import notify
from logproof.systems.traces.search import Search
from logproof.systems.traces.state import value_at
from tests.systems.traces import toys
from tests.systems.traces.plain_oracle import Oracle, TooManyStates, random_trace

DEEP = pytest.mark.deep


def matched_by_search(instance, lines, hidden):
    """The number of lines that the search matches at the bounds of an instance."""
    machine = Machine(instance.spec, instance.variant, instance.bounds, watched=instance.bounds)
    counts = {kind: evaluate(count, instance.bounds) for kind, count in id_counts(instance.spec, machine).items()}
    numbering = {kind: {str(number): number for number in range(count)} for kind, count in counts.items()}
    steps = Translator("spec", machine, numbering).steps([Line("trace", 1, **line) for line in lines])
    outcome = Search(machine, steps, hidden, stops_at=()).run(10**7)
    assert outcome.end in ("matched", "exhausted")
    return outcome.matched - 1


def compare(instance, seeds, length):
    """Returns how many traces were right (True) and wrong (False)."""
    oracle = Oracle(instance)
    verdicts = Counter()
    for seed in range(seeds):
        random = Random(seed)
        hidden = random.sample([action.name for action in instance.actions], random.choice([0, 0, 1, 2]))
        lines = random_trace(oracle, random, length, hidden=hidden, omits=random.choice([0, 0.3]))
        try:
            expected = oracle.matched_lines(lines, hidden)
        except TooManyStates:
            continue
        if lines:
            assert matched_by_search(instance, lines, hidden) == expected, (seed, hidden, lines)
            verdicts[expected == len(lines)] += 1
    return verdicts


@pytest.mark.parametrize(
    ("spec", "variant", "seeds"),
    [
        (toys.LEASE, "unfenced", 10),
        (toys.MAIL, "any_order", 5),
        ("log_contract", "offset_used_twice", 40),
        ("replication", "truncate_to_high_watermark", 12),
        pytest.param(toys.MAIL, "any_order", 100, marks=DEEP),
        pytest.param("isr_contract", "commit_without_the_isr", 150, marks=DEEP),
        pytest.param("majority_contract", "any_replica_is_elected", 300, marks=DEEP),
        pytest.param("offsets_contract", "stale_commit_accepted", 300, marks=DEEP),
        pytest.param("group_contract", "taken_before_it_is_revoked", 100, marks=DEEP),
        pytest.param("offsets", "unfenced_commit", 100, marks=DEEP),
    ],
    ids=lambda value: getattr(value, "name", None),
)
def test_a_search_matches_as_many_lines_as_the_oracle(spec, variant, seeds):
    verdicts = compare(at(find_spec(spec) if isinstance(spec, str) else spec, variant), seeds, length=12)
    assert verdicts[True] > 0
    assert verdicts[False] > 0


@pytest.mark.parametrize("seeds", [60, pytest.param(600, marks=DEEP)])
def test_fitted_bounds_give_the_verdict_of_bounds_that_are_large_enough(seeds):
    oracle = Oracle(at(toys.LEASE, clients=2, tokens=9))
    verdicts = Counter()
    for seed in range(seeds):
        random = Random(seed)
        hidden = random.choice([(), ("expire",), ("expire", "write")])
        lines = random_trace(oracle, random, 14, hidden=hidden)
        expected = oracle.matched_lines(lines, hidden)
        (result,) = logproof.check_trace(lines, toys.LEASE, hidden=hidden, clients=2).specs
        assert (result.verdict, result.steps) == ("holds" if expected == len(lines) else "violated", expected), seed
        verdicts[result.verdict] += 1
    assert min(verdicts["holds"], verdicts["violated"]) > seeds // 10


@pytest.mark.parametrize("seeds", [25, pytest.param(500, marks=DEEP)])
@pytest.mark.parametrize("contract", CONTRACTS, ids=lambda contract: contract.spec.name)
def test_a_contract_is_followed_as_far_as_it_is_searched(monkeypatch, contract, seeds):
    """The search evaluates all properties, and the follower none. A size that is set makes the check search."""
    monkeypatch.setattr(catalogue, "CONTRACTS", [replace(contract, watchers=())])
    monkeypatch.setattr(follower, "STEPS_BETWEEN_PACKINGS", 2)
    instance = at(contract.spec)
    oracle = Oracle(instance)
    ids = {name: value for name, value in instance.bounds.items() if name in ID_BOUNDS}
    sizes = dict.fromkeys(instance.bounds.keys() - ids.keys(), 20)
    verdicts = set()
    for seed in range(seeds):
        walks = (random_trace(oracle, Random(2 * seed + half), 8, omits=0) for half in (0, 1))
        lines = [
            line | {"action": line["action"].removesuffix("_in_epoch"), "state": {}} for walk in walks for line in walk
        ]
        (followed,) = logproof.check_trace(lines, contract.spec, **ids).specs
        (searched,) = logproof.check_trace(lines, contract.spec, **ids, **sizes).specs
        if followed.verdict != "unknown":
            assert (followed.verdict, followed.steps) == (searched.verdict, searched.steps), seed
        verdicts.add(followed.verdict)
    assert verdicts >= {"holds", "violated"}


def fields_of(instance, state, read):
    return [read(state, path) for path, _ in instance.struct.leaves()]


def walk_in_step(instance, random, tries):
    """Try random steps on a machine and on plain records. Returns the number of those that were allowed."""
    machine = Machine(instance.spec, instance.variant, instance.bounds, watched=instance.bounds)
    state = next(instance.initial_states())
    binding = next(one for one in instance.initial.bindings() if instance.initial_state(one) is not None)
    assert machine.attempt(machine.initial, tuple(instance.initial.arguments(binding)))
    machine.broken_property(is_initial=True)
    machine.keep()
    taken = 0
    for _ in range(tries):
        action = random.choice(instance.actions)
        binding = tuple(random.choice(scalar.values) for _, scalar in action.parameters)
        after = instance.fire(state, action, binding)
        assert machine.attempt(machine.actions[action.name], binding) == (after is not None), (action.name, binding)
        if after is None:
            machine.discard()
            continue
        assert fields_of(instance, machine.state, value_at) == fields_of(instance, after, schema.value_at)
        assert machine.broken_property(is_initial=False) is None
        machine.keep()
        state = after
        taken += 1
    return taken


@pytest.mark.parametrize("spec", [pytest.param(toys.MAIL, id="mail"), *(pytest.param(n, marks=DEEP) for n in NAMES)])
def test_steps_in_place_lead_to_the_states_of_plain_steps(spec):
    is_toy = not isinstance(spec, str)
    instance = at(spec if is_toy else find_spec(spec))
    assert sum(walk_in_step(instance, Random(seed), 60 if is_toy else 400) for seed in range(2)) > 0


def verdict_of(function, *states):
    try:
        return bool(function(*states))
    except FAULT_ERRORS:
        return "fault"


def poke(machine, instance, random):
    """Give a random scalar of the state a random value, whatever the actions allow."""
    path, scalar = random.choice(list(instance.struct.leaves()))
    owner = value_at(machine.state, path[:-1])
    value = random.choice(scalar.values)
    if isinstance(path[-1], int):
        owner[path[-1]] = value
    else:
        setattr(owner, path[-1], value)


@pytest.mark.parametrize(
    "spec",
    [
        pytest.param(toys.MAIL, id="mail"),
        "replication",
        "isr_contract",
        *(pytest.param(name, marks=DEEP, id=f"long-{name}") for name in NAMES),
    ],
)
def test_monitors_agree_with_whole_properties_after_any_changes(spec, request):
    """A change that a monitor overlooks would be a wrong pass. So the changes here are arbitrary."""
    spec = find_spec(spec) if isinstance(spec, str) else spec
    instance = at(spec, **({"log_size": 3} if spec.name in ("replication", "isr_contract") else {}))
    machine = Machine(spec, instance.variant, instance.bounds)
    random = Random(0)
    watched = [(one, (machine.state,)) for one in machine._invariants]
    watched += [(one, (machine._before, machine.state)) for one in machine._step_properties]
    for _ in range(1500 if "long" in request.node.name else 150):
        for _ in range(random.choice([1, 1, 2, 4])):
            poke(machine, instance, random)
        notify(machine.writes)
        verdicts = [verdict_of(one.predicate, *states) for one, states in watched]
        assert [verdict_of(one.holds, states) for one, states in watched] == verdicts
        if all(verdict is True for verdict in verdicts) or random.random() < 0.1:
            machine.keep()
        else:
            machine.discard(was_checked=True)
