"""The types of fields in Apache Kafka's messages, and how each is written as bytes.

A message is a dict from names of fields to values. A version of a message is flexible if the lengths in it are varints
and tagged fields may follow, which older readers skip. A tagged field is left out if it has its default.

Source: Apache Kafka's MessageDataGenerator; KIP-482.
Left out: types that no group record has.
"""

from dataclasses import dataclass
from typing import Any, Final, NamedTuple, Protocol
from uuid import UUID

from logproof.model.declarations.interface import interface
from logproof.model.log.records.corruption import CorruptBatch
from logproof.model.log.records.varint import decode_unsigned, encode_unsigned

__all__ = [
    "REQUIRED", "UNKNOWN_TAGS", "Array", "Bytes", "Format", "Integer", "Message", "OptionalStruct", "Struct", "Text",
    "Type", "Uuid",
]  # fmt: skip

Message = dict[str, Any]
UNKNOWN_TAGS: Final = "unknown tags"
"""Under this name, a message has the tagged fields that its definition does not know."""
REQUIRED: Final = object()
"""The default of a field that has none."""


class Format(NamedTuple):
    """The version of a message, and whether it is a flexible one."""

    version: int
    is_flexible: bool


class Source:
    """The bytes of a message, and how many of them were read."""

    def __init__(self, data: bytes, within: str) -> None:
        """Begin to read. Errors say that the bytes are `within` something."""
        self.data = data
        self.within = within
        self.position = 0

    def take(self, count: int, field: str) -> bytes:
        """The next bytes. Raises CorruptBatch if there are fewer."""
        self.check_length(count, field)
        self.position += count
        return self.data[self.position - count : self.position]

    def check_length(self, length: int, field: str) -> None:
        """Raise CorruptBatch if a field can't have this length, because fewer bytes are left."""
        left = len(self.data) - self.position
        if length > left:
            raise self.error(f"the length of {field}", length, f"at most {left}, the number of bytes that are left")

    def take_unsigned(self) -> int:
        """The next varint. Raises CorruptBatch if there is none."""
        try:
            number, self.position = decode_unsigned(self.data, self.position)
        except CorruptBatch as error:
            raise error.relocate(0, self.within) from None
        return number

    def error(self, field: str, actual: object, expected: str) -> CorruptBatch:
        """A fault at the current position."""
        return CorruptBatch(field, actual, expected, self.position, self.within)


class Type(Protocol):
    """How values of a type are written and read."""

    def write(self, value: Any, form: Format, out: bytearray) -> None:
        """Append a value."""

    def read(self, source: Source, form: Format, field: str) -> Any:
        """Read a value. Raises CorruptBatch, which names the field."""


@dataclass(frozen=True, slots=True)
class Integer:
    """A signed integer in big-endian order."""

    size: int

    def write(self, value: int, form: Format, out: bytearray) -> None:  # noqa: ARG002 - as all types
        """Append a value. Raises OverflowError if it is too large."""
        out += value.to_bytes(self.size, "big", signed=True)

    def read(self, source: Source, form: Format, field: str) -> int:  # noqa: ARG002 - as all types
        """Read a value."""
        return int.from_bytes(source.take(self.size, field), "big", signed=True)


class Uuid:
    """A topic id."""

    def write(self, value: UUID, form: Format, out: bytearray) -> None:  # noqa: ARG002 - as all types
        """Append a value."""
        out += value.bytes

    def read(self, source: Source, form: Format, field: str) -> UUID:  # noqa: ARG002 - as all types
        """Read a value."""
        return UUID(bytes=source.take(16, field))


def write_length(length: int | None, size: int, form: Format, out: bytearray) -> None:
    """Append a length, which has `size` bytes unless the version is flexible. None stands for null."""
    if form.is_flexible:
        out += encode_unsigned(0 if length is None else length + 1)
    else:
        out += (-1 if length is None else length).to_bytes(size, "big", signed=True)


def read_length(source: Source, size: int, form: Format, field: str) -> int | None:
    """Read a length. Returns None for null."""
    if form.is_flexible:
        length = source.take_unsigned() - 1
    else:
        length = int.from_bytes(source.take(size, field), "big", signed=True)
    return None if length < 0 else length


@dataclass(frozen=True, slots=True)
class Bytes:
    """A string of bytes, which may be null. The length has four bytes."""

    def write(self, value: bytes | None, form: Format, out: bytearray) -> None:
        """Append a value."""
        write_length(None if value is None else len(value), 4, form, out)
        out += value or b""

    def read(self, source: Source, form: Format, field: str) -> bytes | None:
        """Read a value."""
        length = read_length(source, 4, form, field)
        return None if length is None else source.take(length, field)


