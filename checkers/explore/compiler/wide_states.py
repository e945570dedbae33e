"""Packs the successor of a wide state by changing only what the step has written.

The two records are compared in blocks of a cache line. Each field that differs is put into a copy of the packed state
before the step, and the hash is corrected for the word that has changed: see `scramble`.

Left out: states with bags or under symmetry, where one field can move all others. They are packed as a whole.
"""

from __future__ import annotations

from typing import Any

import numpy as np

from logproof.checkers.explore.compiler.bit_fields import offsets
from logproof.checkers.machine_code import ir, memory
from logproof.checkers.machine_code.arithmetic import mix
from logproof.checkers.machine_code.instructions import Instructions
from logproof.checkers.machine_code.intrinsics import copy_array, uint64
from logproof.checkers.machine_code.ir import I64
from logproof.checkers.machine_code.kernel import machine_code
from logproof.checkers.machine_code.kinds import ArrayOf, RecordOf, Value
from logproof.specs.language.instance import Instance

CHAINED_WORDS_MAX = 8
"""Up to this width, the words of a state are mixed into its hash one after the other. Wider states are wide."""
BLOCK_BYTES = 64
WORD, SHIFT, LOW, SPAN, MASK = range(5)
"""The columns of a table of fields. The word is -1 for a field that is not packed, such as a blank slot."""


@machine_code
def scramble(word: np.uint64, position: int) -> np.uint64:
    """The share of one word in the hash of a wide state, which is the mixed sum of these shares."""
    return mix(uint64(position + 1) * uint64(0x9E3779B97F4A7C15), word)


@machine_code
def sum_of_shares(row: Any) -> np.uint64:
    """The sum for a packed state."""
    total = uint64(0)
    for k in range(row.shape[0]):
        total += scramble(row[k], k)
    return total


def field_table(instance: Instance, bits: int) -> list[tuple[int, int, int, int, int]]:
    """For each number of an unpacked state, where it is packed."""
    where = dict(offsets(instance.struct, bits))
    table = [(-1, 0, 0, 0, 0)] * len(where)
    for slot in instance.packing.slots:
        scalar = slot.scalar
        place = (slot.word, slot.shift, scalar.low, scalar.high - scalar.low, (1 << scalar.bits) - 1)
        table[where[slot.path] * 8 // bits] = place
    return table


def numbers_of(code: Instructions, record: Value, bits: Value) -> Value:
    """An intrinsic: a record as an array of numbers of a constant number of bits."""
    del code
    assert isinstance(record.kind, RecordOf)
    element = np.dtype(f"i{bits.only.constant // 8}")
    return Value(ArrayOf(element, (record.kind.dtype.itemsize // element.itemsize,)), record.parts)


def blocks_differ(code: Instructions, left: Value, right: Value, block: Value) -> Value:
    """An intrinsic: whether two arrays differ in a block."""
    builder, kind = code.builder, ir.vector(I64, BLOCK_BYTES // 8)
    distance = builder.mul(block.only, I64(BLOCK_BYTES))
    a, b = (builder.load(memory.offset(builder, one.only, distance), typ=kind, align=1) for one in (left, right))
    lanes = builder.bitcast(builder.icmp_unsigned("!=", a, b), ir.integer(BLOCK_BYTES // 8))
    return code.number(builder.icmp_unsigned("!=", lanes, lanes.type(0)))


@machine_code
def repack(before: Any, after: Any, fields: Any, packed: Any, row: Any) -> tuple[np.uint64, int]:
    """Write the packed form of `after` into `row`, given that of `before`. Raises OverflowError for a field's range.

    Each of the two states is a pair of arrays, which have its memory as words and as numbers. Returns what is added to
    the sum of shares, and whether the state has changed.
    """
    copy_array(row, packed)
    added, is_changed = uint64(0), 0
    in_word = before[1].shape[0] // before[0].shape[0]
    block = next_difference(before[0], after[0], 0)
    while block >= 0:
        for word in range(block * BLOCK_BYTES // 8, (block + 1) * BLOCK_BYTES // 8):
            if before[0][word] != after[0][word]:
                for k in range(word * in_word, min((word + 1) * in_word, fields.shape[0])):
                    if before[1][k] != after[1][k] and fields[k, WORD] >= 0:
                        added += put_field(row, fields[k], after[1][k])
                        is_changed = 1
        block = next_difference(before[0], after[0], block + 1)
    return added, is_changed


@machine_code
def next_difference(left: Any, right: Any, first: int) -> int:
    """The first block from a given one on in which two arrays of words differ, or -1."""
    for block in range(first, left.shape[0] * 8 // BLOCK_BYTES):
        if blocks_differ(left, right, block):  # type: ignore[call-arg, arg-type, truthy-bool]
            return block
    return -1


@machine_code
def put_field(row: Any, field: Any, value: int) -> np.uint64:
    """Change one field of a packed state. Returns what is added to the sum of shares."""
    coded, shift = uint64(value - field[LOW]), uint64(field[SHIFT])
    if coded > uint64(field[SPAN]):
        raise OverflowError
    old = row[field[WORD]]
    row[field[WORD]] = new = (old & ~(uint64(field[MASK]) << shift)) | (coded << shift)
    return scramble(new, field[WORD]) - scramble(old, field[WORD])
