"""Asks a pod for its reports, as a gateway does."""

from __future__ import annotations

import asyncio
from typing import Any

import orjson

from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.report_deltas import FIGURES, changed
from support.small_cluster import SmallCluster


class Reader:
    """One who asks a pod again and again, and keeps what he hears."""

    def __init__(self, cluster: SmallCluster, node_id: str) -> None:
        self._cluster = cluster
        self._node_id = node_id
        self.book: list[Any] | None = None
        self.replicas: dict[int, dict[str, Any]] = {}

    async def ask(self, **more: Any) -> list[int]:
        """The ids of the partitions of which there was news."""
        body = None if self.book is None else {"book": self.book, FIGURES: self.book[1], **more}
        answer = await self._cluster.ask(self._node_id, 0, OperationCode.REPORT, body)
        report = orjson.loads(answer.body)
        news = {each["descriptor"]["partition_id"]: each for each in report.get("partitions", ())}
        for key, changes in report.get(FIGURES, {}).items():
            if int(key) in self.replicas:
                news[int(key)] = changed(self.replicas[int(key)], changes)
        held = report.get("held", self.replicas.keys() | news.keys())
        kept = {key: each for key, each in self.replicas.items() if key in held}
        self.replicas = kept | news
        self.book = report["book"]
        return sorted(news)

    async def rested(self) -> None:
        """Ask until nothing is news any more."""
        while await self.ask():  # noqa: ASYNC110  # Nobody tells.
            await asyncio.sleep(0.05)
