"""Answers the coordinator of a recovery on a storage node, and stores the excluded nodes.

    recoveries   in the family "meta", with a checksum: JSON of `excluded` and `recoveries`

A QUORUM_RECOVERY request is the JSON `[question, argument]`. Invariant: a replica is changed only
while this node has an unfinished recovery on its disk.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable
from typing import Any, Final

import orjson

from stator_core.engine.quorum_recovery import record
from stator_core.engine.quorum_recovery.record import (
    DAMAGED_ITEMS_MAX,
    RECOVERIES_KEY,
    DamagedItem,
    Recovery,
)
from stator_core.engine.quorum_recovery.survey import Survey, is_being_created, keyspace_of
from stator_core.model.formats import item_format
from stator_node.engine.cluster_client.members import ClusterMembers
from stator_node.engine.quorum_recovery import steps, surveying
from stator_node.engine.quorum_recovery.damaged_items import DamagedItems
from stator_node.engine.replicas.replica_host import ReplicaHost
from stator_node.engine.transport.contacts import SILENT_SWEEPS_MAX
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import FrameServer, Request
from stator_node.interfaces import StorageFailed
from stator_node.pending import Tasks

logger = logging.getLogger(__name__)

REACHED_SECONDS: Final = 4.0  # A gateway that reaches a node says so more often than this.


class RecoveryRequests:
    def __init__(
        self,
        host: ReplicaHost,
        server: FrameServer,
        members: ClusterMembers,
        epoch: Callable[[], int],
    ) -> None:
        """Load the excluded nodes. Raises log_format.LogDamaged, ValueError."""
        self._host = host
        self._server = server
        self._members = members
        self._epoch = epoch
        self._excluded = host.links.hello.excluded
        self._recoveries: tuple[Recovery, ...] = ()
        self._reached_at: dict[str, float] = {}
        self._stepping = asyncio.Lock()
        self._tasks = Tasks()
        self._damaged = DamagedItems(host, self._record_damaged)
        self.lost_strong_groups: set[str] = set()  # whose logs or items have gone back in time
        # `storage_node/volume_watch.py` sets these two.
        self.rewound_to: Callable[[], float | None] = lambda: None
        self.on_accepted: Callable[[], None] = lambda: None
        if (stored := host.store.get_from("meta", RECOVERIES_KEY)) is not None:
            content = record.decode(stored)
            self._remember(*map(Recovery.from_json, content["recoveries"]))
            self._excluded.add(content["excluded"])
        self._excluded.listen(lambda _: self._write())

    def stop(self) -> None:
        self._tasks.cancel()
        self._damaged.stop()

    def note_reached(self, node_ids: list[str]) -> None:
        """Note that a gateway or supervisor reaches these nodes, which this one does not."""
        self._reached_at |= dict.fromkeys(node_ids, self._host.clock.monotonic())

    def receive(self, request: Request) -> None:
        question, argument = orjson.loads(request.body)
        handlers: dict[str, Callable[[Any], Awaitable[object]]] = {
            "survey": self._survey,
            "transactions": lambda tables: surveying.open_transactions(self._host, set(tables)),
            "recoveries": self._list,
            "store": self._store,
            "step": self._step,
            "has_items": self._has_items,
        }
        self._tasks.start(self._answer(request, handlers[question](argument)))

    async def _answer(self, request: Request, work: Awaitable[object]) -> None:
        try:
            request.answer(Status.RESULT, orjson.dumps(await work))
        except (ValueError, StorageFailed, item_format.Damaged) as error:
            request.answer(Status.UNAVAILABLE, orjson.dumps({"reason": str(error)}))

    async def _survey(self, _: None) -> object:
        host, recorded = self._host, await surveying.recorded_tables(self._host)
        streams = await surveying.recorded_streams(host)
        next_identifier = await surveying.next_identifier(host)
        tombstones = dict(host.lifecycle.tombstones)
        return Survey(
            host.node_id,
            await surveying.survivors(host),
            {key: each.replica_id for key, each in host.partitions.items() if each.state is None},
            tombstones,
            tuple(keyspace_of(table, identifier) for identifier, table in recorded.items()),
            self._members.known,
            tuple(sorted(self._running())),
            self._epoch(),
            self._recoveries,
            tuple(key for key, table in recorded.items() if is_being_created(table, key)),
            host.links.hello.zone,
            self.rewound_to(),
            tuple(streams),
            surveying.indexed_tables(host),
            next_identifier,
        ).to_json()

    def _running(self) -> set[str]:
        since = self._host.clock.monotonic() - REACHED_SECONDS
        return {
            *filter(self._host.links.is_up, self._members.known),
            *(it for it, sweeps in self._server.silences().items() if sweeps <= SILENT_SWEEPS_MAX),
            *(node_id for node_id, at in self._reached_at.items() if at > since),
        }

    async def _list(self, _: None) -> object:
        return [each.to_json() for each in self._recoveries]

    async def _store(self, members: dict[str, Any]) -> None:
        """`given_up` and `accepted` name the nodes on which a `Selection` has decided.

        An accepted node stays rewound until `has_new_groups`, because its old peers may be kept.
        """
        recovery = Recovery.from_json(members)
        is_accepted = self._host.node_id in members.get("accepted", ())
        if self.rewound_to() is not None and not is_accepted:
            raise ValueError("its volume has turned out to be an old copy")
        running = self._running().difference(members.get("given_up", ()))
        lost = {it.node_id for it in recovery.lost_nodes if it.node_id not in self._excluded}
        if back := lost & {self._host.node_id, *running}:
            raise ValueError(f"node {min(back)} can be reached again")
        if all(each.epoch != recovery.epoch for each in self._recoveries):
            nodes = ", ".join(each.node_id for each in recovery.lost_nodes) or "none"
            said = recovery.confirmed_by, recovery.plan_id, nodes
            logger.warning("%s has confirmed quorum recovery %s; excluded nodes: %s", *said)
        self._remember(recovery)
        self._excluded.add(lost)
        self._write()
        await self._host.sync.durable()
        if is_accepted and members["has_new_groups"]:
            self.on_accepted()

    async def _step(self, members: list[Any]) -> None:
        async with self._stepping:
            if all(each.epoch <= self._epoch() for each in self._recoveries):
                raise ValueError("no recovery is under way")
            await steps.take(self._host, steps.from_json(members))

    async def _has_items(self, partition_id: int) -> bool:
        hosted = self._host.partitions.get(partition_id)
        return hosted is not None and hosted.state is not None and not hosted.rebuilding

    async def _record_damaged(self, items: list[DamagedItem]) -> bool:
        recovery = self._recoveries[-1].extended(damaged_items=items)
        if len(recovery.damaged_items) > DAMAGED_ITEMS_MAX:
            return False
        self._remember(recovery)
        self._write()
        await self._host.sync.durable()
        return True

    def _remember(self, *recoveries: Recovery) -> None:
        self._recoveries = record.merged((*self._recoveries, *recoveries))
        self.lost_strong_groups.update(it.strong_group for of in recoveries for it in of.losses)
        if recoveries:
            self._host.snapshot_resources.removes_damage = self._damaged.take_on

    def _write(self) -> None:
        recoveries = [each.to_json() for each in self._recoveries]
        stored = record.encode(excluded=list(self._excluded), recoveries=recoveries)
        self._host.sync.append([("meta", RECOVERIES_KEY, stored)], lambda: None)
