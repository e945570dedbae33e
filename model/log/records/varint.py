"""Variable-length integers, as in Protocol Buffers: seven bits per byte, lowest first.

The top bit says that more follow. Signed integers are first mapped by zigzag encoding (0, -1, 1, -2 ... become 0, 1, 2,
3 ...), so that small numbers of either sign are short. A varint has 32 bits in at most 5 bytes, and a varlong 64 bits
in at most 10. Readers accept longer encodings of small numbers, since some writers pad them, but never a sixth or
eleventh byte, nor bits beyond the 32nd or 64th.

Source: the Protocol Buffers encoding guide; Apache Kafka's ByteUtils.
Left out: nothing.
"""

from logproof.model.log.records.corruption import CorruptBatch

__all__ = ["INT32_MAX", "decode_unsigned"]

INT32_MIN = -(1 << 31)
INT32_MAX = (1 << 31) - 1
INT64_MIN = -(1 << 63)
INT64_MAX = (1 << 63) - 1

Bytes = bytes | bytearray | memoryview


def encode_unsigned(number: int, bits: int = 32) -> bytes:
    """Encode an integer from 0 to 2^bits - 1. Raises OverflowError for any other."""
    if not 0 <= number < 1 << bits:
        raise OverflowError(f"{number} is not in 0..2^{bits}-1")
    if number < 0x80:
        return bytes((number,))
    written = bytearray()
    while number >= 0x80:
        written.append(number & 0x7F | 0x80)
        number >>= 7
    written.append(number)
    return bytes(written)


def encode_varint(number: int) -> bytes:
    """Encode a signed 32-bit integer. Raises OverflowError for any other."""
    if not INT32_MIN <= number <= INT32_MAX:
        raise OverflowError(f"{number} is not in -2^31..2^31-1")
    return encode_unsigned((number << 1) ^ (number >> 31), 32)


def encode_varlong(number: int) -> bytes:
    """Encode a signed 64-bit integer. Raises OverflowError for any other."""
    if not INT64_MIN <= number <= INT64_MAX:
        raise OverflowError(f"{number} is not in -2^63..2^63-1")
    return encode_unsigned((number << 1) ^ (number >> 63), 64)


def decode_unsigned(data: Bytes, at: int, bits: int = 32) -> tuple[int, int]:
    """Decode the number at byte `at`. Returns it and its end. Raises CorruptBatch if it is incomplete or too large."""
    number = 0
    shift = 0
    bytes_max = (bits + 6) // 7
    for position in range(at, min(at + bytes_max, len(data))):
        byte = data[position]
        number |= (byte & 0x7F) << shift
        if byte < 0x80:
            if number >> bits:
                raise CorruptBatch(f"the {_name(bits)}", data[at : position + 1].hex(), f"at most {bits} bits", at)
            return number, position + 1
        shift += 7
    actual = bytes(data[at : at + bytes_max]).hex() or "missing"
    raise CorruptBatch(f"the {_name(bits)}", actual, "a number whose last byte is below 80", at)


def decode_varint(data: Bytes, position: int) -> tuple[int, int]:
    """Decode the signed 32-bit integer at byte `position`. Returns it and its end. Raises CorruptBatch."""
    number, end = decode_unsigned(data, position, 32)
    return (number >> 1) ^ -(number & 1), end


def decode_varlong(data: Bytes, position: int) -> tuple[int, int]:
    """Decode the signed 64-bit integer at byte `position`. Returns it and its end. Raises CorruptBatch."""
    number, end = decode_unsigned(data, position, 64)
    return (number >> 1) ^ -(number & 1), end


def _name(bits: int) -> str:
    return "varint" if bits == 32 else "varlong"
