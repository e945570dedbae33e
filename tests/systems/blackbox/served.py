"""The served reference cluster as a target with three nodes, in this process, and with an injected bug if one is named.

As a program, it serves from the port in its argument on, and forgets everything when it ends.
"""

import asyncio
import socket
import sys
from dataclasses import replace

import pytest

from logproof.checkers.simulator.bugs import PARTS, bugs_of
from logproof.model.cluster import events
from logproof.systems.serve import kafka_cluster
from logproof.systems.wire import live_cluster
from logproof.systems.wire.control import Control
from logproof.systems.wire.listeners import Listeners, pass_through

SETTINGS = {"log.retention.check.interval.ms": 200}


SESSION_SECONDS = 1.0
"""After so long, the controller fences a node that is isolated."""


def with_bug(settings, bug, group_max_size):
    bugs = bugs_of(bug)
    groups = replace(settings.group_defaults, switches=bugs.group, group_max_size=group_max_size)
    state = replace(settings.producer_switches, **({bug: True} if PARTS.get(bug) == "state" else {}))
    transactions = replace(settings.transactions, switches=bugs.transactions, group=groups)
    return replace(
        settings, switches=bugs.cluster, producer_switches=state, group_defaults=groups, transactions=transactions
    )


def served_cluster(folder, bug=None, group_max_size=100, transaction_version=2, **security):
    """It is not checked by the specs, which would see a bug first."""
    correct = live_cluster.settings_of_model
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(live_cluster, "settings_of_model", lambda *given: with_bug(correct(*given), bug, group_max_size))
        patch.setattr(
            kafka_cluster, "Control", lambda settings, **_: Control(transaction_version, settings, is_checked=False)
        )
        cluster = kafka_cluster.KafkaCluster(folder / "history", SETTINGS, **security)
    cluster._listeners.intercept = pass_through
    return cluster


class ServedNodes:
    """See `Target`. Its brokers can't be paused, and a killed one keeps its log.

    A cut holds messages back, as proxies do. But a follower of the model has only one fetch, so isolation loses that.
    """

    nodes, skip_reasons, security = 3, {}, {}

    def __init__(self, folder, bug=None, **settings):
        self.cluster = served_cluster(folder, bug, **settings)
        self.live = self.cluster._control.cluster
        self.lagging, self.isolated, self.held = set(), set(), []
        self.deliver, self.live._deliver = self.live._deliver, self.deliver_or_hold
        self.addresses = [
            (host, int(port)) for host, port in (it.split(":") for it in self.cluster.bootstrap_servers.split(","))
        ]

    def start(self):
        live = self.live
        self.cut((), ())
        for broker in range(3):
            self.cluster._run(live.reconnect if broker in live.cut else live.restart, broker)
        return self.addresses

    def connect(self, address, seconds):
        return socket.create_connection(address, seconds)

    def inject(self, fault, address):
        broker = self.addresses.index(address)
        (self.cluster.kill_broker if fault in ("kill", "stop") else self.cluster.isolate_broker)(broker)

    def cut(self, lagging, isolated):
        self.cluster._run(self.set_cuts, *({self.addresses.index(it) for it in some} for some in (lagging, isolated)))

    def set_cuts(self, lagging, isolated):
        live, back = self.live, self.isolated - isolated
        for broker in isolated - self.isolated:
            live.loop.call_later(SESSION_SECONDS, self.expire, broker)
        self.lagging, self.isolated, held, self.held = lagging, isolated, self.held, []
        live._wake(*live._asleep)
        live._arrivals.extend(held)
        live._settle()
        for broker in back:
            live.perform(events.Unfence(broker))

    def expire(self, broker):
        if broker in self.isolated:
            self.live.perform(events.Fence(broker))

    def deliver_or_hold(self, message, now):
        ends = {message.sender, message.receiver}
        asker = getattr(message.delivery, "follower", message.sender)
        is_lagging = asker in self.lagging and not isinstance(message.delivery, events.ClusterEvent)
        if len(ends) == 2 and ends & self.isolated and isinstance(message.delivery, events.PartitionEvent):
            self.live.loop.call_later(live_cluster.LOSS_SECONDS, self.live._perform_late, message.loss)
        elif len(ends) == 2 and (ends & self.isolated or (is_lagging and ends <= set(self.live.brokers))):
            self.held.append(message)
        else:
            self.deliver(message, now)

    def failure(self):
        return ""

    def close(self):
        self.cluster.close(keep=True)


async def serve(port):
    control = Control(settings=SETTINGS, is_checked=False)
    await control.start()
    await Listeners(control.new_endpoints()).open(port=port)
    await asyncio.Future()


if __name__ == "__main__":
    asyncio.run(serve(int(sys.argv[1])))
