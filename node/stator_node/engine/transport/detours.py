"""Detours: while the link to a node is down, a pod connects to that node through a third one.

The promise: one network partition costs Raft, indexes, transactions and gateways only the time to
notice it. Quorums alone would not do: a gateway must reach every leader, and a table's leader its
index's.

A detour is an ordinary `Link`, whose frames the third node passes on unread (`relay.py`). Its
PINGs and answers come from the receiver, and its requests end as unknown when it breaks, so nothing
above the transport can tell the two apart. That needs the relay to pass on every frame or close
both connections: had it dropped an append and passed on the next PING, a follower would believe
that it is current (`replicas/peer_contact.py`). See "Detours" in docs/design/network.md.

A try only asks the third node whether it reaches the receiver, over the link that is up. So a dead
node costs no connection and no TLS handshake.

Invariants: a detour has one hop, which is a storage node; when the direct link is back, the detour
stays until its requests are answered.
"""

from __future__ import annotations

import math
import zlib
from collections.abc import Callable, Mapping
from dataclasses import dataclass
from typing import Protocol

from stator_node.engine.transport.frame_format import Hello

# The pause between two tries doubles, because the node is most often dead and not cut off.
PAUSE_SECONDS_MIN = 0.25
PAUSE_SECONDS_MAX = 2.0
# After this many tries without a sign that the node runs, the pause grows with the pool, since
# every pod tries every dead node. With up to six links it stays as it is.
TRIES_UNTIL_DEAD = 6
PAUSE_SECONDS_PER_LINK = 1 / 3
# After this many the node has probably been removed; gateways are not notified of removals.
TRIES_UNTIL_GONE = 300
PAUSE_SECONDS_GONE = 600.0
TRIES_PER_SWEEP = 8


class AnyLink(Protocol):
    """What detours need of `link.Link`."""

    node_id: str
    is_up: bool
    has_failed: bool
    peer: Hello | None

    @property
    def has_requests(self) -> bool: ...
    @property
    def has_ended(self) -> bool: ...
    def sweep(self, now: float, *, pings: bool) -> None: ...
    def ask_to_relay(self, node_id: str, now: float) -> None: ...
    def close(self) -> None: ...


@dataclass(slots=True)
class Tries:
    """The tries to reach one node since it was last reached."""

    spread: int  # a hash of the ids of both ends, so that pairs differ in relays and pauses
    count: int = 0
    since_sign: int = 0  # how many of them came after the latest sign that the node runs
    latest_at: float = -math.inf

    def due(self, links: int) -> float:
        """Return the time of the next try, for a pod with `links` direct links."""
        pause = min(PAUSE_SECONDS_MAX, PAUSE_SECONDS_MIN * 2.0 ** min(self.count - 1, 8))
        if self.since_sign >= TRIES_UNTIL_GONE:
            pause = PAUSE_SECONDS_GONE
        elif self.since_sign >= TRIES_UNTIL_DEAD:
            pause = max(pause, links * PAUSE_SECONDS_PER_LINK * (1 + self.spread / 2**32) / 2)
        return self.latest_at + pause


class Detours[Link: AnyLink]:
    """The detours of one pod, by the id of the node that they lead to."""

    def __init__(
        self, own: Hello, direct: Mapping[str, Link], connect: Callable[[str, Link], Link]
    ) -> None:
        """`direct` is kept by the caller. `connect` calls a node through another's link."""
        self.links: dict[str, Link] = {}
        self._own = own
        self._direct = direct
        self._connect = connect
        self._tries: dict[str, Tries] = {}

    def sweep(self, now: float) -> None:
        """End the detours that are not needed any more, and try those that are."""
        for node_id, detour in tuple(self.links.items()):
            detour.sweep(now, pings=True)
            is_needless = self._direct[node_id].is_up and not detour.has_requests
            if detour.has_ended or is_needless:
                self.links.pop(node_id).close()
            elif detour.is_up:
                self._tries.pop(node_id, None)
        self.try_needed(now)

    def try_needed(self, now: float) -> None:
        """Try the detours that are due, to nodes whose direct link is down."""
        due: list[tuple[Link, Tries]] = []
        for node_id, link in self._direct.items():
            if link.is_up:
                self._tries.pop(node_id, None)
            elif link.has_failed and node_id not in self.links:
                tries = self._tries_of(node_id)
                is_node = link.peer is None or link.peer.role == "node"
                if is_node and now >= tries.due(len(self._direct)):
                    due.append((link, tries))
        if len(due) > TRIES_PER_SWEEP:  # Dead nodes must not delay one that was just cut off.
            due.sort(key=lambda each: each[1].since_sign)
        for link, tries in due[:TRIES_PER_SWEEP]:
            self._try(link, tries, now)

    def begin(self, node_id: str, relay: Link) -> None:
        """Connect through a relay that says it reaches the node, if a detour is still needed."""
        direct = self._direct.get(node_id)
        if direct is not None and not direct.is_up and node_id not in self.links:
            self.links[node_id] = self._connect(node_id, relay)

    def note_sign_of_life(self, node_id: str) -> None:
        """Shorten the pauses between tries again, because the node seems to run."""
        if (tries := self._tries.get(node_id)) is not None:
            tries.since_sign = 0

    def end(self, node_id: str) -> None:
        """Close and forget the detour to a node, when it is gone for good or this pod ends."""
        self._tries.pop(node_id, None)
        if (detour := self.links.pop(node_id, None)) is not None:
            detour.close()

    def _tries_of(self, node_id: str) -> Tries:
        if node_id not in self._tries:
            self._tries[node_id] = Tries(zlib.crc32(f"{self._own.sender_id} {node_id}".encode()))
        return self._tries[node_id]

    def _try(self, down: Link, tries: Tries, now: float) -> None:
        if relays := self._relays_to(down, tries.spread):
            relays[tries.count % len(relays)].ask_to_relay(down.node_id, now)
            tries.count += 1
            tries.since_sign += 1
            tries.latest_at = now

    def _relays_to(self, down: Link, spread: int) -> list[Link]:
        """Return the relays to try in turn. A third zone is first, as a cut may part two zones."""
        ends = {self._own.zone, down.peer.zone if down.peer else None}
        by_zone: dict[str, list[Link]] = {}
        for link in self._direct.values():
            if link.is_up and link.peer is not None and link.peer.role == "node":
                by_zone.setdefault(link.peer.zone, []).append(link)
        # One node of each zone, then the second of each, and so on. `spread` chooses the first.
        ranked = [
            ((rank + spread) % len(links), zone in ends, link)
            for zone, links in by_zone.items()
            for rank, link in enumerate(links)
        ]
        return [link for _, _, link in sorted(ranked, key=lambda each: each[:2])]
