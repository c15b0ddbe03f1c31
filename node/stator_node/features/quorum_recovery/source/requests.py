"""Answers SOURCE on a storage node. Its body is the JSON `[question, argument]`.

    survey     everything that a plan needs
    exchange   {"statuses", "wishes", "serves"}: takes these, and answers a survey without replicas
    store      [recovery, is_decided]: answers the recovery as it is stored
    seal       a plan's id: answers how far that recovery is here, or null
    page       a page of a source. Its answer is no JSON
    traces     what the replicas show of transactions
    archived   by TableId, how far the archive reaches

The command cannot reach a supervisor, so statuses and wishes pass through the nodes' memory.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any, Final

import orjson

from stator_core import records
from stator_core.features.quorum_recovery import pages, recovery, survey
from stator_core.features.quorum_recovery.recovery import Recovery, Seal
from stator_core.features.quorum_recovery.sources import Source
from stator_core.features.quorum_recovery.survey import Survey
from stator_core.json_types import Json
from stator_core.model.formats import item_format
from stator_core.model.tables.table import from_json
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import RESOURCES, SOURCES_OF
from stator_node.engine.object_store.bucket import Store, StoreFailed
from stator_node.engine.storage_node.node import Node
from stator_node.engine.transport.contacts import SILENT_SWEEPS_MAX
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request
from stator_node.features.backups.archive.reading.newest import archived_until
from stator_node.features.quorum_recovery.source import peers
from stator_node.features.quorum_recovery.source.replicas import Replicas
from stator_node.features.quorum_recovery.source.seals import RecoverySeals
from stator_node.interfaces import StorageFailed
from stator_node.pending import Tasks, when_cancelled

REACHED_SECONDS: Final = 4.0  # A gateway that reaches a node says so more often than this.
WISH_SECONDS: Final = 5.0  # The command repeats it, so one that was refused counts no more.


class RecoveryRequests:
    def __init__(self, node: Node, objects: Store | None) -> None:
        """Add itself to a node that has not started. Raises log_format.LogDamaged."""
        self._node = node
        self._objects = objects
        self._now = node.host.clock.monotonic
        self._seals = RecoverySeals(node.host)
        self.volume_seal = self._seals.volume_seal
        self._replicas = Replicas(node)
        self._tasks = Tasks()
        self._reached_at: dict[str, float] = {}
        self._statuses: dict[str, tuple[Json, float]] = {}  # by plan, with the time of the telling
        self._wishes: dict[str, tuple[str, float]] = {}  # likewise
        node.requests.register({OperationCode.SOURCE: self._receive})
        node.requests.reported[SOURCES_OF] = self._seals.open_ids
        node.requests.on_reached.append(self._note_reached)
        node.background.append(when_cancelled(self._tasks.cancel))
        node.run(peers.pass_on, node, self._seals)
        node.run(peers.learn_cancellations, node, self._seals)

    def _note_reached(self, node_ids: list[str]) -> None:
        """Note that a gateway or supervisor reaches these nodes, which this one does not."""
        self._reached_at |= dict.fromkeys(node_ids, self._now())

    def note_successor(self, successor: str) -> None:
        self._tasks.start(self._seals.note_successor(successor))

    def _receive(self, request: Request) -> None:
        question, argument = orjson.loads(request.body)
        handlers: dict[str, Callable[[Any], Awaitable[object]]] = {
            "survey": self._survey,
            "exchange": self._exchange,
            "store": self._store,
            "seal": self._seal,
            "page": self._page,
            "traces": self._traces,
            "archived": self._archived,
        }
        self._tasks.start(_answer(request, handlers[question](argument)))

    async def _survey(self, _: None) -> Json:
        node = self._node
        survivors, described = await self._replicas.survivors()
        catalog, next_identifier = await self._replicas.catalog()
        resources = node.requests.reported.get(RESOURCES, dict)()
        whole = replace(
            self._brief(),
            survivors=tuple(survivors),
            described=tuple(described),
            catalog=tuple(catalog),
            next_identifier=next_identifier,
            tombstones=dict(node.host.lifecycle.tombstones),
            members=node.members.known,
            running=tuple(sorted(self._running())),
            excluded=tuple(node.links.hello.excluded),
            folder_bytes=resources.get("folder_bytes", 0),
        )
        return await asyncio.to_thread(survey.to_json, whole)

    def _brief(self) -> Survey:
        hello, now = self._node.links.hello, self._now()
        return Survey(
            hello.sender_id,
            hello.zone,
            hello.incarnation.name,
            hello.incarnation.is_provisional,
            self._node.rewound_to() is not None,
            room_bytes=self._node.room_bytes(),
            recoveries=tuple(self._seals.recoveries.values()),
            statuses=tuple((status, now - at) for status, at in self._statuses.values()),
            wishes={
                key: wish for key, (wish, at) in self._wishes.items() if now < at + WISH_SECONDS
            },
        )

    def _running(self) -> set[str]:
        node, since = self._node, self._now() - REACHED_SECONDS
        silences = node.server.silences().items()
        return {
            *filter(node.links.is_up, node.members.known),
            *(sender for sender, sweeps in silences if sweeps <= SILENT_SWEEPS_MAX),
            *(node_id for node_id, at in self._reached_at.items() if at > since),
        }

    async def _exchange(self, told: Json) -> Json:
        now, incarnation = self._now(), self._node.links.hello.incarnation
        self._statuses |= {status["PlanId"]: (status, now) for status in told.get("statuses", ())}
        self._wishes |= {plan_id: (wish, now) for plan_id, wish in told.get("wishes", {}).items()}
        for remembered in (self._statuses, self._wishes):
            for plan_id in list(remembered)[: -recovery.ENDED_KEPT]:
                del remembered[plan_id]
        if told.get("serves") == incarnation.name:
            incarnation.note_served()
        return survey.to_json(self._brief())

    async def _store(self, argument: tuple[Json, bool]) -> Json:
        told, is_decided = records.from_json(Recovery, argument[0]), argument[1]
        return records.to_json(await self._seals.store(told, is_decided=is_decided))

    async def _seal(self, plan_id: str) -> Seal | None:
        stored = self._seals.recoveries.get(plan_id)
        return None if stored is None else stored.seal

    async def _page(self, asked: Json) -> bytes:
        start, end = bytes.fromhex(asked["start"]), bytes.fromhex(asked["end"])
        committed = set(map(bytes.fromhex, asked["committed"]))
        return pages.encode(await self._replicas.page(asked["partition_id"], start, end, committed))

    async def _traces(self, asked: Json) -> Json:
        sources = [records.from_json(Source, source) for source in asked["sources"]]
        sought = set(map(bytes.fromhex, asked["sought"]))
        return (await self._replicas.traces(sources, sought)).to_json()

    async def _archived(self, tables: list[Json]) -> dict[str, float]:
        if self._objects is None:
            raise ValueError("it has no object store")
        return await archived_until(self._objects.archive, map(from_json, tables))


async def _answer(request: Request, work: Awaitable[object]) -> None:
    try:
        result = await work
    except (ValueError, StorageFailed, StoreFailed, item_format.Damaged) as error:
        request.answer(Status.UNAVAILABLE, orjson.dumps({"reason": str(error)}))
    else:
        request.answer(Status.RESULT, result if isinstance(result, bytes) else orjson.dumps(result))
