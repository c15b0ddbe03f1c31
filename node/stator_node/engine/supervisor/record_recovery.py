"""Checks a supervisor's record against the pods at the start, and rebuilds a lost or old one.

In: a control store, and the storage pods that are found. Out: where pods know more than the store,
a catalog and a record in that store, rebuilt of what they say
(`stator_core.engine.partitions.catalog_rebuilding`). Called by `supervisor.py` and
`local_zones.py`, before there is a supervisor. Invariants: until it returns nothing is made,
deleted or planned, and no table operation answered; what it writes is one synced batch.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable

from stator_core.engine.partitions import catalog_rebuilding
from stator_core.engine.partitions.catalog_rebuilding import (
    NUMBERS_MARGIN,
    CollectedReports,
    RebuiltCatalog,
    ReplicaEvidence,
)
from stator_node.engine.cluster import counters
from stator_node.engine.cluster.counters import Counters
from stator_node.engine.cluster.reports import ReportedReplica
from stator_node.engine.cluster.view import ClusterView, NodeView
from stator_node.engine.supervisor import record as supervisor_record
from stator_node.engine.supervisor.actions import ClusterActions
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.engine.supervisor.record_check import RecordCheck
from stator_node.engine.tables.catalog import DELETED_PREFIX, TABLE_PREFIX, Catalog
from stator_node.engine.transport.links import Address
from stator_node.interfaces import Clock, ItemStore, Operation

logger = logging.getLogger(__name__)

LOOK_SECONDS = 0.1
WARN_AFTER_SECONDS = 3.0  # pods that start with it have reported by then
WARN_AGAIN_SECONDS = 30.0
CONFIRM_SECONDS = 3.0  # then the supervisor starts, and changes nothing until it is confirmed


class RecordRecovery:
    """What the pods of a cluster hold, for a supervisor that knows nothing of it, or too little."""

    def __init__(
        self,
        store: ItemStore,
        view: ClusterView,
        clock: Clock,
        lost_seconds: float,
        unanswered: Callable[[], int],
        outdated: Callable[[ItemStore], Iterable[bytes]] = lambda _: (),
    ) -> None:
        """`lost_seconds`: after which what is silent counts as lost.

        `unanswered`: at how many addresses nobody answers. `outdated`: `Feature.outdated`.
        """
        self._store = store
        self._outdated_prefixes = outdated
        self._view = view
        self._clock = clock
        self._lost_seconds = lost_seconds
        self._unanswered = unanswered
        self._actions = ClusterActions(view)
        self._said: tuple[str, float] = "", 0.0
        self._began = clock.monotonic()
        self._state = "empty"  # of the control store

    async def take_up(self, waits: Callable[[], bool]) -> bool:
        """Have in the store what a supervisor needs. False: it was told to wait no longer.

        A record is left as it is, unless a pod knows a later one. Raises StorageFailed.
        """
        record = supervisor_record.read(self._store)
        if record is not None or Catalog.is_begun(self._store):
            outdated = await self._outdated(record or SupervisorRecord(), waits)
            if outdated is None:
                return waits()
            logger.warning(
                "the control store is an old copy: %s. Tables are taken from the pods; users, keys,"
                " alarms and scaling targets stay as the copy has them",
                outdated,
            )
            self._state = "an old copy"
        began = self._began = self._clock.monotonic()
        while waits():
            await self._view.poll()
            self._meet_listed()
            collected = self._collected_reports()
            if not collected.is_new:
                # They may have other addresses, and want to elect leaders.
                await self._actions.introduce(self._view.members())
            waited = self._clock.monotonic() - began
            why = catalog_rebuilding.why_wait(collected, waited, self._lost_seconds)
            if why is None:
                self._write(collected)
                return True
            self._say(why)
            await asyncio.sleep(LOOK_SECONDS)
        return False

    async def _outdated(self, record: SupervisorRecord, waits: Callable[[], bool]) -> str | None:
        """How the pods show that the record is old; None: those that answer in time do not."""
        catalog, until = Catalog(self._store), self._clock.monotonic() + CONFIRM_SECONDS
        check = RecordCheck(
            self._store, catalog, record, self._view, self._clock, self._lost_seconds
        )
        while waits():
            await self._view.poll()
            if check.doubt() is None or check.outdated or self._clock.monotonic() >= until:
                break
            await asyncio.sleep(LOOK_SECONDS)
        return check.outdated

    def _collected_reports(self) -> CollectedReports:
        """What the pods say at this moment."""
        fresh = self._view.fresh()
        return CollectedReports(
            zones={node.node_id: node.zone for node in self._view.nodes.values()},
            listed=frozenset(each for node in fresh for each in node.members),
            held={node.node_id: _held(node) for node in fresh},
            witnesses=tuple(_witness(each) for node in fresh for each in node.replicas.values()),
            unanswered=self._unanswered(),
        )

    def _meet_listed(self) -> None:
        """Look for the pods that others have been told of."""
        for node in self._view.fresh():
            for node_id, member in node.members.items():
                if node_id not in self._view.nodes:
                    address = Address(member["host"], member["port"])
                    self._view.join(node_id, member["zone"], address)
                    self._view.nodes[node_id].pod = member.get("pod", "")

    def _write(self, collected: CollectedReports) -> None:
        """Put on record what was found, in one piece."""
        if collected.is_new:
            logger.info("the pods hold nothing: the cluster is new")
            return
        found = catalog_rebuilding.rebuilt(collected)
        before = supervisor_record.read(self._store) or SupervisorRecord()
        given = Counters(0, Catalog(self._store).next_identifier, before.next_partition_id)
        for node in self._view.fresh():  # They also count what was deleted since.
            given = given.merged(counters.reported(node.report))
        least = Counters(
            given.revision + NUMBERS_MARGIN, found.next_identifier, found.next_partition_id
        )
        counted = given.merged(least)
        record = SupervisorRecord(counted.next_partition_id, members=self._view.members())
        operations: list[Operation] = [
            ("meta", key, None)
            for prefix in (TABLE_PREFIX, DELETED_PREFIX, *self._outdated_prefixes(self._store))
            for key, _ in self._store.cursor("meta", prefix, prefix[:-1] + b"0")
        ]
        operations += Catalog.begun(found.tables, found.deleted, counted.next_identifier)
        self._store.write([*operations, record.operation(), counted.operation()], sync=True)
        _log_result(self._state, found, counted, collected)

    def _say(self, why: str) -> None:
        """Why it goes on waiting: when that changes, and now and then."""
        text, warned_at = self._said
        now = self._clock.monotonic()
        if now - self._began < WARN_AFTER_SECONDS:
            return
        if why != text or now - warned_at > WARN_AGAIN_SECONDS:
            logger.warning(
                "the control store is %s, and the pods are asked first: %s", self._state, why
            )
            self._said = why, now


def _held(node: NodeView) -> frozenset[int]:
    """The ids of a node's partitions, with those that have no state yet."""
    empty = [each["partition_id"] for each in node.report.get("empty", ())]
    return frozenset([*node.replicas, *empty])


def _witness(replica: ReportedReplica) -> ReplicaEvidence:
    said = replica.said
    return ReplicaEvidence(
        replica.node_id,
        replica.descriptor,
        replica.table,
        said["description_epoch"],
        said["leads"],
        said["term"],
        said["applied"],
        frozenset(said["absorbed"]),
    )


def _log_result(
    state: str, found: RebuiltCatalog, counted: Counters, collected: CollectedReports
) -> None:
    logger.warning(
        "the control store was %s, and is rebuilt from what %d pods hold; tables: %d, deleted"
        " ones whose streams are read: %d; numbers of tables go on at %d, of partitions at %d",
        state,
        len(collected.held),
        len(found.tables),
        len(found.deleted),
        counted.next_identifier,
        counted.next_partition_id,
    )
    for text in found.left_alone:
        logger.warning("left alone: %s", text)
