"""A storage node's side of caches: grants leases of what it leads, and sends the changed keys.

It answers CACHE_WATCH and CACHE_TELL (`messages.py`). All of it is in memory: after a restart every
cache gets a new session, which ends its leases. So does one that falls too far behind.
Invariants: a write that is applied under a grant is in its subscriber's changes; a grant is renewed
only after a quorum has confirmed the lead; no write of a partition waits for a cache.
"""

from __future__ import annotations

import asyncio
import itertools
from collections.abc import Sequence
from functools import partial
from typing import Final

from stator_core.features.cache import messages
from stator_core.features.cache.leases import FORGET_SECONDS, Grant
from stator_core.features.cache.messages import Member
from stator_core.features.cache.rules import CacheNode
from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.replicas.hosted_replica import HostedReplica
from stator_node.engine.storage_node.node import Node
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request
from stator_node.features.cache.subscriber import HELD_SECONDS, Granted, Subscriber
from stator_node.interfaces import Operation
from stator_node.pending import Pending, all_ended

CONFIRM_SECONDS: Final = 0.25  # After this, the confirmed partitions are granted without the rest.
TELL_SECONDS: Final = 0.05  # how long a write through a cache waits for the cache's other nodes
SLOW_SECONDS: Final = 10.0  # how long writes do not wait for a node that has missed that limit
LISTED_SECONDS: Final = 3 * HELD_SECONDS  # A node that is silent this long is not listed.
SILENT_SECONDS: Final = 10.0  # A node that is silent this long is forgotten, and loses its grants.
CHANGES_BYTES_MAX: Final = 4 * 2**20  # of one subscriber


