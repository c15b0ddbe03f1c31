"""Encodes a value as pieces of a similar one, for version 2 of `entry_format.py`.

    for each piece   start u32 | length u32 | the bytes themselves, if start is FFFFFFFF

Any other start is a position in the base. The search suits a change record, whose base is the new
item: the record begins with an older image of that item, and ends with the item itself. It compares
whole blocks, and at most BLOCKS_MAX of them, so values without any likeness cost little. For a
small value that would cost more than it saves, so `encode_copy` looks only for the item itself.
"""

from __future__ import annotations

from collections.abc import Callable
from struct import Struct
from typing import Final

BLOCK_BYTES_MIN: Final = 2_048
BLOCKS_MAX: Final = 96
SHIFT_BYTES_MAX: Final = 4_096  # how far from its expected position a block is looked for
_PROBE_BYTES: Final = 64
_PIECE: Final = Struct(">II")
_PIECE_BYTES: Final[int] = _PIECE.size
_pack_piece: Final = _PIECE.pack
_unpack_piece: Final[Callable[[bytes, int], tuple[int, int]]] = _PIECE.unpack_from
_LITERAL: Final = 0xFFFFFFFF


def encode(base: bytes, value: bytes) -> bytes:
    """Return a delta from which `decode` makes `value` again."""
    step = max(BLOCK_BYTES_MIN, len(value) // BLOCKS_MAX + 1)
    parts: list[bytes] = []
    shift, shift_at_end = 0, len(base) - len(value)
    for position in range(0, len(value), step):
        block = value[position : position + step]
        start = _find(base, block, position + shift)
        if start is None and shift != shift_at_end:
            start = _find(base, block, position + shift_at_end)
        if start is None:
            parts += (_pack_piece(_LITERAL, len(block)), block)
        else:
            shift = start - position
            parts.append(_pack_piece(start, len(block)))
    return b"".join(parts)


def encode_copy(base: bytes, start: int, value: bytes) -> bytes | None:
    """Return a delta if `base[start:]` stands whole at or near the end of `value`, or else None."""
    copy = base[start:]
    last = len(value) - len(copy)
    if last < 0:
        return None
    at = value.rfind(copy[:_PROBE_BYTES], max(0, last - _PROBE_BYTES), last + _PROBE_BYTES)
    if at < 0 or not value.startswith(copy, at):
        return None
    delta = _pack_piece(_LITERAL, at) + value[:at] + _pack_piece(start, len(copy))
    if at == last:
        return delta
    return delta + _pack_piece(_LITERAL, last - at) + value[at + len(copy) :]


def _find(base: bytes, block: bytes, expected: int) -> int | None:
    if expected >= 0 and base.startswith(block, expected):
        return expected
    low, high = max(0, expected - SHIFT_BYTES_MAX), max(0, expected + SHIFT_BYTES_MAX)
    start = base.find(block[:_PROBE_BYTES], low, high)
    return start if start >= 0 and base.startswith(block, start) else None


def decode(base: bytes, delta: bytes) -> bytes:
    """Rebuild a value. Raises ValueError if the delta is cut short or reaches beyond its base."""
    parts, position = [], 0
    while position < len(delta):
        if position + _PIECE_BYTES > len(delta):
            raise ValueError("a delta ends within a piece")
        start, length = _unpack_piece(delta, position)
        position, source = position + _PIECE_BYTES, base
        if start == _LITERAL:
            source, start, position = delta, position, position + length
        if start + length > len(source):
            raise ValueError("a piece of a delta is out of bounds")
        parts.append(source[start : start + length])
    return b"".join(parts)
