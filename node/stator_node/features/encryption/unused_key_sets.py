"""Finds the key sets that a directory no longer needs: no table, index or entry uses them.

A deleted table leaves entries behind for a while: its stream, its transactions' tokens, the logs of
its replicas. So the entries are asked, not only the descriptors. Raises StorageFailed.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from stator_core.model.formats.transaction_format import KINDS
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, successor
from stator_node.features.encryption.data_keys import FOLDER_KEY_SET, key_set_of
from stator_node.features.encryption.key_layout import ENCRYPTED
from stator_node.features.encryption.owners import Owners
from stator_node.interfaces import Family, SeekingStore

ENTRIES_MAX: Final = 1_000  # At most so many entries of one partition are read.
_PARTITION_BYTES: Final = 8
# What stands before a table's identifier, and what behind a partition's.
_BY_TABLE: Final[tuple[tuple[Family, bytes], ...]] = (
    ("items", b""),
    ("indexes", b""),
    *(("transactions", kind) for kind in KINDS),
)
_BY_PARTITION: Final[tuple[tuple[Family, bytes], ...]] = (
    ("changes", b""),
    ("expiries", b""),
    ("log", b"E"),
)


def unused(below: SeekingStore, owners: Owners, numbers: set[int]) -> set[int]:
    """Return those of these key sets that nothing uses. `below` has the encrypted entries."""
    live = owners.names().keys()
    found = {each for each in numbers - live - {FOLDER_KEY_SET} if not _has_entries(below, each)}
    for family, kind in _BY_PARTITION:
        for prefix in _partitions(below, family) if found else ():
            if owners.of_partition.get(int.from_bytes(prefix[len(ENCRYPTED) :], "big")) in live:
                continue
            # A partition is of one table. Entries that came before that was known are the
            # directory's.
            cursor = below.cursor(family, prefix + kind, successor(prefix + kind))
            for count, (_, encrypted) in enumerate(cursor):
                if key_set_of(encrypted) != FOLDER_KEY_SET:
                    found.discard(key_set_of(encrypted))
                    break
                if count == ENTRIES_MAX:
                    return set()
    return found


def _has_entries(below: SeekingStore, number: int) -> bool:
    for family, head in _BY_TABLE:
        prefix = ENCRYPTED + head + number.to_bytes(IDENTIFIER_BYTES, "big")
        if below.cursor(family, prefix, successor(prefix)).take(1):
            return True
    return False


def _partitions(below: SeekingStore, family: Family) -> Iterator[bytes]:
    start, end = ENCRYPTED, ENCRYPTED + ENCRYPTED
    while start < end and (found := below.cursor(family, start, end).take(1)):
        prefix = found[0][0][: len(ENCRYPTED) + _PARTITION_BYTES]
        yield prefix
        start = successor(prefix)
