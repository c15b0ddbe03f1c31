"""Remembers which records of the catalog the latest writes have changed, for gateways' reads.

A replica keeps this in memory, and notes a write when it proposes it. Invariant: a version names
one write for ever. So a note is never wrong: if its write is lost, no head ever has its version.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

# The names of the catalog's records: `tables/catalog.py` of the node.
NAMED_PREFIX: Final = b"table/"
DELETED_PREFIX: Final = b"deleted/"
REVISIONS_NAME: Final = b"revisions"
WRITES_MAX: Final = 1_000


def is_of_catalog(name: bytes) -> bool:
    return name.startswith((NAMED_PREFIX, DELETED_PREFIX)) or name == REVISIONS_NAME


class CatalogChanges:
    def __init__(self) -> None:
        # By the version that a write has made: the version before it, and the write's stored keys.
        self._writes: dict[str, tuple[str, tuple[bytes, ...]]] = {}

    def note(self, before: str, after: str, keys: Iterable[bytes]) -> None:
        self._writes[after] = before, tuple(keys)
        if len(self._writes) > WRITES_MAX:
            del self._writes[next(iter(self._writes))]

    def keys_between(self, known: str, present: str) -> set[bytes] | None:
        """Return the keys that were written since `known`, or None if that is not remembered."""
        keys: set[bytes] = set()
        while present != known:
            if present not in self._writes:
                return None
            present, written = self._writes[present]
            keys.update(written)
        return keys
