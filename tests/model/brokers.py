"""Three brokers on a network without faults but the links that a test cuts, and a client that asks them."""

from itertools import count

from logproof.checkers.environment.choices import first_alternatives
from logproof.checkers.simulator.network.scheduler import Scheduler
from logproof.model.cluster.events import Elect
from logproof.model.cluster.settings import Settings
from logproof.model.deployment import OUTSIDE, Deployment, System
from logproof.model.log.records.batch import Batch, encode
from logproof.model.log.records.record import Record
from logproof.model.protocol import ProduceRequest, RequestId

LONG_MS = 100_000
"""No follower leaves an ISR and no broker is fenced unless a test does that."""


class Brokers:
    """A cluster whose partitions have leaders."""

    def __init__(self, storage=None, **settings):
        patient = {"replica_lag_time_max_ms": LONG_MS, "broker_session_timeout_ms": LONG_MS}
        described = System(Settings(replica_fetch_wait_max_ms=20, fetch_size=8, **patient | settings))
        self.system = Deployment(described, None, *filter(None, [storage]))
        self.cluster, self.numbers = self.system.cluster, count()
        self.scheduler = Scheduler(first_alternatives())
        self.scheduler.shell = self.system
        self.wait(60)

    def wait(self, duration_ms):
        self.scheduler.schedule_effects()
        self.scheduler.run(until_ms=self.scheduler.now + duration_ms)

    def happen(self, event):
        assert self.scheduler.perform(event), event
        self.wait(60)

    def elect(self, partition, leader):
        self.happen(Elect(partition, leader))

    def cut(self, *links):
        """Lose all messages from some senders to some receivers, and no others."""
        self.scheduler.cut = frozenset(links)

    def send(self, request, broker=0):
        """Returns a function that gives the response, or None while there is none."""
        request_id = RequestId(OUTSIDE, next(self.numbers))
        self.cluster.handle(broker, request_id, request, self.scheduler.now)
        self.system.send_responses()
        self.scheduler.schedule_effects()
        return lambda: next((it.response for it in self.system.responses if it.request_id == request_id), None)

    def send_request(self, request, broker=0):
        """The response to a request after a while, or None."""
        response = self.send(request, broker)
        self.wait(30)
        return response()

    def batch(self, records=1, **fields):
        return encode(Batch(0, [Record(n, self.scheduler.now, b"k", b"v") for n in range(records)], **fields))

    def produce(self, records=1, broker=0, **fields):
        """The result of a batch with acks=all for the first partition, or None."""
        response = self.send_request(ProduceRequest(-1, LONG_MS, ((0, self.batch(records, **fields)),)), broker)
        return response and response.partitions[0]
