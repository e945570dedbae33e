"""A small partition for a producer: replicas copy one log, lead in turn and restart, and messages are lost or late.

Acknowledged records are never lost here, as the replicas wait for one another. So whatever goes wrong with records is
the fault of the producer, or of what the replicas remember of it.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field

from logproof.checkers.environment.choices import Choices
from logproof.model.client.producer import Producer, Sending
from logproof.model.client.producer_batch import SendOutcome
from logproof.model.client.settings import ProducerSettings
from logproof.model.cluster.producer_state import MemoryProducers, ProducerStateSwitches
from logproof.model.log.records.batch import BatchHeader, records
from logproof.model.log.records.encoded_batch import EncodedBatch
from logproof.model.log.records.record import Record
from logproof.model.protocol import Error, Leader, Produced

EVENTS = {
    "send": 12, "wait": 10, "request": 12, "response": 10, "copy": 14,
    "lose_request": 1, "lose_response": 2, "elect": 1, "restart": 1, "learn": 2,
}  # fmt: skip


@dataclass
class Replica:
    """Its log, and what it knows of producers."""

    producers: MemoryProducers
    log: list[tuple[BatchHeader, EncodedBatch]] = field(default_factory=list)

    @property
    def end_offset(self) -> int:
        """The offset of the next record."""
        return self.log[-1][0].next_offset if self.log else 0

    def append(self, header: BatchHeader, batch: EncodedBatch) -> None:
        """Append a batch, whose header has its offset."""
        self.log.append((header, batch))
        self.producers.append(header)

    def truncate(self, batches: int) -> None:
        """Keep so many batches."""
        if batches < len(self.log):
            del self.log[batches:]
            if not self.producers.switches.state_kept_on_truncation:
                self.reload()

    def reload(self) -> None:
        """Load the producer state as after a restart."""
        self.producers.reload(self.end_offset, (header for header, _ in self.log))


class Partition:
    """The partition, its producer, and all that is under way between them."""

    def __init__(
        self, choices: Choices, settings: ProducerSettings, switches: ProducerStateSwitches, replicas: int = 3
    ) -> None:
        self.choices = choices
        self.producer = Producer(7, settings)
        self.replicas = [Replica(MemoryProducers(switches)) for _ in range(replicas)]
        self.leader, self.epoch, self.now, self.tickets = 0, 0, 0, 0
        self.requests: list[Sending] = []
        self.waiting: list[tuple[int, int, int, int]] = []
        """Requests that are served once their batch is replicated: leader epoch, request, base offset, batches."""
        self.responses: list[tuple[int, Produced]] = []

    def step(self) -> None:
        """One event."""
        name = tuple(EVENTS)[self.choices.choose(len(EVENTS), "event", tuple(EVENTS.values()))]
        getattr(self, name)()
        self.requests += self.producer.poll(self.now, self.choices.choose(1024, "jitter"))

    # -- the events

    def send(self) -> None:
        """The application sends a record."""
        if self.producer.send(0, self.tickets, Record(0, self.now, None, b"%d" % self.tickets)):
            self.tickets += 1

    def wait(self) -> None:
        """Time passes, at most until the producer has something to do."""
        later = self.producer.next_poll_ms(self.now)
        self.now = min(later, self.now + (1, 10, 100, 1000, 5000)[self.choices.choose(5, "time", (30, 30, 20, 2, 1))])

    def request(self) -> None:
        """Some request arrives."""
        if self.requests:
            self.handle_produce(self.requests.pop(self.choices.choose(len(self.requests), "request")))

    def handle_produce(self, request: Sending) -> None:
        """A broker handles a request."""
        leader, header = self.replicas[self.leader], request.batch.header
        if request.broker != self.leader:
            current = Leader(self.leader, self.epoch)
            self.responses.append((request.number, Produced(Error.NOT_LEADER_OR_FOLLOWER, current_leader=current)))
            return
        duplicate = leader.producers.find_duplicate(header)
        error = Error.NONE if duplicate else leader.producers.check(header)
        if error is not Error.NONE:
            self.responses.append((request.number, Produced(error)))
            return
        if duplicate:
            offset = duplicate.first_offset
        else:
            offset = leader.end_offset
            leader.append(header._replace(base_offset=offset, leader_epoch=self.epoch), request.batch)
        end = next((n for n, (h, _) in enumerate(leader.log, 1) if h.base_offset == offset), len(leader.log))
        self.waiting.append((self.epoch, request.number, offset, end))
        self.respond()

    def respond(self) -> None:
        """The leader responds to the requests whose batches are replicated."""
        replicated = min(len(replica.log) for replica in self.replicas)
        for item in [item for item in self.waiting if item[3] <= replicated]:
            self.waiting.remove(item)
            self.responses.append((item[1], Produced(Error.NONE, item[2])))

    def copy(self) -> None:
        """A follower copies the next batch."""
        follower, leader = self.choices.pick(self.replicas, "follower"), self.replicas[self.leader]
        if len(follower.log) < len(leader.log):
            follower.append(*leader.log[len(follower.log)])
            self.respond()

    def response(self) -> None:
        """The oldest response arrives."""
        if self.responses:
            self.producer.handle_response(*self.responses.pop(0), self.now, self.choices.choose(1024, "jitter"))

    def lose_request(self) -> None:
        """A request is lost."""
        if self.requests:
            self.requests.pop(self.choices.choose(len(self.requests), "request"))

    def lose_response(self) -> None:
        """A response is lost."""
        if self.responses:
            self.responses.pop(self.choices.choose(len(self.responses), "response"))

    def elect(self) -> None:
        """Another replica leads, and the others truncate what it doesn't have."""
        self.leader = self.choices.choose(len(self.replicas), "leader")
        self.epoch += 1
        for replica in self.replicas:
            replica.truncate(len(self.replicas[self.leader].log))
        for _, number, _, _ in self.waiting:
            self.responses.append((number, Produced(Error.NOT_LEADER_OR_FOLLOWER)))
        self.waiting.clear()

    def restart(self) -> None:
        """A replica restarts cleanly."""
        replica = self.choices.pick(self.replicas, "replica")
        replica.producers.take_snapshot(replica.end_offset)
        replica.reload()

    def learn(self) -> None:
        """The producer learns who the leader is."""
        self.producer.update_leader(0, Leader(self.leader, self.epoch))

    def deliver(self) -> None:
        """Deliver all requests, in order, and replicate what they write."""
        while self.requests:
            self.handle_produce(self.requests.pop(0))
        log = self.replicas[self.leader].log
        for replica in self.replicas:
            while len(replica.log) < len(log):
                replica.append(*log[len(replica.log)])
        self.respond()

    # -- the end

    def heal(self) -> None:
        """Let everything be delivered until no record is without an outcome."""
        for _ in range(5000):
            self.learn()
            self.deliver()
            while self.responses:
                self.response()
            self.requests += self.producer.poll(self.now, 0)
            if not self.requests:
                if sum(len(delivery.tickets) for delivery in self.producer.deliveries) == self.tickets:
                    return
                self.now = self.producer.next_poll_ms(self.now)
        raise AssertionError("some records have no outcome")

    def problem(self) -> str | None:
        """What is wrong with the log or with what the producer told the application; None if nothing is."""
        log = self.replicas[self.leader].log
        there = [(int(r.value or b""), h.base_offset + r.offset) for h, b in log for r in records(b.data)]
        written = [ticket for ticket, _ in there]
        if len(set(written)) < len(written):
            return f"written twice: {[ticket for ticket, count in Counter(written).items() if count > 1]}"
        if sorted(written) != written:
            return f"out of order: {written}"
        offsets = dict(there)
        for delivery in self.producer.deliveries:
            for index, ticket in enumerate(delivery.tickets):
                is_right = ticket in offsets and delivery.base_offset in {-1, offsets[ticket] - index}
                if delivery.outcome is SendOutcome.ACKNOWLEDGED and not is_right:
                    return f"{ticket} was acknowledged, but is at {offsets.get(ticket)}"
                if delivery.outcome is SendOutcome.FAILED and ticket in offsets:
                    return f"{ticket} failed, but is at {offsets[ticket]}"
        return None
