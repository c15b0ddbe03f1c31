"""Detours: while the link to a node is down, a pod connects to that node through a third one.

In: the pod's direct links, at every sweep of `links.py`. Out: a second link to the node, whose
frames the third node passes on (`relay.py`). Nothing above the transport can tell the two apart,
so one cut link costs Raft, indexes, transactions and gateways only the time to notice it.
Invariants: only a node that has offered it in its HELLO is asked, so a release never is; a detour
has one hop; when the direct link is back, the detour stays until its requests are answered.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Generic, Protocol, TypeVar

from stator_node.engine.transport.frame_format import Hello

# The pause between two tries doubles, because the node is most often dead and not cut off.
PAUSE_SECONDS_MIN = 0.25
PAUSE_SECONDS_MAX = 2.0


class AnyLink(Protocol):
    """What detours need of `links.Link`."""

    node_id: str
    is_up: bool
    has_failed: bool
    peer: Hello | None

    @property
    def has_requests(self) -> bool: ...
    @property
    def has_ended(self) -> bool: ...
    def sweep(self, now: float, *, pings: bool) -> None: ...
    def close(self) -> None: ...


Link = TypeVar("Link", bound=AnyLink)


class Detours(Generic[Link]):
    """The detours of one pod, by the id of the node that they lead to."""

    def __init__(
        self, zone: str, direct: Mapping[str, Link], begin: Callable[[str, Link], Link]
    ) -> None:
        """`direct` is kept by the caller. `begin` connects to a node through another's link."""
        self.links: dict[str, Link] = {}
        self._zone = zone
        self._direct = direct
        self._begin = begin
        self._tries: dict[str, tuple[int, float]] = {}  # how many have failed, and the next's time

    def sweep(self, now: float) -> None:
        """End the detours that are not needed any more, and try those that are."""
        for node_id, detour in tuple(self.links.items()):
            detour.sweep(now, pings=True)
            is_needless = self._direct[node_id].is_up and not detour.has_requests
            if detour.has_ended or is_needless:
                self.links.pop(node_id).close()
            elif detour.is_up:
                self._tries.pop(node_id, None)
        for node_id, link in self._direct.items():
            if link.is_up:
                self._tries.pop(node_id, None)
            elif link.has_failed and node_id not in self.links:
                self._try(link, now)

    def end(self, node_id: str) -> None:
        """The node is gone for good, or this pod ends."""
        self._tries.pop(node_id, None)
        if (detour := self.links.pop(node_id, None)) is not None:
            detour.close()

    def _try(self, down: Link, now: float) -> None:
        tries, due = self._tries.get(down.node_id, (0, now))
        if now < due or (down.peer is not None and down.peer.role != "node"):
            return
        if relays := self._relays_to(down):
            pause = min(PAUSE_SECONDS_MAX, PAUSE_SECONDS_MIN * 2 ** min(tries, 8))
            self._tries[down.node_id] = tries + 1, now + pause
            self.links[down.node_id] = self._begin(down.node_id, relays[tries % len(relays)])

    def _relays_to(self, down: Link) -> list[Link]:
        """The nodes to try in turn. A third zone comes first, since a cut may part two zones."""
        ends = {self._zone, down.peer.zone if down.peer else None}
        by_zone: dict[str, list[Link]] = {}
        for link in self._direct.values():
            if link.is_up and link.peer is not None and link.peer.relays:
                by_zone.setdefault(link.peer.zone, []).append(link)
        # One node of each zone, then the second of each, and so on.
        ranked = [
            (rank, zone in ends, link)
            for zone, links in by_zone.items()
            for rank, link in enumerate(links)
        ]
        return [link for _, _, link in sorted(ranked, key=lambda each: each[:2])]
