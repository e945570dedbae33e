"""The iteration order of Java's hash tables, on which some of Kafka's assignments depend.

A table iterates over its buckets in turn, and within a bucket over the keys in the order of their insertion. The bucket
of a key is its hash, with the upper half folded onto the lower, modulo the size of the table. The size doubles when the
table is three quarters full, which keeps the order within buckets.

Source: java.util.HashMap and String.hashCode as documented; Uuid.hashCode and TopicPartition.hashCode of Apache Kafka.
Left out: buckets with eight or more keys, which Java turns into trees.
"""

from collections.abc import Callable, Iterable, Sequence

from logproof.model.group.assignors.assignment import Group, Member, TopicPartition

__all__ = ["hash_order", "string_hash"]

WORD = 0xFFFFFFFF
LONG = 0xFFFFFFFFFFFFFFFF
SMALLEST_TABLE = 16
LOAD_FACTOR = 0.75
"""A table doubles when it is fuller than this."""


def string_hash(text: str) -> int:
    """Java's String.hashCode, as an unsigned integer."""
    units = text.encode("utf-16-be")
    total = 0
    for i in range(0, len(units), 2):
        total = (31 * total + int.from_bytes(units[i : i + 2], "big")) & WORD
    return total


def uuid_hash(uuid: int) -> int:
    """The unsigned result of Kafka's Uuid.hashCode for a 128-bit id."""
    both = (uuid >> 64) ^ (uuid & LONG)
    return ((both >> 32) ^ both) & WORD


def partition_hash(partition: TopicPartition) -> int:
    """The unsigned result of Kafka's TopicPartition.hashCode."""
    return (31 * (31 + partition.partition) + string_hash(partition.topic)) & WORD


def uuid_order(uuid: int) -> tuple[int, int]:
    """A sort key that orders ids like Uuid.compareTo: by two signed halves."""
    return to_signed(uuid >> 64), to_signed(uuid & LONG)


def to_signed(half: int) -> int:
    """A 64-bit word as a signed integer, like Java's long."""
    return half - (1 << 64) if half >> 63 else half


def table_size(keys: int, room: int = SMALLEST_TABLE) -> int:
    """The size of a table that was created with `room` slots and has held up to `keys` keys."""
    size = 1
    while size < room or 4 * keys > 3 * size:
        size *= 2
    return size


def hash_order[K](keys: Iterable[K], hash_of: Callable[[K], int], size: int | None = None) -> list[K]:
    """Distinct keys in the order in which a hash table iterates over them.

    They must be given in the order of insertion.
    """
    inserted = list(keys)
    mask = (size or table_size(len(inserted))) - 1
    return sorted(inserted, key=lambda key: bucket(hash_of(key)) & mask)


def hash_order_of_copy[K](keys: Sequence[K], hash_of: Callable[[K], int]) -> list[K]:
    """The iteration order of a set that was created as a copy of a collection.

    Java reserves room for all keys at once.
    """
    room = max(SMALLEST_TABLE, int(len(keys) / LOAD_FACTOR) + 1)
    return hash_order(keys, hash_of, table_size(len(keys), room))


def bucket(code: int) -> int:
    """A hash with its upper half folded onto the lower."""
    return code ^ (code >> 16)


class HashedPartitions:
    """A Java HashSet of partitions, as far as needed: it can return the first one in iteration order."""

    def __init__(self) -> None:
        self._partitions: dict[TopicPartition, None] = {}
        self._largest_size = 0

    def __bool__(self) -> bool:
        return bool(self._partitions)

    def add(self, partition: TopicPartition) -> None:
        """Add a partition to the set."""
        self._partitions[partition] = None
        self._largest_size = max(self._largest_size, len(self._partitions))

    def remove(self, partition: TopicPartition) -> None:
        """Remove a partition, which must be in the set."""
        del self._partitions[partition]

    def first(self) -> TopicPartition:
        """The first partition in iteration order."""
        return hash_order(self._partitions, partition_hash, table_size(self._largest_size))[0]


def in_coordinator_order(group: Group) -> Group:
    """The group as the coordinator passes it to its assignors: members, and what each owns, are in hash order."""
    uuids = {topic.name: topic.uuid for topic in group.topics}
    members = {member.id: member for member in group.members}
    return Group(
        tuple(_with_owned_in_hash_order(members[name], uuids) for name in hash_order(members, string_hash)),
        group.topics,
    )


def _with_owned_in_hash_order(member: Member, uuids: dict[str, int]) -> Member:
    by_topic: dict[str, list[int]] = {}
    for partition in member.owned:
        by_topic.setdefault(partition.topic, []).append(partition.partition)
    topics = hash_order(by_topic, lambda name: uuid_hash(uuids[name]))
    owned = tuple(
        TopicPartition(topic, partition)
        for topic in topics
        for partition in hash_order_of_copy(by_topic[topic], lambda partition: partition)
    )
    return Member(
        member.id, member.topics, owned, generation=member.generation, instance=member.instance, rack=member.rack
    )
