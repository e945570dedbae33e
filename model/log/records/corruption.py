"""Errors for bytes that should be a record batch: which field is wrong, what it is, and what it should be."""

__all__ = ["CorruptBatch", "DamagedLog", "TruncatedBatch"]


class CorruptBatch(ValueError):
    """The bytes are not a valid record batch: `field` at `position` is `found`, but should be `expected`.

    `position` counts bytes from the start of the input. For a fault within compressed records, it counts from the start
    of the uncompressed records, and `within` says so.
    """

    def __init__(self, field: str, found: object, expected: str, position: int, within: str = "") -> None:
        super().__init__(field, found, expected, position, within)
        self.field = field
        self.found = found
        self.expected = expected
        self.position = position
        self.within = within

    def __str__(self) -> str:
        within = f" of {self.within}" if self.within else ""
        return f"byte {self.position}{within}: {self.fault}"

    @property
    def fault(self) -> str:
        """The fault without its position."""
        return f"{self.field} is {self.found}; it should be {self.expected}"

    def relocate(self, by: int, within: str = "") -> CorruptBatch:
        """A copy of the fault whose position is greater by `by`."""
        return type(self)(self.field, self.found, self.expected, self.position + by, within)


class TruncatedBatch(CorruptBatch):
    """The input ends before the batch does. It may be the beginning of a valid batch."""


class DamagedLog(CorruptBatch):
    """The log has a fault that no crash can cause, so it was not opened. Its files are unchanged."""

    def __init__(self, error: CorruptBatch, reason: str) -> None:
        super().__init__(error.field, error.found, error.expected, error.position, error.within)
        self.reason = reason

    def __str__(self) -> str:
        return f"{super().__str__()}. No crash can have caused this, so nothing was changed: {self.reason}."
