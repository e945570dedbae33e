"""Tests on `start_cluster`, each with one unusual setting or argument. Release 0.8 has no such tests."""

from dataclasses import fields
from functools import partial
from itertools import count, product
from unittest.mock import patch

from logproof import simulator
from logproof.model.deployment import Deployment

EVENTS_MAX = 8_000
"""With some settings, time stands still. A later release may need more events, so it gets more."""
PROTOCOLS = "eager", "cooperative", "consumer"
ARGUMENTS = (
    {"seed": -1}, {"instance_ids": [0, 7]}, {"instance_ids": [-5, 7]}, {"instance_ids": ["a", "b"]},
    {"instance_ids": None}, {"brokers": 5}, {"consumers": 2}, {"producers": 2}, {"broker_settings": {}},
)  # fmt: skip
CALLS = (
    ("run_for", [1e2], {}), ("run_for", [0], {}), ("send", [0], {}), ("send", [2, "orders"], {"key": 0}),
    ("send", [], {"key": -1}), ("send", [], {"key": "a"}), ("send", [], {"wait": 0}), ("delete_records", [0], {}),
    ("delete_records", [-1], {}), ("delete_records", [1], {}), ("hold", ["OffsetCommit"], {"within_ms": 1e3}),
    ("hold", ["Fetch"], {}), ("replica", [0, "orders", 0], {}), ("partition", [None], {}),
    ("run_for", [1000 / 3], {}), ("hold", ["Fetch"], {"within_ms": 1000 / 3}),
)  # fmt: skip
LONG_TIMEOUTS = (
    {"group_settings": {"session_timeout_ms": 6000}},
    {"group_settings": {"session.timeout.ms": 6000}},
    {"group_settings": {"session_timeout_ms": 6000}, "instance_ids": [0, 1]},
)
WAITS = {
    "run_until": lambda cluster, other: cluster.run_until(lambda: cluster.owned_by(other)),
    "wait_for_rebalance": lambda cluster, _other: cluster.wait_for_rebalance(),
}
"""Each ends when the session of a killed member does."""


class TooManyEvents(BaseException):
    """No handler of the simulator takes it for a fault of the model."""


def other_values(default):
    if isinstance(default, bool):
        return [not default, int(not default)]
    if isinstance(default, int):
        return [*sorted({-5, -1, 0, default // 4, default * 10} - {default}), float(default)]
    return [0, 100] if default is None else []


def changed_settings():
    system = simulator.cluster_with("orders", members=2)
    parts = {"broker": system.cluster, "producer": system.producers[0], "group": system.cluster.groups[0]}
    for part, settings in parts.items():
        for field in fields(settings):
            for value in other_values(getattr(settings, field.name)):
                yield {f"{part}_settings": {field.name: value}}
            if field.name.endswith("_ms") and (default := getattr(settings, field.name)):
                yield {f"{part}_settings": {field.name: default + 0.5}}


def scenario_cases():
    if not hasattr(simulator, "start_cluster"):
        return []
    changes = [{"arguments": arguments, "calls": []} for arguments in (*ARGUMENTS, *changed_settings())]
    changes += ({"arguments": {}, "calls": [call]} for call in CALLS)
    for arguments, wait, is_timeout_expected in product(LONG_TIMEOUTS, WAITS, (False, True)):
        call = "wait", [wait, is_timeout_expected], {}
        changes.append({"arguments": arguments, "calls": [call]})
    cases = []
    for number, change in enumerate(changes):
        protocol = PROTOCOLS[number % len(PROTOCOLS)]
        name = "/".join(map(str, ("scenario", *filter(None, (change["arguments"], *change["calls"])), protocol)))
        cases.append({"name": name, "protocol": protocol, "generated_by": simulator.__file__, **change})
    return cases


def wait_for_killed_member(cluster, wait, is_timeout_expected):
    """A documented exception is a promise too."""
    other, owner = sorted(cluster.members, key=lambda member: len(cluster.owned_by(member)))
    cluster.apply(simulator.Kill(owner))
    if not is_timeout_expected:
        return WAITS[wait](cluster, other)
    try:
        WAITS[wait](cluster, other)
    except TimeoutError:
        return None
    raise AssertionError("the wait has not timed out")


def play(case):
    with simulator.start_cluster("orders", members=2, protocol=case["protocol"], **case["arguments"]) as cluster:
        cluster.send(2)
        for method, arguments, keywords in case["calls"]:
            step = partial(wait_for_killed_member, cluster) if method == "wait" else getattr(cluster, method)
            step(*arguments, **keywords)
        cluster.send(1)
        cluster.fetch_offsets()


def judge(case):
    """Only a test that passes is a promise, so each failure counts as an error."""
    events_max = EVENTS_MAX if case["generated_by"] == simulator.__file__ else 10 * EVENTS_MAX
    if any(method == "wait" for method, _, _ in case["calls"]):
        events_max *= 10
    events = count()
    perform = Deployment.perform

    def perform_counted(*arguments):
        if next(events) > events_max:
            raise TooManyEvents
        return perform(*arguments)

    try:
        with patch.object(Deployment, "perform", perform_counted):
            play(case)
    except (Exception, TooManyEvents) as error:  # noqa: BLE001 - whatever an old program gets is its verdict
        return "error", f"{type(error).__name__}: {error}"[:200]
    return "holds", ""
