"""Last writer wins: the version of an item of a global table, and of its deletion.

A version is the timestamp and the Region's number in an item's header. A deleted item leaves them
in a tombstone. Invariant: a write beats what it replaces here, whatever any clock says. So no clock
has to follow another Region's, and a wrong one there moves no stream or backup here.

The version of an expiry is as old as its item, so it does not say how long the tombstone must be
kept. Such a tombstone also stores when the item expired.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from stator_core.model.formats import item_format
from stator_core.model.formats.change_format import Version
from stator_core.model.formats.entry_format import StoredWrite
from stator_core.model.formats.transaction_format import TOMBSTONE, read_tombstone, tombstone_write

NEVER_WRITTEN: Final[Version] = 0, 0


def version_of(
    key: bytes, stored: bytes | None, record: Callable[[bytes], bytes | None]
) -> Version:
    """Return the version of a verified stored item, or else of its tombstone. Raises Damaged."""
    if stored is not None:
        return item_format.version_of(stored)
    tombstone = record(TOMBSTONE + key)
    return NEVER_WRITTEN if tombstone is None else read_tombstone(TOMBSTONE + key, tombstone)


def following(replaced: Version, stamp: int, region: int, *, by_service: bool) -> Version:
    """Return a new write's version.

    An expiry gets the least that will do, so that a client's write elsewhere beats it.
    """
    least = replaced[0] + 1
    return (least, 0) if by_service else (max(least, stamp), region)


def is_expiry(deletion: Version) -> bool:
    """Return whether the deletion with this version was made by time to live."""
    return deletion[1] == 0


def tombstone_writes(
    key: bytes,
    version: Version,
    replaced: Version,
    *,
    existed: bool,
    exists: bool,
    expired_at: int = 0,
) -> list[StoredWrite]:
    if not exists:
        return [tombstone_write(key, version, expired_at)]
    return [] if existed or replaced == NEVER_WRITTEN else [("transactions", TOMBSTONE + key, None)]
