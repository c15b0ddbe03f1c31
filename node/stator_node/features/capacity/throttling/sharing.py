"""Distributes capacity units among storage nodes in rounds, as the core decides.

A round asks every storage node for its claims and at once tells each its shares. While a node is
silent for a moment nobody gets new shares, since it may still spend its own. After that its part
goes to the others. A node that gets no shares for two seconds takes all of every budget.
"""

from __future__ import annotations

import asyncio
from functools import cache
from typing import Any, Final

import orjson

from stator_core.engine.throttling.meter import ACCOUNT, BucketName
from stator_core.engine.throttling.sharing import (
    IDLE_ROUND_SECONDS,
    ROUND_SECONDS,
    Claim,
    Holdings,
    Ledger,
    Share,
)
from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.transport.frame_format import Status
from stator_node.engine.transport.server import Request
from stator_node.engine.usage.delivery import COUNTS
from stator_node.interfaces import Clock
from stator_node.pending import wait

ONLY_COUNTS: Final = "only_counts"  # true in the report of a node that enforces no capacity
ANSWER_SECONDS_MAX: Final = 0.5
SILENT_SECONDS_MAX: Final = 1.0  # less than an election takes


def claim(holdings: Holdings, clock: Clock, request: Request) -> None:
    """A storage node's answer to `OperationCode.CLAIM_UNITS`."""
    claims = holdings.claims(clock.monotonic(), is_new_ledger=orjson.loads(request.body))
    request.answer(Status.RESULT, orjson.dumps((holdings.rests_among, _rows(claims))))


def take(holdings: Holdings, clock: Clock, request: Request) -> None:
    """And to `OperationCode.SHARE_UNITS`."""
    nodes, rows = orjson.loads(request.body)
    holdings.take({tuple(row[:3]): Share(*row[3:]) for row in rows}, nodes, clock.monotonic())
    request.answer(Status.RESULT, b"")


async def watch(holdings: Holdings, clock: Clock) -> None:
    """A storage node's background work, so that no request has to look for the supervisor."""
    while True:
        seconds = holdings.check_supervision(clock.monotonic())
        await asyncio.sleep(seconds)


class Sharing:
    """The supervisor's side."""

    def __init__(self, view: ClusterView, clock: Clock) -> None:
        self._view = view
        self._clock = clock
        self._ledger = Ledger()
        self._is_idle = False
        self._received: dict[str, float] = {}  # when each node last answered
        self._rests_among: dict[str, int | None] = {}  # as each node said last

    async def run(self) -> None:
        while True:
            await self.round()
            await periodic.tick(IDLE_ROUND_SECONDS if self._is_idle else ROUND_SECONDS)

    async def round(self) -> None:
        nodes = [node.node_id for node in self._view.fresh() if COUNTS in node.report]
        answers = await asyncio.gather(*map(self._claims, nodes))
        now = self._clock.monotonic()
        claims = {node: own for node, own in zip(nodes, answers, strict=True) if own is not None}
        self._is_idle = False
        self._ledger.book(claims, now)
        self._received |= dict.fromkeys(claims, now)
        silent = [at for node, at in self._received.items() if node not in claims]
        if any(now - at < SILENT_SECONDS_MAX for at in silent):
            return

        @cache
        def spenders(identifier: int) -> list[str]:
            holders = {each.node_id for each in self._view.replicas_of(identifier)}
            return [node for node in claims if node in holders or identifier == ACCOUNT]

        shares = self._ledger.shares(spenders)
        only_count = all(each.report.get(ONLY_COUNTS) for each in self._view.fresh())
        self._is_idle = only_count and not shares and 0 < len(claims) == len(nodes)
        await asyncio.gather(*(self._tell(n, shares.get(n, {}), len(claims)) for n in claims))

    async def _claims(self, node: str) -> dict[BucketName, Claim] | None:
        is_new = orjson.dumps(node not in self._received)
        if (told := await self._ask(node, OperationCode.CLAIM_UNITS, is_new)) is None:
            return None
        self._rests_among[node], rows = orjson.loads(told)
        return {tuple(row[:3]): Claim(*row[3:]) for row in rows}

    async def _tell(self, node: str, shares: dict[BucketName, Share], nodes: int) -> None:
        if shares or self._rests_among[node] != nodes:
            await self._ask(node, OperationCode.SHARE_UNITS, orjson.dumps((nodes, _rows(shares))))

    async def _ask(self, node: str, code: OperationCode, body: bytes) -> bytes | None:
        answer = await wait(self._view.links.request(node, 0, code, 0, body, ANSWER_SECONDS_MAX))
        return answer.body if answer.status is Status.RESULT else None


def _rows(by_name: dict[BucketName, Claim] | dict[BucketName, Share]) -> list[list[Any]]:
    return [[*name, *values] for name, values in by_name.items()]
