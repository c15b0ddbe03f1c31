"""A cache node's side of `subscribers.py`: takes storage nodes' changes, and renews its leases.

One request waits at each storage node until that has news. A lease is requested from the leader
when a read needs it, and renewed while it is used. Invariant: a grant takes effect only after the
changes in the same answer are applied.
"""

from __future__ import annotations

import asyncio
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from functools import partial
from typing import Final

from stator_core.engine.partitions.descriptor import PartitionDescriptor
from stator_core.features.cache import messages
from stator_core.features.cache.contents import Contents
from stator_core.features.cache.leases import Lease, Leases
from stator_core.features.cache.messages import Member, News, Watch
from stator_core.features.cache.rules import CacheNode
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.transport.frame_format import Status
from stator_node.features.cache.counters import Counters
from stator_node.features.cache.freshness import Hashes, hashes_of
from stator_node.features.cache.subscriber import HELD_SECONDS
from stator_node.features.cache.subscribers import CONFIRM_SECONDS, LISTED_SECONDS, TELL_SECONDS
from stator_node.interfaces import Clock
from stator_node.pending import Pending, all_ended

ROUND_SECONDS: Final = 0.25
REFUSED_SECONDS: Final = 0.25  # how long reads wait before they ask again for a refused lease
WAY_SECONDS: Final = 0.25  # allowed for the round trip, on top of the storage node's own wait


@dataclass(slots=True)
class Source:
    """What is known of one storage node."""

    session: str = ""
    position: int = 0
    is_watched: bool = False  # A request waits there.
    heard_at: float = 0.0
    nodes: Sequence[CacheNode] = ()


@dataclass(slots=True)
class Asking:
    """A request for leases under way, with the reads that wait for it."""

    partitions: list[int]
    waiting: list[Pending[None]] = field(default_factory=list)


