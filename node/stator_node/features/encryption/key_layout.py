"""The layout of stored keys in plaintext and encrypted form. Version 1.

    plain     head | table u32 | hash u64 | partition key | rest
    encrypted `ENCRYPTED` | head | table u32 | hash u64 | token | rest

Table and hash are the *anchor*. The head is empty for items and index entries, the partition and
second of an expiry entry, and the kind of a lock or tombstone. Other keys only get `ENCRYPTED`
before them. No plain key begins so: encrypted and plain entries lie apart while a directory is
migrated.

No descriptor is needed to find the partition key: it is the shortest run of components that has
the hash, with a local index's identifier before it. So none is the beginning of another, and keys
of one anchor compare as (partition key, rest) do. Without such a run it is all that follows.

A global index's entry keeps the table's key plain, or each page would need sorting. RocksDB keeps
the bounds of a deleted range in its log and manifest, and an index's bound may hold a partition
key. So bounds are encrypted too, or moved to a key that is stored already.
"""

from __future__ import annotations

import heapq
from contextlib import suppress
from typing import Final

from xxhash import xxh3_64_digest

from stator_core.model.formats.transaction_format import (
    DECISION,
    KINDS,
    LOCK,
    MEMO,
    REGION_LOG,
    TOMBSTONE,
)
from stator_core.model.keys.key_format import HASH_BYTES, IDENTIFIER_BYTES, PREFIX_BYTES, end_of
from stator_node.interfaces import Family

ENCRYPTED: Final = b"\xff" * 8
HASHED_MAX: Final = 4  # attributes in the partition key of a global index
_TERMINATOR: Final = b"\x00\x01"
_NUMBER_SIGNS: Final = (b"\x01", b"\x02", b"\x03")
_ANCHOR_ENDS: Final = {
    "items": PREFIX_BYTES,
    "indexes": PREFIX_BYTES,
    "expiries": 16 + PREFIX_BYTES,
}
WITHOUT_ANCHORS: Final = frozenset(("changes", "log"))
# These records have an anchor and then ids, but no partition key. Their keys stay readable.
WITH_IDS: Final = (DECISION, MEMO, REGION_LOG)
_IDS_BYTES_MAX: Final = 24
_POSITION_BYTES_MAX: Final = 18  # of a bound among log entries or change records
# What a value is bound to. `meta` and `transactions` are one column family, told apart by key.
FAMILY_TAGS: Final[dict[Family, bytes]] = {
    "items": b"i",
    "indexes": b"x",
    "changes": b"c",
    "expiries": b"e",
    "transactions": b"m",
    "meta": b"m",
    "log": b"l",
}


def anchor_end(family: Family, key: bytes) -> int:
    """Return where a key's partition key begins, or 0 if it has none."""
    end = _ANCHOR_ENDS.get(family, 0)
    if not end and FAMILY_TAGS[family] == b"m" and key.startswith((LOCK, TOMBSTONE)):
        end = key.index(b"/") + 1 + PREFIX_BYTES
    return end if len(key) >= end else 0


def check_known(family: Family, key: bytes) -> None:
    """Raise ValueError if more of a key or bound would stay readable than its layout explains.

    The keys of `meta` are names, which the manual lists as readable.
    """
    if family in _ANCHOR_ENDS or family == "meta":
        return
    if family in WITHOUT_ANCHORS:
        is_known = len(key) <= _POSITION_BYTES_MAX
    elif key.startswith(WITH_IDS):
        is_known = len(key.partition(b"/")[2]) <= PREFIX_BYTES + _IDS_BYTES_MAX
    else:  # A bound may lie between the kinds.
        is_known = key.startswith((LOCK, TOMBSTONE)) or len(key) <= len(TOMBSTONE)
    if not is_known:
        raise ValueError(f"a key of {family} has an unknown layout: add it to key_layout.py")


def anchor_before(family: Family, bound: bytes) -> bytes:
    """Return a bound's anchor if more follows, as the partition key does in an index's cut."""
    end = anchor_end(family, bound)
    if family == "transactions" and bound.startswith(WITH_IDS):
        end = bound.index(b"/") + 1 + PREFIX_BYTES
    return bound[:end] if end < len(bound) else b""


def table_in(family: Family, key: bytes) -> int | None:
    """Return the identifier of the table or global index that a key names, if it names one."""
    end = anchor_end(family, key)
    if not end and FAMILY_TAGS[family] == b"m" and key.startswith(KINDS):
        end = key.index(b"/") + 1 + PREFIX_BYTES
    if not 0 < end <= len(key):
        return None
    return int.from_bytes(key[end - PREFIX_BYTES : end - HASH_BYTES], "big")


def partition_key_end(family: Family, key: bytes, at: int) -> int:
    """Return the end of the partition key at `at`, or 0 if no run of components has the hash."""
    place = key[at - HASH_BYTES : at]
    if family != "indexes":
        return _run_end(key, at, place)
    # The entry of a local index, or the tombstone of a global one.
    ends = _run_end(key, at + IDENTIFIER_BYTES, place), _run_end(key, at, place)
    return min(filter(None, ends), default=0)


def text_key_end(key: bytes) -> int:
    """Return an item's `partition_key_end` quickly if its partition key is usual text, else 0."""
    end = key.find(_TERMINATOR, PREFIX_BYTES) + 2
    if end == 1 or key[PREFIX_BYTES : PREFIX_BYTES + 1] in _NUMBER_SIGNS:
        return 0
    is_whole = xxh3_64_digest(b"S" + key[PREFIX_BYTES:end]) == key[IDENTIFIER_BYTES:PREFIX_BYTES]
    return end if is_whole else 0


def _run_end(key: bytes, at: int, place: bytes) -> int:
    if key[at : at + 1] in _NUMBER_SIGNS:
        end = _number_end(key, at)
        # Text that reads as a number too may end sooner.
        if (
            end
            and key.find(_TERMINATOR, at, end) < 0
            and xxh3_64_digest(b"N" + key[at:end]) == place
        ):
            return end
    elif (end := key.find(_TERMINATOR, at) + 2) > 1 and xxh3_64_digest(b"S" + key[at:end]) == place:
        return end
    runs = [(at, 0, b"")]  # end, components, and those with their types
    while runs:
        end, count, typed = heapq.heappop(runs)
        if count and xxh3_64_digest(typed) == place:
            return end
        if count < HASHED_MAX:
            if (after := key.find(_TERMINATOR, end) + 2) > 1:
                heapq.heappush(runs, (after, count + 1, typed + b"S" + key[end:after]))
                heapq.heappush(runs, (after, count + 1, typed + b"B" + key[end:after]))
            if key[end : end + 1] in _NUMBER_SIGNS and (after := _number_end(key, end)):
                heapq.heappush(runs, (after, count + 1, typed + b"N" + key[end:after]))
    return 0


def _number_end(key: bytes, at: int) -> int:
    with suppress(ValueError):
        return end_of(("N",), key, at)
    return 0
