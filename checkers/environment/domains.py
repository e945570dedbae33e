"""Values from their whole domain, in place of the few usual ones of a driver.

The usual values are small and often equal, so that timers and limits meet. But a bug may need a value that nobody has
listed. So two of five seeds are *wide*: there, each value is drawn from its domain half of the time.

The further choices have names of their own, and their first alternative keeps the usual value. So a saved run without
them stays the same run, and shrinking leads to the usual values.

Left out: these values are fixed, or come from a short list, such as those of `shapes.py`.

- the applications of whole clusters: values, which are their records' numbers; a long key's size; `fetch.min.bytes`.
- `brokers`: latencies; the intervals of heartbeats and cleanings; retention; the size of a segment.
- `clients`: all settings; two brokers; two consumers; one partition in each topic.
- `replicas`: one partition; 4 keys; transactions begin at sequence number 0.
- `elections`: one topic.
- `quorum`: latencies; the backoff of a retry.
- `classic-group`, `consumer-group`: two topics; two instance ids.
- `group-offsets`: two topics; only static members; two producers.
- `transaction-coordinator`: the requests have one transactional id.
- `share-state`: one partition.
- `producer`: `buffer.memory`; the list of errors.
- `consumer`: the list of errors; epochs and offsets of responses differ by at most 2 from the expected ones.
- `group-member`: the interval of heartbeats; the backoff.
- `transactional-producer`: all timeouts; the list of errors.
- `producer-states`: epochs differ by at most 1 from the current one.
- `cleaner`: 4 keys; two producers.
- `log-limits`: the size of a batch; timestamps.
- `log-damage`: the kinds of damage.
- `log-faults`, `log-reads`, `log-compaction`, `log-producers`, `log-crashes`: the policy `compact,delete`; five
  producers; two codecs; the size of a value; the settings of crowded runs.
- `batches`: up to 8 records, except in crowded runs; the list of invalid batches.
- `control-records`: directory ids; one change of a record.
- `group-records`: 8 members and 3 partitions; the characters of a text.
- `index-files`: 3 entries of an index before the change.
- `text-files`: the names of topics.
- `wide-clusters`, replicas: 8 batches of a fetch; `max.message.bytes`; the settings that an operator changes during a
  run.
- `wide-clusters`, brokers: latencies; the rates and durations of faults.
- `wide-clusters`, controllers: 8 entries of a fetch; no observers.
- `wide-clusters`, producers and consumers: the numbers of clients.
- `wide-clusters`, groups, transactions and share groups: the numbers of members; `group.max.size`; the retention of
  offsets, and how often offsets are checked.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from typing import Final

lazy from _typeshed import DataclassInstance

from logproof.checkers.environment.choices import Choices

Bounds = Mapping[str, tuple[int, int]]
"""The lowest and the highest value of some fields."""
WIDE_BY_SEED: Final = 0, 0, 0, 1, 1
INT32_MAX: Final = (1 << 31) - 1
"""Also the longest timeout in ms that the protocol can carry."""


class Domains:
    """Draws the values of one run, and logs those that are not the usual ones."""

    def __init__(self, choices: Choices, log_step: Callable[[object], object], *, may_be_wide: bool = True) -> None:
        self.choices = choices
        self.log_step = log_step
        self.is_wide = may_be_wide and bool(choices.in_turn(WIDE_BY_SEED, "values from their whole domains"))

    @classmethod
    def wide(cls, choices: Choices, log_step: Callable[[object], object]) -> Domains:
        """For a fuzzer of which each seed is wide."""
        domains = cls(choices, log_step, may_be_wide=False)
        domains.is_wide = True
        return domains

    def number[T](self, usual: T, what: str, low: int = 1, high: int = INT32_MAX) -> T | int:
        """The usual value, or any from `low` to `high`. All numbers of bits of `value - low` are equally likely."""
        if not self._leaves_the_usual(what):
            return usual
        bits = self.choices.between(0, (high - low).bit_length(), f"bits of any {what}")
        largest = min((1 << bits) - 1, high - low)
        value = low + self.choices.between((1 << bits) // 2, largest, f"value of any {what}")
        self.log_step(f"{what}: {value}")
        return value

    def signed(self, usual: int, what: str, bits: int) -> int:
        """The usual value, or any of an integer that has this many bits besides its sign."""
        value = self.number(None, what, 0, (1 << bits) - 1)
        if value is None:
            return usual
        if self.choices.flag(f"negative {what}"):
            value = ~value
            self.log_step(f"{what}, with all bits inverted: {value}")
        return value

    def pick[T](self, usual: Sequence[T], what: str, low: int = 1, high: int = INT32_MAX) -> T | int:
        """One of the usual values, or any number from `low` to `high`."""
        return self.number(self.choices.pick(usual, what), what, low, high)

    def payload(self, usual: bytes | None, what: str, length_max: int) -> bytes | None:
        """A key or a value of a record: the usual one, or an empty, a null, a binary or a long one.

        There are few of them, so that equal keys meet. The long ones differ only in their last byte.
        """
        if not self._leaves_the_usual(what):
            return usual
        long_ones = (last_byte.rjust(length_max, b"x") for last_byte in (b"1", b"2"))
        return self.choices.pick((b"", None, b"\0", b"\xff", *long_ones), f"kind of any {what}")

    def non_null_key(self, usual: bytes, length_max: int) -> bytes:
        """Like `payload`, where a record must have a key, as in a compacted topic."""
        key = self.payload(usual, "key", length_max)
        return usual if key is None else key

    def settings[S: DataclassInstance](self, usual: S, bounds: Bounds) -> S:
        """The usual settings, in which each field that has bounds is drawn like a `number`."""
        return replace(usual, **{name: self.number(getattr(usual, name), name, *bounds[name]) for name in bounds})

    def subset[T](self, usual: Sequence[T], items: Sequence[T], what: str) -> tuple[T, ...]:
        """The usual items, or any of all items in their order. Each size of the subset is equally likely."""
        return self._any_subset(items, what) if self._leaves_the_usual(what) else tuple(usual)

    def bit_set(self, usual: int, items: Sequence[int], what: str) -> int:
        """Like `subset`, for a set that has a bit for each item."""
        return sum(1 << item for item in self._any_subset(items, what)) if self._leaves_the_usual(what) else usual

    def _any_subset[T](self, items: Sequence[T], what: str) -> tuple[T, ...]:
        """Selection sampling, which is Knuth's Algorithm S."""
        wanted = self.choices.between(0, len(items), f"size of any {what}")
        chosen = list[T]()
        for place, item in enumerate(items):
            if self.choices.choose(len(items) - place, f"item of any {what}") < wanted - len(chosen):
                chosen.append(item)
        return tuple(chosen)

    def _leaves_the_usual(self, what: str) -> bool:
        return self.is_wide and self.choices.flag(f"any {what}")
