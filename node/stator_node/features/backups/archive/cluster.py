"""The `Partitions` of a cluster. `archive/node_requests.py` lists and answers the requests."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable, Sequence
from typing import Any

import orjson

from stator_core.engine.partitions.archive_coverage import Cover, reach
from stator_core.errors import ServiceUnavailable
from stator_core.features.backups.archive import objects, pool_objects
from stator_core.features.backups.archive.objects import Slice
from stator_core.model.keys.key_format import HASH_SPACE, hash_of
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import NO_LEADER, PartitionCalls
from stator_node.engine.cluster_client.reports import NodeView
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.partitions import (
    CONFIRM_SECONDS,
    Checkpoint,
    CheckpointRequest,
    CoversByTimeline,
    Progress,
)
from stator_node.interfaces import Clock

ARCHIVE = "archive"  # A node with an archive reports under this key the owner that it knows.
ANSWER_SECONDS = 1.0
CHECKPOINT_SECONDS = 3.0
SLICE_SECONDS = 120.0
LOOK_SECONDS = 0.05
COUNT_SECONDS = 4.0  # A replica counts in its next round after a new description, and reports it.
NOT_ALL_ABLE = "Some storage nodes have no archive yet: try again once all have its flags."


class ClusterPartitions:
    """The partitions of a cluster, as the archive manager reaches them."""

    def __init__(self, view: ClusterView, clock: Clock) -> None:
        self._partition_calls = PartitionCalls(view, clock, lambda: 0.5)
        self._view = view
        self.count_seconds = COUNT_SECONDS
        self._may_begin = False  # whether all nodes have reported that they are no copy
        self.records_until: Callable[[], int] = int

    def known_owner(self) -> str:
        return max((each.report.archive or "" for each in self._view.nodes.values()), default="")

    def check_able(self) -> None:
        nodes = self._view.fresh()
        if not nodes or any(node.report.archive is None for node in nodes):
            raise ServiceUnavailable(NOT_ALL_ABLE)

    async def checkpoint(self, table: Table, above: int) -> Checkpoint:
        told = await self._checkpoints(table, above)
        return Checkpoint(max(each["stamp"] for each in told), min(e["watermark"] for e in told))

    async def store_idle_covers(self, timelines: Sequence[str], above: int) -> list[str]:
        asked = [timelines, above, self.records_until()]
        told = await self._ask_all(OperationCode.ARCHIVE_COVERS, asked, ANSWER_SECONDS)
        answers = {node_id: each for node_id, each in told.items() if each}
        covers = _together(each[0] for each in answers.values())
        is_done = len(answers) == len(told)
        if covers:  # Prefer a node that is about to write a bundle anyway.
            able = [it for it in answers if not self._lacks_store(it)] or list(answers)
            writer = max(able, key=lambda it: (answers[it][2], bool(answers[it][0])))
            code, body = OperationCode.ARCHIVE_RELAY, orjson.dumps(pool_objects.to_json(covers))
            is_done &= bool(await self._view.ask(writer, code, body, ANSWER_SECONDS))
        return (
            [timeline for each in answers.values() for timeline in each[1]]
            if is_done
            else list(timelines)
        )

    async def settled_covers(self, timelines: Sequence[str]) -> CoversByTimeline:
        told = await self._ask_all(OperationCode.ARCHIVE_SETTLE, timelines, SLICE_SECONDS)
        return _together(filter(None, told.values()))

    async def stored_covers(self, timelines: Sequence[str], above: int) -> CoversByTimeline:
        code, seconds = OperationCode.ARCHIVE_CONFIRM, CONFIRM_SECONDS + ANSWER_SECONDS
        told = await self._ask_all(code, [timelines, above, self.records_until()], seconds)
        return _together(filter(None, told.values()))

    async def _checkpoints(self, table: Table, above: int) -> list[Any]:
        for _ in range(int(CHECKPOINT_SECONDS / LOOK_SECONDS)):
            known = self._view.partitions_of(table.identifier, 0, HASH_SPACE)
            checkpoints = await asyncio.gather(
                *(self._checkpoint(table, p.range.start, above) for p in known)
            )
            covers = [
                Cover(c["first"], c["last"] + 1, 0, c["stamp"], c["watermark"]) for c in checkpoints
            ]
            if reach(covers, 0).until:  # Else the view has missed a split.
                return checkpoints
            await asyncio.sleep(LOOK_SECONDS)
        raise ServiceUnavailable(NO_LEADER)

    async def write_slice(self, table: Table, began: int, start: bytes) -> tuple[Slice, int]:
        assert table.archive_timeline is not None
        checkpoint = await self._checkpoint(table, hash_of(start), began)
        folder = objects.slices_of(table.archive_timeline, began)
        body = orjson.dumps([folder, start.hex(), checkpoint["applied"], checkpoint["epoch"]])
        failure: Exception = ServiceUnavailable(NO_LEADER)
        in_reach = filter(self._view.links.is_up, checkpoint["nodes"])
        for node_id in sorted(in_reach, key=self._lacks_store):
            code = OperationCode.ARCHIVE_SLICE
            match await self._view.ask(node_id, code, body, SLICE_SECONDS, checkpoint["partition"]):
                case [name, end, items, size, stamp]:
                    return Slice(name, start, bytes.fromhex(end), items, size), stamp
                case {"reason": reason, "message": message}:
                    failure = StoreFailed(message)
                    failure.reason = reason
        raise failure

    async def progress(
        self, owner: str, requests: dict[str, CheckpointRequest], interval_seconds: float
    ) -> list[Progress]:
        settings = self._may_begin, interval_seconds, self.records_until()
        body = orjson.dumps([owner, requests, *settings], default=list)

        async def of(node: NodeView) -> Any:
            code = OperationCode.ARCHIVE_PROGRESS
            return await self._view.ask(node.node_id, code, body, ANSWER_SECONDS) or ((), False)

        fresh = self._view.fresh()
        asked = [of(node) for node in fresh if requests or node.report.archive not in (None, owner)]
        answers = await asyncio.gather(*asked)
        if requests and answers and len(answers) == len(self._view.nodes):
            self._may_begin |= all(is_original for _, is_original in answers)
        return [Progress(*each) for reports, _ in answers for each in reports]

    def stop(self) -> None:
        """Do nothing, because the nodes go on archiving by themselves."""

    def _lacks_store(self, node_id: str) -> bool:
        node = self._view.nodes.get(node_id)
        return node is not None and node.lacks_store

    async def _checkpoint(self, table: Table, place: int, above: int) -> Any:
        code, body = OperationCode.ARCHIVE_CUT, orjson.dumps([table.archive_timeline, place, above])
        asked = self._partition_calls.send(
            table.identifier, [place], code, body, seconds=CHECKPOINT_SECONDS
        )
        return orjson.loads(await asked)

    async def _ask_all(self, code: OperationCode, asked: object, seconds: float) -> dict[str, Any]:
        """Ask every node that has an archive. Return the answers by node, None for a failure."""
        body = orjson.dumps(asked)
        nodes = [each.node_id for each in self._view.fresh() if each.report.archive is not None]
        told = await asyncio.gather(*(self._view.ask(each, code, body, seconds) for each in nodes))
        return dict(zip(nodes, told, strict=True))


def _together(answers: Iterable[Any]) -> CoversByTimeline:
    covers: CoversByTimeline = {}
    for answer in answers:
        for timeline, its in pool_objects.from_json(answer).items():
            covers.setdefault(timeline, []).extend(its)
    return covers
