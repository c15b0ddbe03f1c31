"""Compares the supervisor's record with what the storage nodes know: it may be an old copy.

In: the control store, and the nodes' reports. Out: whether the record may be acted on, and its
counters for the nodes (`cluster/counters.py`). `record_recovery.py` asks before the supervisor
starts, and `supervisor.py` in every round. Invariant: no node is told any counters before the
record is confirmed, or before its own were compared.
"""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from dataclasses import replace

import orjson

from stator_node.engine.cluster import counters
from stator_node.engine.cluster.counters import COUNTERS, Counters
from stator_node.engine.cluster.operation_codes import OperationCode
from stator_node.engine.cluster.view import ClusterView, NodeView
from stator_node.engine.supervisor.record import SupervisorRecord
from stator_node.engine.tables.catalog import Catalog
from stator_node.interfaces import Clock, ItemStore, StorageFailed

ANSWER_SECONDS = 1.0


class RecordCheck:
    """`outdated`: how it is known that the record is old; None: nothing says so."""

    def __init__(
        self,
        store: ItemStore,
        catalog: Catalog,
        record: SupervisorRecord,
        view: ClusterView,
        clock: Clock,
        lost_seconds: float,
    ) -> None:
        """`lost_seconds`: after which a silent node is not waited for. Raises LogDamaged."""
        self._store = store
        self._catalog = catalog
        self._record = record
        self._view = view
        self._clock = clock
        self._lost_at = clock.monotonic() + lost_seconds
        self._zones = {node_id: each["zone"] for node_id, each in record.members.items()}
        self._at_start = self._stored = counters.read(store)
        self._counted: tuple[int, int] | None = None  # the state of `_stored.revision`
        self._compared: set[str] = set()
        self._is_confirmed = False
        self.outdated: str | None = None

    def doubt(self) -> str | None:
        """Why the record may not be acted on, by the reports so far; None: it may."""
        for node in self._view.fresh():
            if node.node_id not in self._compared:
                self._compared.add(node.node_id)
                self._compare(node)
        if self.outdated is not None:
            return f"the supervisor's record is an old copy: {self.outdated}"
        if not self._is_confirmed and (awaited := self._awaited()):
            names = ", ".join(awaited)
            return f"the supervisor waits for nodes to confirm that its record is current: {names}"
        self._is_confirmed = True
        return None

    def publish(self) -> None:
        """Count a change of the record, and tell the nodes that are behind. Nobody waits for them.

        Where the store refuses, the next call counts it: repairs must go on meanwhile.
        """
        state = self._catalog.changes, self._record.next_partition_id
        if state != self._counted:
            counted = Counters(self._stored.revision + 1, self._catalog.next_identifier, state[1])
            with contextlib.suppress(StorageFailed):
                self._store.write([counted.operation()], sync=True)
                self._stored, self._counted = counted, state
        for node in self._view.fresh():
            keeps_them = node.node_id in self._compared and COUNTERS in node.report
            if keeps_them and counters.reported(node.report).revision < self._stored.revision:
                code, body = OperationCode.STORE_COUNTERS, orjson.dumps(self._stored.to_json())
                self._view.links.request(node.node_id, 0, code, 0, body, ANSWER_SECONDS)

    def mark_outdated(self) -> None:
        """Have the next start find it old, whichever nodes it hears. Raises StorageFailed."""
        self._store.write([replace(self._stored, revision=0).operation()], sync=True)

    def _compare(self, node: NodeView) -> None:
        known, own = counters.reported(node.report).revision, self._at_start.revision
        newest = max(_identifiers(node), default=0)
        if known > own:
            self.outdated = f"it has revision {own}, and node {node.node_id} knows of {known}"
        elif newest >= self._catalog.next_identifier:
            self.outdated = f"it never gave identifier {newest}, which node {node.node_id} holds"
        # An earlier release counts no revisions, and may have split partitions since the copy.
        taken = [each for held in node.replicas.values() for each in held.said["absorbed"]]
        beyond = max([*node.replicas, *taken], default=0) + 1
        self._record.next_partition_id = max(self._record.next_partition_id, beyond)

    def _awaited(self) -> list[str]:
        """The silent members, unless they are a minority, of one zone, or count as lost."""
        members = self._zones.keys() - self._record.replaced
        silent = members - self._compared
        is_one_zone = len({self._zones[each] for each in silent}) == 1 and silent != members
        are_lost = bool(self._compared) and self._clock.monotonic() >= self._lost_at
        is_enough = 2 * len(silent) < len(members) or is_one_zone or are_lost
        return [] if is_enough else sorted(silent)


def _identifiers(node: NodeView) -> Iterator[int]:
    for each in node.replicas.values():
        yield each.descriptor.table_identifier
        yield from (index.identifier for index in each.table.indexes)