@dataclass(frozen=True, slots=True)
class Text:
    """A string in UTF-8. The length has two bytes."""

    is_nullable: bool = False

    def write(self, value: str | None, form: Format, out: bytearray) -> None:
        """Append a value."""
        assert value is not None or self.is_nullable, "a string is missing"
        data = b"" if value is None else value.encode()
        write_length(None if value is None else len(data), 2, form, out)
        out += data

    def read(self, source: Source, form: Format, field: str) -> str | None:
        """Read a value."""
        length = read_length(source, 2, form, field)
        if length is None:
            if self.is_nullable:
                return None
            raise source.error(field, "null", "a string")
        data = source.take(length, field)
        try:
            return data.decode()
        except UnicodeDecodeError:
            raise source.error(field, data.hex(), "UTF-8") from None


@dataclass(frozen=True, slots=True)
class Array:
    """Any number of values of one type."""

    item: Type
    is_nullable: bool = False

    def write(self, value: list[Any] | None, form: Format, out: bytearray) -> None:
        """Append all values."""
        assert value is not None or self.is_nullable, "an array is missing"
        write_length(None if value is None else len(value), 4, form, out)
        for item in value or ():
            self.item.write(item, form, out)

    def read(self, source: Source, form: Format, field: str) -> list[Any] | None:
        """Read all values."""
        length = read_length(source, 4, form, field)
        if length is None:
            if self.is_nullable:
                return None
            raise source.error(field, "null", "an array")
        source.check_length(length, field)  # a value has at least one byte
        return [self.item.read(source, form, field) for _ in range(length)]


@dataclass(frozen=True, slots=True)
class Field:
    """A field of a struct, in the versions that have it. With a tag, it follows the others."""

    name: str
    type: Type
    default: Any = REQUIRED
    since: int = 0
    """The first version that has the field."""
    until: int = 99
    """The last version that has the field. The default is beyond all versions."""
    tag: int | None = None


@interface(parts="plain tagged")
class Struct:
    """Fields in a fixed order, and then the tagged ones."""

    def __init__(self, *fields: Field) -> None:
        """Declare the fields."""
        self.plain = tuple(field for field in fields if field.tag is None)
        self.tagged = {field.tag: field for field in fields if field.tag is not None}

    def write(self, value: Message, form: Format, out: bytearray) -> None:
        """Append all fields of this version. Raises KeyError if one without a default is missing."""
        for field in self.plain:
            if field.since <= form.version <= field.until:
                given = value[field.name] if field.default is REQUIRED else value.get(field.name, field.default)
                field.type.write(given, form, out)
        if form.is_flexible:
            self.write_tagged(value, form, out)

    def write_tagged(self, value: Message, form: Format, out: bytearray) -> None:
        """Append the tagged fields that don't have their defaults."""
        tags = dict[int, bytes](value.get(UNKNOWN_TAGS, {}))
        for tag, field in self.tagged.items():
            given = value.get(field.name, field.default)
            if given != field.default:
                data = bytearray()
                field.type.write(given, form, data)
                tags[tag] = bytes(data)
        out += encode_unsigned(len(tags))
        for tag, written in sorted(tags.items()):
            out += encode_unsigned(tag) + encode_unsigned(len(written)) + written

    def read(self, source: Source, form: Format, field: str) -> Message:
        """Read all fields of this version. The others get their defaults."""
        prefix = f"{field}." if field else ""
        value: Message = {}
        for part in self.plain:
            if part.since <= form.version <= part.until:
                value[part.name] = part.type.read(source, form, prefix + part.name)
            elif part.default is not REQUIRED:
                value[part.name] = part.default
        value |= {part.name: part.default for part in self.tagged.values()}
        tagged_count = source.take_unsigned() if form.is_flexible else 0
        for _ in range(tagged_count):
            tag = source.take_unsigned()
            size = source.take_unsigned()
            end = source.position + size
            if tag in self.tagged:
                part = self.tagged[tag]
                value[part.name] = part.type.read(source, form, prefix + part.name)
                if source.position != end:
                    raise source.error(f"the size of {prefix}{part.name}", size, f"{size + source.position - end}")
            else:
                value.setdefault(UNKNOWN_TAGS, {})[tag] = source.take(size, f"tag {tag}")
        return value


@dataclass(frozen=True, slots=True)
class OptionalStruct:
    """A struct that may be null, as a tagged field. One byte says whether it is there."""

    struct: Struct

    def write(self, value: Message | None, form: Format, out: bytearray) -> None:
        """Append the struct, or that there is none."""
        out.append(value is not None)
        if value is not None:
            self.struct.write(value, form, out)

    def read(self, source: Source, form: Format, field: str) -> Message | None:
        """Read the struct, if there is one."""
        return self.struct.read(source, form, field) if source.take_unsigned() else None


INT8 = Integer(1)
INT32 = Integer(4)
INT64 = Integer(8)
UUID_TYPE: Final = Uuid()
BYTES: Final = Bytes()
TEXT = Text()
NULLABLE_TEXT = Text(is_nullable=True)
