"""The served reference cluster as a target with three nodes, in this process, and with a known bug if one is named.

As a program, it serves from the port in its argument on, and forgets everything when it ends.
"""

import asyncio
import socket
import sys
from dataclasses import replace

import pytest

from logproof.checkers.simulator.bugs import PARTS, bugs_of
from logproof.systems.wire import live_cluster
from logproof.systems.wire.control import Control
from logproof.systems.wire.listeners import Listeners, pass_through
from logproof.testing import kafka_cluster

SETTINGS = {"log.retention.check.interval.ms": 200}


def with_bug(settings, bug):
    bugs = bugs_of(bug)
    groups = replace(settings.group_defaults, switches=bugs.group)
    state = replace(settings.producer_switches, **({bug: True} if PARTS.get(bug) == "state" else {}))
    transactions = replace(settings.transactions, switches=bugs.transactions, group=groups)
    return replace(
        settings, switches=bugs.cluster, producer_switches=state, group_defaults=groups, transactions=transactions
    )


def served_cluster(folder, bug=None, **security):
    """It is not judged by the specs, which would see a bug first."""
    correct = live_cluster.settings_of_model
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(live_cluster, "settings_of_model", lambda *given: with_bug(correct(*given), bug))
        patch.setattr(kafka_cluster, "Control", lambda _, given: Control(2, given, is_judged=False))
        cluster = kafka_cluster.KafkaCluster(folder / "history", SETTINGS, **security)
    cluster._listeners.intercept = pass_through
    return cluster


class ServedNodes:
    """See `Target`. Its brokers can't be paused, and a killed one keeps its log."""

    nodes, excuses = 3, {}

    def __init__(self, folder, bug=None):
        self.cluster = served_cluster(folder, bug)
        self.addresses = [
            (host, int(port)) for host, port in (it.split(":") for it in self.cluster.bootstrap_servers.split(","))
        ]

    def start(self):
        live = self.cluster._control.cluster
        for broker in range(3):
            self.cluster._run(live.reconnect if broker in live.cut else live.restart, broker)
        return self.addresses

    def connect(self, address, seconds):
        return socket.create_connection(address, seconds)

    def inject(self, fault, address):
        broker = self.addresses.index(address)
        (self.cluster.kill_broker if fault in ("kill", "stop") else self.cluster.cut_off)(broker)

    def failure(self):
        return ""

    def close(self):
        self.cluster.close(keep=True)


async def serve(port):
    control = Control(is_judged=False)
    await control.start()
    await Listeners(control.new_endpoints()).open(port=port)
    await asyncio.Future()


if __name__ == "__main__":
    asyncio.run(serve(int(sys.argv[1])))