class Subscription:
    """A `freshness.Freshness` that holds leases from storage nodes.

    `member` may change, and storage nodes hear of that within a second.
    """

    def __init__(
        self,
        view: ClusterView,
        clock: Clock,
        contents: Contents,
        counters: Counters,
        member: Member,
    ) -> None:
        self.member = member
        self.held = Leases()
        self._counters = counters
        self._view = view
        self._clock = clock
        self._contents = contents
        self._sources: dict[str, Source] = {}
        self._asking: dict[int, Asking] = {}  # by partition
        self._refused_until: dict[int, float] = {}
        self._has_left = False

    def leases(self, hashes: Hashes) -> tuple[Lease, ...] | None:
        if not self._contents.rules.is_fresh:
            return ()
        ids = [each.partition_id for each in self._view.partitions_of(*hashes)]
        return self.held.over(ids, hashes.start, hashes.end, self._clock.monotonic())

    def acquire(self, hashes: Hashes) -> Pending[None] | None:
        now = self._clock.monotonic()
        lacking = [
            each
            for each in self._view.partitions_of(*hashes)
            if not self.held.is_running(each.partition_id, now)
        ]
        if any(self._refused_until.get(each.partition_id, 0.0) > now for each in lacking):
            return None
        self._ask_for(lacking)
        under_way = (self._asking.get(each.partition_id) for each in lacking)
        waits = []
        for asking in {id(each): each for each in under_way if each is not None}.values():
            waits.append(Pending[None]())
            asking.waiting.append(waits[-1])
        return all_ended(waits) if waits else None

    def tell(self, keys: Sequence[bytes]) -> Pending[None] | None:
        """Have the cache's other nodes drop these keys, through the first key's leader."""
        partition = self._view.partition_of(*hashes_of(keys[0])[:2])
        if partition is None:
            return None
        node_id = self._view.leader(partition) or self._view.nearest(partition)
        source = self._sources.get(node_id or "")
        if node_id is None or source is None or len(source.nodes) < 2:
            return None
        told: Pending[None] = Pending()
        body, seconds = messages.tell_bytes(self.member, keys), TELL_SECONDS + WAY_SECONDS
        self._view.links.ask(
            node_id, 0, OperationCode.CACHE_TELL, 0, body, seconds, lambda *_: told.resolve(None)
        )
        return told

    def others(self) -> list[CacheNode]:
        since = self._clock.monotonic() - LISTED_SECONDS
        heard = (each for each in self._sources.values() if each.heard_at > since)
        return sorted({node for each in heard for node in each.nodes} - {self.member.node})

    async def run(self) -> None:
        while True:
            self._watch_all()
            self._renew()
            await asyncio.sleep(ROUND_SECONDS)

    def leave(self) -> None:
        """Leave the cache, so that its other nodes no longer list this one or wait for it."""
        if not self._has_left:
            self._has_left = True
            body = messages.watch_bytes(Watch(self.member, "", 0, is_leaving=True))
            for node_id in self._sources:
                self._view.links.request(node_id, 0, OperationCode.CACHE_WATCH, 0, body, 1.0)
            for source in self._sources.values():
                self.held.end_session(source.session)

    def _watch_all(self) -> None:
        for node_id in self._sources.keys() - self._view.nodes.keys():
            self.held.end_session(self._sources.pop(node_id).session)
        for node_id in self._view.nodes:
            if (source := self._source(node_id)) is not None and not source.is_watched:
                self._watch(node_id, source)

    def _source(self, node_id: str) -> Source | None:
        """Return a storage node's state, or None if it has not reported, or we have left."""
        node = self._view.nodes.get(node_id)
        if self._has_left or node is None or not node.has_reported:
            return None
        return self._sources.setdefault(node_id, Source())

    def _watch(self, node_id: str, source: Source) -> None:
        def answered(status: Status, body: bytes) -> None:
            source.is_watched = False
            if self._take(source, status, body) is not None:
                self._watch(node_id, source)

        source.is_watched = True
        body = messages.watch_bytes(Watch(self.member, source.session, source.position))
        seconds = 2 * HELD_SECONDS
        self._view.links.ask(node_id, 0, OperationCode.CACHE_WATCH, 0, body, seconds, answered)

    def _renew(self) -> None:
        now = self._clock.monotonic()
        self._refused_until = {key: at for key, at in self._refused_until.items() if at > now}
        due = (self._view.map_of(it.identifier).partition_at(it.low) for it in self.held.due(now))
        self._ask_for(filter(None, due))

    def _ask_for(self, partitions: Iterable[PartitionDescriptor]) -> None:
        by_leader: dict[str, Asking] = {}
        for partition in partitions:
            node_id = self._view.leader(partition)
            if partition.partition_id not in self._asking and node_id and self._source(node_id):
                asking = by_leader.setdefault(node_id, Asking([]))
                asking.partitions.append(partition.partition_id)
                self._asking[partition.partition_id] = asking
        for node_id, asking in by_leader.items():
            source = self._sources[node_id]
            watch = Watch(self.member, source.session, source.position, asking.partitions)
            answered = partial(self._answered, source, asking, self._clock.monotonic())
            body, seconds = messages.watch_bytes(watch), CONFIRM_SECONDS + WAY_SECONDS
            self._view.links.ask(node_id, 0, OperationCode.CACHE_WATCH, 0, body, seconds, answered)

    def _answered(
        self, source: Source, asking: Asking, asked_at: float, status: Status, body: bytes
    ) -> None:
        refused = set(asking.partitions)
        if (news := self._take(source, status, body)) is not None:
            for grant in news.granted:
                self.held.granted(news.session, grant, asked_at)
                refused.discard(grant.partition_id)
        self._counters.refused_leases += len(refused)
        until = self._clock.monotonic() + REFUSED_SECONDS
        self._refused_until |= dict.fromkeys(refused, until)
        for partition_id in asking.partitions:
            del self._asking[partition_id]
        for each in asking.waiting:
            each.resolve(None)

    def _take(self, source: Source, status: Status, body: bytes) -> News | None:
        """Apply an answer's changes and revocations. Return it, or None if the request failed."""
        if status is not Status.RESULT or self._has_left:
            return None
        news = messages.news_of(body)
        # After a new session or a gap, changes may be missing, so no entry from there is trusted.
        if news.session != source.session or news.position > source.position:
            self.held.end_session(source.session)
            source.session, source.position = news.session, news.position
        # Answers repeat unacknowledged changes. Skip those that are already applied.
        for key, digest in messages.changes_in(news.changes, source.position - news.position):
            self._contents.changed(key, digest)
        source.position = max(source.position, news.position + len(news.changes))
        for grant in news.revoked:
            self.held.revoked(news.session, grant)
        source.heard_at, source.nodes = self._clock.monotonic(), news.nodes
        return news
