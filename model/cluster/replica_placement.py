"""Places the replicas of new partitions on brokers, spread over racks, and chooses the first leaders.

`StripedPlacer` is the algorithm of the KRaft controller. `place_in_rounds` is that of the command-line tools and of
older controllers. With the same random numbers, the placement equals that of Apache Kafka. `draw(n)` returns a
uniformly distributed integer from 0 to n - 1.

How even they are: in rounds, the numbers of partitions that brokers lead differ by at most one. Striped placement
guarantees this only with a single rack. With several racks it doesn't, since the rack and the broker within the rack
advance together. For example, with two racks of two brokers each, only one broker of each rack becomes a leader, twice,
until the brokers are shuffled after four partitions.

Source: org.apache.kafka.metadata.placement.StripedReplicaPlacer; org.apache.kafka.admin.AdminUtils; KIP-36.
Left out: the log directories of a broker. The starting points of racks are drawn in the order of their names, while
Java uses the order of its hash map.
"""

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from logproof.model.declarations.interface import interface

__all__ = ["InvalidReplicationFactor", "Rounds", "StripedPlacer", "UsableBroker", "place_in_rounds", "place_over_racks"]

DrawBelow = Callable[[int], int]


class InvalidReplicationFactor(ValueError):
    """The replication factor is not possible with the number of brokers."""


@dataclass(frozen=True, slots=True)
class UsableBroker:
    """A registered broker. A fenced one may have replicas but can't become a leader."""

    id: int
    rack: str | None = None
    fenced: bool = False


# -------------------------------------------------------------------------------------------------------------- striped


@dataclass
class BrokerRing:
    """A ring of brokers, each of which is returned once per epoch. Each epoch starts one broker further."""

    brokers: list[int]
    offset: int = 0
    epoch: int = 0
    taken: int = 0

    def next(self, epoch: int) -> int | None:
        """The next broker of the epoch, or None after all have been returned."""
        if not self.brokers:
            return None
        if self.epoch != epoch:
            self.epoch = epoch
            self.taken = 0
            self.offset = (self.offset + 1) % len(self.brokers)
        if self.taken == len(self.brokers):
            return None
        broker = self.brokers[(self.offset + self.taken) % len(self.brokers)]
        self.taken += 1
        return broker


@dataclass
class Rack:
    """The brokers of one rack."""

    unfenced: BrokerRing
    fenced: BrokerRing

    def next(self, epoch: int) -> int | None:
        """The next broker. Fenced ones come after all others."""
        broker = self.unfenced.next(epoch)
        return self.fenced.next(epoch) if broker is None else broker


@interface(operations="place")
@dataclass
class StripedPlacer:
    """Places partitions one by one. It takes the racks in turn, and within each rack the brokers in turn."""

    racks: list[Rack]
    draw: DrawBelow
    order: list[int]
    """The indexes of the racks, in the order in which they take turns."""
    offset: int = 0
    epoch: int = 0
    """The number of partitions placed since the last shuffle."""

    @property
    def unfenced_count(self) -> int:
        """The number of brokers that may lead."""
        return sum(len(rack.unfenced.brokers) for rack in self.racks)

    @property
    def broker_count(self) -> int:
        """The number of all brokers."""
        return self.unfenced_count + sum(len(rack.fenced.brokers) for rack in self.racks)

    @staticmethod
    def over(brokers: Iterable[UsableBroker], draw: DrawBelow) -> StripedPlacer:
        """A placer that starts at a random rack, and in each rack at a random broker."""
        by_rack: dict[str | None, list[UsableBroker]] = {}
        for broker in brokers:
            by_rack.setdefault(broker.rack, []).append(broker)
        # The brokers without a rack come first.
        names = sorted(by_rack, key=lambda name: (name is not None, name or ""))
        racks = [make_rack(by_rack[name], draw) for name in names]
        offset = draw(len(racks)) if racks else 0
        return StripedPlacer(racks, draw, order=list(range(len(racks))), offset=offset)

    def place(self, replication_factor: int) -> list[int]:
        """The replicas of the next partition, leader first. Raises InvalidReplicationFactor."""
        check_replication_factor(replication_factor, self.broker_count)
        if self.unfenced_count == 0:
            raise InvalidReplicationFactor("All brokers are currently fenced.")
        if self.epoch == self.unfenced_count and self.unfenced_count > 1:
            self.shuffle()
        self.offset %= len(self.racks)
        turn, leader = self.leader()
        replicas = [leader, *self.followers(turn, replication_factor - 1)]
        self.epoch += 1
        self.offset += 1
        return replicas

    def leader(self) -> tuple[int, int]:
        """The position of the next leader's rack in the order of turns, and that leader, which is not fenced."""
        for k in range(len(self.order)):
            turn = (self.offset + k) % len(self.order)
            broker = self.racks[self.order[turn]].unfenced.next(self.epoch)
            if broker is not None:
                return turn, broker
        raise AssertionError("an epoch takes one unfenced broker at the least")

    def followers(self, leaders_turn: int, wanted: int) -> list[int]:
        """One broker from each rack in turn, starting at `offset`. The leader's rack is skipped the first time."""
        followers: list[int] = []
        turn = self.offset
        skipped_turn = leaders_turn
        while len(followers) < wanted:
            if turn == skipped_turn:
                skipped_turn = -1  # No rack is skipped from now on.
            else:
                broker = self.racks[self.order[turn]].next(self.epoch)
                if broker is not None:
                    followers.append(broker)
            turn = (turn + 1) % len(self.order)
        return followers

    def shuffle(self) -> None:
        """Shuffle the racks and the brokers in them. This happens after every unfenced broker could have led once."""
        shuffle(self.order, self.draw)
        for rack in self.racks:
            shuffle(rack.fenced.brokers, self.draw)
            shuffle(rack.unfenced.brokers, self.draw)
        self.epoch = 0