class Subscribers:
    """The cache nodes that subscribe to a storage node.

    Create this before the node starts. It does nothing until a cache subscribes.
    """

    def __init__(self, node: Node) -> None:
        self._host = node.host
        self._all: dict[int, Subscriber] = {}  # by the id of the cache node
        self._of_partition: dict[int, list[Subscriber]] = {}
        self._numbers = itertools.count(1)
        self._is_sweeping = False
        self._tell_others, node.host.on_changed = node.host.on_changed, self._changed
        node.requests.register(
            {OperationCode.CACHE_WATCH: self._watch, OperationCode.CACHE_TELL: self._tell}
        )

    def _watch(self, request: Request) -> None:
        watch = messages.watch_of(request.body)
        if watch.is_leaving:
            if (leaving := self._all.get(watch.member.node.node_id)) is not None:
                self._forget(leaving)
                self._announce(watch.member.cache)
            request.answer(Status.RESULT, b"")
            return
        subscriber = self._subscriber(watch.member)
        if watch.session == subscriber.session:
            # A position of another session counts other bytes, and would drop unsent changes.
            subscriber.confirm(watch.position)
        if watch.partitions:
            self._confirm(subscriber, request, watch.partitions)
        elif watch.session == subscriber.session:
            subscriber.hold(request)
        else:
            subscriber.answer(request)

    def _subscriber(self, member: Member) -> Subscriber:
        host = self._host
        subscriber = self._all.get(member.node.node_id)
        if subscriber is None:
            session = f"{host.random_below(2**62):x}"
            subscriber = Subscriber(member, session, host.clock, self._nodes)
            self._all[member.node.node_id] = subscriber
            self._announce(member.cache)
            if not self._is_sweeping:
                self._sweep()
        subscriber.member, subscriber.heard_at = member, host.clock.monotonic()
        return subscriber

    def _of_cache(self, cache: str) -> list[Subscriber]:
        since = self._host.clock.monotonic() - LISTED_SECONDS
        return [it for it in self._all.values() if it.member.cache == cache and it.heard_at > since]

    def _nodes(self, cache: str) -> list[CacheNode]:
        return [each.member.node for each in self._of_cache(cache)]

    def _announce(self, cache: str) -> None:
        """Tell a cache's nodes that its membership has changed."""
        for each in self._of_cache(cache):
            each.answer_held()

    # Grants.

    def _confirm(self, subscriber: Subscriber, request: Request, ids: Sequence[int]) -> None:
        """Confirm the lead of each partition, and then answer with grants for the confirmed ones.

        The wait is limited, so that a partition without a quorum does not hold up the others.
        """
        asked = [
            (hosted, hosted.raft.term, hosted.confirm_lead())
            for hosted in filter(None, map(self._host.partitions.get, ids))
            if self._may_grant(hosted, hosted.raft.term)
        ]
        is_answered = False

        def answer(_: object = None) -> None:
            nonlocal is_answered
            if not is_answered:
                is_answered = True
                led = (it for it in asked if it[2] is None or (it[2].done and not it[2].error))
                grants = (self._grant(subscriber, hosted, term) for hosted, term, _ in led)
                subscriber.answer(request, [*filter(None, grants)])

        if waiting := [each for _, _, each in asked if each is not None]:
            self._host.loop.call_later(CONFIRM_SECONDS, answer)
            all_ended(waiting).listen(answer)
        else:
            answer()

    def _may_grant(self, hosted: HostedReplica, term: int) -> bool:
        host, state = self._host, hosted.state
        if state is None or hosted.stopped or state.frozen_for is not None:
            return False
        return host.still_leads(hosted, term) and not (host.keys and host.keys.refusal(state.table))

    def _holds(self, granted: Granted) -> bool:
        """Return whether a grant is still valid. After a split, others write part of its range."""
        state = granted.hosted.state
        is_same_range = state is not None and state.descriptor.range_epoch == granted.range_epoch
        return is_same_range and self._may_grant(granted.hosted, granted.term)

    def _grant(self, subscriber: Subscriber, hosted: HostedReplica, term: int) -> Grant | None:
        # While the lead was being confirmed, it may have been lost, or the subscriber forgotten.
        is_known = self._all.get(subscriber.member.node.node_id) is subscriber
        if not is_known or not self._may_grant(hosted, term):
            return None
        now, partition_id = self._host.clock.monotonic(), hosted.partition_id
        if (granted := subscriber.granted.get(partition_id)) is not None:
            if self._holds(granted):
                assert "cache" in hosted.on_stored, "no write under a grant may go untold"
                granted.renewed_at = now
                return granted.grant
            self._revoke(subscriber, partition_id)
        assert hosted.state is not None
        descriptor = hosted.state.descriptor
        hashes, identifier = descriptor.range, descriptor.table_identifier
        bounds = hashes.start, hashes.end, hashes.start_rest, hashes.end_rest
        grant = Grant(partition_id, next(self._numbers), identifier, *bounds)
        subscriber.granted[partition_id] = Granted(grant, hosted, term, descriptor.range_epoch, now)
        of_partition = self._of_partition.setdefault(partition_id, [])
        of_partition.append(subscriber)
        hosted.on_stored["cache"] = partial(self._stored, of_partition)
        return grant

    def _revoke(self, subscriber: Subscriber, partition_id: int) -> None:
        hosted = subscriber.granted[partition_id].hosted
        subscriber.revoke(partition_id)
        self._of_partition[partition_id].remove(subscriber)
        if not self._of_partition[partition_id]:
            del self._of_partition[partition_id]
            hosted.on_stored.pop("cache", None)

    def _changed(self, hosted: HostedReplica) -> None:
        """Revoke a partition's invalid grants at once, so caches need not wait for a renewal."""
        self._tell_others(hosted)
        for subscriber in tuple(self._of_partition.get(hosted.partition_id, ())):
            if not self._holds(subscriber.granted[hosted.partition_id]):
                self._revoke(subscriber, hosted.partition_id)

    # Changes.

    def _stored(self, subscribers: list[Subscriber], operations: list[Operation]) -> None:
        change, digest = messages.change, messages.stored_digest
        changes = [change(key, digest(it)) for family, key, it in operations if family == "items"]
        if changes:
            joined = b"".join(changes)
            for subscriber in tuple(subscribers):
                subscriber.add(joined)
                # Dropping only the changes would leave its leases running over stale entries.
                if len(subscriber.changes) > CHANGES_BYTES_MAX:
                    self._forget(subscriber)

    def _tell(self, request: Request) -> None:
        member, changes = messages.tell_of(request.body)
        now = self._host.clock.monotonic()
        waited_for: list[tuple[Subscriber, Pending[None]]] = []
        for other in self._of_cache(member.cache):
            if other.member.node.node_id == member.node.node_id:
                continue
            if other.slow_until <= now:
                waited_for.append((other, other.add_now(changes)))
            elif len(other.changes) <= CHANGES_BYTES_MAX:
                other.add(changes)
            else:
                self._forget(other)
        if not waited_for:
            request.answer(Status.RESULT, b"")
            return
        timer = self._host.loop.call_later(TELL_SECONDS, self._give_up_on, waited_for)
        all_ended([taken for _, taken in waited_for]).listen(partial(_told, request, timer))

    def _give_up_on(self, waited_for: list[tuple[Subscriber, Pending[None]]]) -> None:
        for other, taken in waited_for:
            if not taken.done:
                other.slow_until = self._host.clock.monotonic() + SLOW_SECONDS
                other.wait_no_more()

    # Forgetting.

    @periodic.timer
    def _sweep(self) -> None:
        now = self._host.clock.monotonic()
        for subscriber in tuple(self._all.values()):
            if now - subscriber.heard_at > SILENT_SECONDS:
                self._forget(subscriber)
            for partition_id, granted in tuple(subscriber.granted.items()):
                if now - granted.renewed_at > FORGET_SECONDS or not self._holds(granted):
                    self._revoke(subscriber, partition_id)
        self._is_sweeping = bool(self._all)
        if self._is_sweeping:
            self._host.loop.call_later(HELD_SECONDS, self._sweep)

    def _forget(self, subscriber: Subscriber) -> None:
        del self._all[subscriber.member.node.node_id]
        for partition_id in tuple(subscriber.granted):
            self._revoke(subscriber, partition_id)
        subscriber.wait_no_more()
        subscriber.answer_held()


def _told(request: Request, timer: asyncio.TimerHandle, _: Pending[None]) -> None:
    timer.cancel()
    request.answer(Status.RESULT, b"")
