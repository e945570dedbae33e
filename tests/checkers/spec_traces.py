"""Traces for tests: named steps taken one after the other, and a known counterexample of replication."""

from __future__ import annotations

from functools import cache

from logproof.checkers.host.load_spec import instantiate
from logproof.checkers.results.verdict import Trace, TraceStep, Violated
from logproof.specs.language.instance import Instance, Step
from logproof.specs.replication.small.isr.protocol import SPEC

REPLICATION_BOUNDS = {"replicas": 2, "log_size": 1, "max_records": 1, "max_leader_epoch": 2}


def trace_of(instance: Instance, *steps: str, loop: int | None = None) -> Trace:
    """The trace that takes steps such as "tick" or "greet to=1 urgent=0", from the first initial state."""
    state = initial = next(instance.initial_states())
    taken: list[TraceStep] = []
    for text in steps:
        name, *pairs = text.split()
        step = Step(name, tuple((key, int(value)) for key, _, value in (pair.partition("=") for pair in pairs)))
        after = instance.take(state, step)
        assert after is not None, text
        taken.append(TraceStep(step, after))
        state = after
    return Trace(initial, tuple(taken), loop)


def faulty_trace(trace: Trace, step: str, fault: str) -> Trace:
    """The trace followed by a step that meets a fault."""
    last = trace.steps[-1].state if trace.steps else trace.initial
    return Trace(trace.initial, (*trace.steps, TraceStep(Step(step, ()), last)), fault=fault)


@cache
def replication_violation() -> tuple[Instance, Violated]:
    """KIP-101: truncation to the follower's own high watermark loses a committed record in ten steps."""
    instance = instantiate(SPEC, REPLICATION_BOUNDS, "truncate_to_own_high_watermark")
    trace = trace_of(
        instance,
        "controller_elect_leader leader=0",
        "controller_elect_leader leader=1",
        "controller_elect_leader leader=0",
        "become_leader epoch=0",
        "leader_append leader=0",
        "become_follower follower=1 epoch=0",
        "follower_fetch follower=1 leader=0",
        "leader_advance_high_watermark leader=0",
        "become_leader epoch=2",
        "become_follower follower=1 epoch=2",
    )
    return instance, Violated("strong_isr", trace)
