"""The compression codecs of record batches: none, gzip, snappy, lz4 and zstd, with a limit for the decompressed size.

Malicious data may decompress to any size, so a reader sets a limit. More is never produced, since all codecs write into
a buffer of that size. The operating system provides its pages only as they are filled.

snappy is framed like in the xerial library: a header of 16 bytes, then blocks, each after its length in 4 bytes.
Without that header, the data is a single raw block, as some clients write it. lz4 is a frame of independent blocks of
64 KiB, because Apache Kafka's reader accepts no others.

Source: Apache Kafka's Compression classes; the xerial snappy-java framing; the LZ4 frame format; RFC 8878 for zstd.
Left out: compression levels, dictionaries.
"""

import struct
from collections.abc import Callable
from enum import IntEnum

import cramjam
import numpy as np

__all__ = ["Compression", "CompressionError", "compress", "decompress"]


class Compression(IntEnum):
    """The codec of a batch. The value is its number in the attributes of the batch."""

    NONE = 0
    GZIP = 1
    SNAPPY = 2
    LZ4 = 3
    ZSTD = 4


class CompressionError(ValueError):
    """The data is not valid for the codec, or decompresses to more than the limit."""


XERIAL = struct.pack(">8sii", b"\x82SNAPPY\0", 1, 1)
"""The header that snappy-java writes: a magic number, its version, and the oldest compatible version."""
XERIAL_MAGIC = XERIAL[:8]
XERIAL_BLOCK_BYTES = 32 * 1024
LZ4_HEADER = bytes.fromhex("04224d18 60 40 82")
"""The magic number; flags for version 1, independent blocks, no checksums and no size; blocks of 64 KiB; a checksum."""
LZ4_BLOCK_BYTES = 64 * 1024
LZ4_STORED = 1 << 31
"""The bit in the length of a block which says that the block is not compressed."""


def compress(codec: Compression, data: bytes) -> bytes:
    """Compress data in the framing that Apache Kafka reads."""
    return data if codec is Compression.NONE else _COMPRESS[codec](data)


def decompress(codec: Compression, data: bytes, bytes_max: int) -> bytes:
    """Decompress data. Raises CompressionError if it is invalid or decompresses to more than `bytes_max` bytes."""
    if codec is Compression.NONE:
        return data
    memory = np.empty(bytes_max, np.uint8).data
    try:
        length = _DECOMPRESS[codec](data, memory)
    except cramjam.DecompressionError as error:
        # Only its text shows that the error is a full buffer.
        if "write whole buffer" in str(error):
            raise CompressionError(f"{codec.name.lower()} of more than {bytes_max} bytes") from None
        raise CompressionError(f"no {codec.name.lower()}: {error}") from None
    return bytes(memory[:length])


def _compress_gzip(data: bytes) -> bytes:
    return bytes(cramjam.gzip.compress(data))


def _compress_zstd(data: bytes) -> bytes:
    return bytes(cramjam.zstd.compress(data))


def _compress_snappy(data: bytes) -> bytes:
    parts = [XERIAL]
    for start in range(0, len(data), XERIAL_BLOCK_BYTES):
        block = bytes(cramjam.snappy.compress_raw(data[start : start + XERIAL_BLOCK_BYTES]))
        parts += (len(block).to_bytes(4, "big"), block)
    return b"".join(parts)


def _compress_lz4(data: bytes) -> bytes:
    parts = [LZ4_HEADER]
    for start in range(0, len(data), LZ4_BLOCK_BYTES):
        plain = data[start : start + LZ4_BLOCK_BYTES]
        block = bytes(cramjam.lz4.compress_block(plain, store_size=False))
        if len(block) < len(plain):
            parts += (len(block).to_bytes(4, "little"), block)
        else:
            parts += ((len(plain) | LZ4_STORED).to_bytes(4, "little"), plain)
    return b"".join([*parts, bytes(4)])  # A block length of 0 ends the frame.


def _decompress_snappy(data: bytes, memory: memoryview) -> int:
    if not data.startswith(XERIAL_MAGIC):
        return _decompress_snappy_block(data, memory, 0)
    position = len(XERIAL)
    filled = 0
    while position < len(data):
        start = position + 4
        position = start + int.from_bytes(data[position:start], "big")
        if position > len(data):
            raise CompressionError(f"no snappy: a block ends at byte {position} of {len(data)}")
        filled = _decompress_snappy_block(data[start:position], memory, filled)
    return filled


def _decompress_snappy_block(block: bytes, memory: memoryview, filled: int) -> int:
    """Decompress a block into `memory` after the first `filled` bytes. Returns the new number of filled bytes."""
    end = filled + cramjam.snappy.decompress_raw_len(block)
    if end > len(memory):
        raise CompressionError(f"snappy of more than {len(memory)} bytes")
    return filled + cramjam.snappy.decompress_raw_into(block, memory[filled:end])


_COMPRESS: dict[Compression, Callable[[bytes], bytes]] = {
    Compression.GZIP: _compress_gzip,
    Compression.SNAPPY: _compress_snappy,
    Compression.LZ4: _compress_lz4,
    Compression.ZSTD: _compress_zstd,
}
_DECOMPRESS: dict[Compression, Callable[[bytes, memoryview], int]] = {
    Compression.GZIP: cramjam.gzip.decompress_into,
    Compression.SNAPPY: _decompress_snappy,
    Compression.LZ4: cramjam.lz4.decompress_into,
    Compression.ZSTD: cramjam.zstd.decompress_into,
}
