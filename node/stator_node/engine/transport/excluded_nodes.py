"""The storage nodes that are excluded from a pool for good. Only a migrated pool has any.

A process has one such set, which all its HELLOs share and carry. So two processes know each other's
before any other frame passes between them. The set only grows, and storage nodes store it.

Two such nodes are still a majority of their old groups, and their machines may start again. One
that finds its own id in a HELLO exits with `NodeExcluded`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator


class ExcludedNodes(Collection[str]):
    def __init__(self, node_ids: Iterable[str] = ()) -> None:
        self._node_ids = set(node_ids)
        self._listeners: list[Callable[[str], None]] = []

    def __contains__(self, node_id: object) -> bool:
        return node_id in self._node_ids

    def __iter__(self) -> Iterator[str]:
        return iter(sorted(self._node_ids))

    def __len__(self) -> int:
        return len(self._node_ids)

    def listen(self, listener: Callable[[str], None]) -> None:
        """Call `listener` with each node that is added from now on."""
        self._listeners.append(listener)

    def learn(self, of_peer: Iterable[str]) -> bool:
        """Adopt a peer's set. Return False, and adopt nothing, if neither contains the other.

        Two parts of the pool have then excluded each other, and joining the sets would stop both.
        """
        if (node_ids := set(of_peer)) > self._node_ids:
            self.add(node_ids)
        return node_ids <= self._node_ids

    def add(self, node_ids: Iterable[str]) -> None:
        added = sorted(set(node_ids) - self._node_ids)
        self._node_ids.update(added)
        for node_id in added:
            for listener in self._listeners:
                listener(node_id)
