"""Bounds: the positions among the stored keys of one table or index at which partitions meet.

A bound is a hash and a *rest*: the bytes that follow the hash in a stored key (`key_format.py`).
A table is cut only between hashes, so its bounds have no rest. A global index may be cut anywhere.
Invariant: bounds compare as their stored keys do.
"""

from __future__ import annotations

from typing import Final

from stator_core.model.keys.key_format import (
    HASH_BYTES,
    HASH_SPACE,
    IDENTIFIER_BYTES,
    PREFIX_BYTES,
    hash_of,
    identifier_of,
)

type Bound = tuple[int, bytes]

FIRST_BOUND: Final[Bound] = (0, b"")
LAST_BOUND: Final[Bound] = (HASH_SPACE, b"")
_HASH_DIGITS: Final = 17  # enough for 2**64


def bound_of(key: bytes) -> Bound:
    """Return the bound at which a stored key lies."""
    return hash_of(key), key[PREFIX_BYTES:]


def bounds_of(start: bytes, end: bytes) -> tuple[Bound, Bound]:
    """Return the bounds of the stored keys [start, end), which may end with their table."""
    low = bound_of(start.ljust(PREFIX_BYTES, b"\0"))
    if identifier_of(end) != identifier_of(start):
        return low, LAST_BOUND
    return low, bound_of(end.ljust(PREFIX_BYTES, b"\0"))


def bound_key(identifier: int, bound: Bound) -> bytes:
    """Return the least stored key of a table or global index at or after a bound."""
    place, rest = bound
    if place == HASH_SPACE:
        return (identifier + 1).to_bytes(IDENTIFIER_BYTES, "big")
    return identifier.to_bytes(IDENTIFIER_BYTES, "big") + place.to_bytes(HASH_BYTES, "big") + rest


def bound_between(left: bytes, right: bytes) -> Bound:
    """Return the shortest bound that lies above the stored key `left`, and not above `right`."""
    assert left < right
    shared = 0
    while shared < len(left) and left[shared] == right[shared]:
        shared += 1
    return bound_of(right[: max(shared + 1, PREFIX_BYTES)])


def bound_text(bound: Bound) -> str:
    """Return a bound in hexadecimal, for JSON, whose numbers are too small for a hash."""
    return (bound[0].to_bytes(HASH_BYTES + 1, "big") + bound[1]).hex()[1:]


def bound_from_text(text: str) -> Bound:
    """Read what `bound_text` wrote. Raises ValueError."""
    return int(text[:_HASH_DIGITS], 16), bytes.fromhex(text[_HASH_DIGITS:])