def make_rack(members: Sequence[UsableBroker], draw: DrawBelow) -> Rack:
    """A rack whose brokers start at random ones. The starting point of the fenced brokers is drawn first."""
    fenced = make_ring(sorted(broker.id for broker in members if broker.fenced), draw)
    return Rack(make_ring(sorted(broker.id for broker in members if not broker.fenced), draw), fenced)


def make_ring(brokers: list[int], draw: DrawBelow) -> BrokerRing:
    """A ring that starts at a random broker."""
    return BrokerRing(brokers, draw(len(brokers)) if brokers else 0)


def shuffle(items: list[int], draw: DrawBelow) -> None:
    """Shuffle items in place: the algorithm of Fisher and Yates, from the end, as in Java."""
    for end in range(len(items), 1, -1):
        other = draw(end)
        items[end - 1], items[other] = items[other], items[end - 1]


def check_replication_factor(replication_factor: int, brokers: int) -> None:
    """Raise InvalidReplicationFactor unless it is at least 1 and at most the number of brokers."""
    if replication_factor <= 0:
        raise InvalidReplicationFactor(
            f"Invalid replication factor {replication_factor}: the replication factor must be positive."
        )
    if replication_factor > brokers:
        raise InvalidReplicationFactor(
            f"The target replication factor of {replication_factor} cannot be reached because only {brokers} "
            "broker(s) are registered."
        )


# ------------------------------------------------------------------------------------------------------------ in rounds


@dataclass(frozen=True, slots=True)
class Rounds:
    """The starting point of a placement in rounds: the first leader, and the distance of its first follower."""

    start: int
    shift: int
    first_partition: int = 0


def place_in_rounds(
    brokers: Sequence[int], partitions: int, replication_factor: int, rounds: Rounds
) -> list[list[int]]:
    """The replicas of each partition, without racks.

    Leaders take turns, and each round puts followers one broker further.
    """
    check_replication_factor(replication_factor, len(brokers))
    return [
        place_one_in_rounds(brokers, replication_factor, (partition, rounds))
        for partition in range(rounds.first_partition, rounds.first_partition + partitions)
    ]


def place_one_in_rounds(brokers: Sequence[int], replication_factor: int, at: tuple[int, Rounds]) -> list[int]:
    """The replicas of one partition. `at` has its number, and the starting point of the placement."""
    partition, rounds = at
    return [brokers[replica_index(partition, number, len(brokers), rounds)] for number in range(replication_factor)]


def replica_index(partition: int, number: int, brokers: int, rounds: Rounds) -> int:
    """The index of the broker that gets a certain replica of a partition. Replica 0 is the leader."""
    leader = (partition + rounds.start) % brokers
    if number == 0:
        return leader
    return follower_index(leader, shift_of(partition, brokers, rounds) + number - 1, brokers)


def shift_of(partition: int, brokers: int, rounds: Rounds) -> int:
    """The distance of the first follower in the round of a partition. It grows by one with each round."""
    # Rounds that began before the first of these partitions don't count.
    return rounds.shift + partition // brokers - max(0, rounds.first_partition - 1) // brokers


def follower_index(leader: int, distance: int, brokers: int) -> int:
    """A broker other than the leader. Consecutive distances give different ones until all have occurred."""
    return (leader + 1 + distance % (brokers - 1)) % brokers


def place_over_racks(
    racks: dict[int, str], partitions: int, replication_factor: int, rounds: Rounds
) -> list[list[int]]:
    """The replicas of each partition, with racks (KIP-36): no rack gets a second replica before every rack has one."""
    check_replication_factor(replication_factor, len(racks))
    brokers = alternate_racks(racks)
    return [
        place_one_over_racks(brokers, racks, replication_factor, (partition, rounds))
        for partition in range(rounds.first_partition, rounds.first_partition + partitions)
    ]


def place_one_over_racks(
    brokers: Sequence[int], racks: dict[int, str], replication_factor: int, at: tuple[int, Rounds]
) -> list[int]:
    """The replicas of one partition. The brokers must alternate between racks.

    `at` has the number of the partition, and the starting point of the placement.
    """
    partition, rounds = at
    count = len(brokers)
    racks_in_all = len(set(racks.values()))
    leader = (partition + rounds.start) % count
    distance = shift_of(partition, count, rounds) * racks_in_all
    replicas = [brokers[leader]]
    used = {racks[brokers[leader]]}
    while len(replicas) < replication_factor:
        broker = brokers[follower_index(leader, distance, count)]
        if broker not in replicas and (racks[broker] not in used or len(used) == racks_in_all):
            replicas.append(broker)
            used.add(racks[broker])
        distance += 1
    return replicas


def alternate_racks(racks: dict[int, str]) -> list[int]:
    """The brokers, taken from each rack in turn. Racks are ordered by name, and brokers by number."""
    # Each list is in descending order, so that `pop` takes the lowest broker that is left.
    left = {
        name: sorted((broker for broker, rack in racks.items() if rack == name), reverse=True)
        for name in racks.values()
    }
    result: list[int] = []
    while len(result) < len(racks):
        result += [left[name].pop() for name in sorted(left) if left[name]]
    return result
