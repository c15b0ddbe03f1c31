"""How a cache node knows that its entries still hold: the Protocol, and that of one process.

In a cluster it is `subscription.py`.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from stator_core.features.cache.contents import Contents
from stator_core.features.cache.leases import Lease
from stator_core.features.cache.messages import stored_digest
from stator_core.features.cache.rules import CacheNode
from stator_core.model.keys.key_format import hash_of, identifier_of
from stator_node.engine.commit.group_commit import Group, GroupCommit
from stator_node.pending import Pending


class Hashes(NamedTuple):
    """The range of hashes [start, end) of a table or global index."""

    identifier: int
    start: int
    end: int


def hashes_of(key: bytes) -> Hashes:
    place = hash_of(key)
    return Hashes(identifier_of(key), place, place + 1)


class Freshness(Protocol):
    def leases(self, hashes: Hashes) -> tuple[Lease, ...] | None:
        """Return the leases that an entry of these hashes needs, or None unless all are running."""

    def acquire(self, hashes: Hashes) -> Pending[None] | None:
        """Ask for the leases. The result resolves soon, granted or not; None if nobody is asked."""

    def tell(self, keys: Sequence[bytes]) -> Pending[None] | None:
        """Have the cache's other nodes drop these items. Resolves soon; None if there are none."""

    def others(self) -> list[CacheNode]: ...


class OneProcess:
    """Freshness in one process: writes outdate entries before they are answered, without leases."""

    def __init__(self, commit: GroupCommit, contents: Contents) -> None:
        self._contents = contents
        if contents.rules.is_fresh:
            commit.on_written.append(self._written)
            commit.on_reopened.append(contents.clear)

    def leases(self, hashes: Hashes) -> tuple[Lease, ...]:
        return ()

    def acquire(self, hashes: Hashes) -> None:
        return None

    def tell(self, keys: Sequence[bytes]) -> None:
        return None

    def others(self) -> list[CacheNode]:
        return []

    def _written(self, group: Group) -> None:
        if not self._contents.is_empty:
            for family, key, stored in group.operations:
                if family == "items":
                    self._contents.changed(key, stored_digest(stored))
