"""How the control role reaches the deliverers: in its own process, or on a cluster's nodes."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

import orjson
from xxhash import xxh3_128_hexdigest

from stator_core import records
from stator_core.features.triggers.progress import Progress
from stator_core.features.triggers.trigger import Definition
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.reports import cover_all_hashes
from stator_node.engine.feeds.sources import LedPartitions
from stator_node.engine.transport.frame_format import Status
from stator_node.features.triggers.delivery.deliverers import Deliverers

if TYPE_CHECKING:
    from stator_node.engine.cluster_client.view import ClusterView

ANSWER_SECONDS = 1.0


class Reports(NamedTuple):
    """Each process's progress by UUID.

    `is_whole` means that all running nodes have the definitions.
    """

    progress: list[dict[str, Progress]]
    is_whole: bool


class Leaders(Protocol):
    def have(self, table: Table) -> bool:
        """Return whether each of its partitions has a leader, and that has its triggers."""

    def have_reported(self, table: Table) -> bool:
        """Return whether the last reports included every partition of the table."""

    async def tell(self, definitions: Sequence[Definition]) -> Reports: ...


class LocalLeaders:
    """The leaders of one process.

    It watches the partitions only once there is a trigger, because each write pays for that.
    """

    def __init__(self, partitions: LedPartitions, deliverers: Deliverers) -> None:
        self._partitions = partitions
        self._deliverers = deliverers
        self._unwatch: Callable[[], None] | None = None

    def have(self, table: Table) -> bool:
        return True

    def have_reported(self, table: Table) -> bool:
        return True

    async def tell(self, definitions: Sequence[Definition]) -> Reports:
        self._deliverers.define(definitions)
        if self._unwatch is None and any(it.table().triggers for it in self._partitions.sources()):
            self._unwatch = self._deliverers.watch(self._partitions)
        return Reports([self._deliverers.report()], True)

    def stop(self) -> None:
        """Save the cursors and stop, so that the next start repeats only what is being sent now."""
        if self._unwatch is not None:
            self._unwatch()
        self._deliverers.save_cursors()
        self._deliverers.stop()


class ClusterLeaders:
    def __init__(self, view: ClusterView) -> None:
        self._view = view
        self._reported: dict[str, set[int]] = {}  # the partitions in each node's last report

    def have(self, table: Table) -> bool:
        leaders = self._view.leaders_of(table.identifier)
        is_led = cover_all_hashes(each.descriptor.range for each in leaders)
        return is_led and all(each.table.triggers == table.triggers for each in leaders)

    def have_reported(self, table: Table) -> bool:
        return cover_all_hashes(
            leader.descriptor.range
            for leader in self._view.leaders_of(table.identifier)
            if leader.descriptor.partition_id in self._reported.get(leader.node_id, ())
        )

    async def tell(self, definitions: Sequence[Definition]) -> Reports:
        told = [records.to_json(definition) for definition in definitions]
        version = xxh3_128_hexdigest(orjson.dumps(told))
        reports: list[dict[str, Progress]] = []
        reported: dict[str, set[int]] = {}

        async def ask(node_id: str, **members: Any) -> bool:
            body = orjson.dumps({"version": version, **members})
            code, links = OperationCode.TRIGGERS, self._view.links
            answer = await links.request(node_id, 0, code, 0, body, ANSWER_SECONDS)
            if answer.status is not Status.RESULT:
                return False
            said = orjson.loads(answer.body)
            if said["version"] != version:
                return not members and await ask(node_id, definitions=told)
            reported[node_id] = set(said["led"])
            reports.append({uuid: Progress(**it) for uuid, it in said["progress"].items()})
            return True

        nodes = [node.node_id for node in self._view.fresh()]
        is_whole = all(await asyncio.gather(*map(ask, nodes)))
        self._reported = reported
        return Reports(reports, is_whole and bool(nodes))
