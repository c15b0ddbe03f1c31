"""Distributes capacity units among storage nodes in rounds, as the core decides.

A round asks every storage node for its claims and at once tells each its shares. While a node is
silent for a moment nobody gets new shares, since it may still spend its own. After that its part
goes to the others. A node that gets no shares for two seconds takes all of every budget.
"""

from __future__ import annotations

import asyncio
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
from stator_node.engine.transport.links import Answer
from stator_node.engine.transport.server import Request
from stator_node.interfaces import Clock
from stator_node.pending import Pending

ONLY_COUNTS: Final = "only_counts"  # true in the report of a node that enforces no capacity
ANSWER_SECONDS_MAX: Final = 0.5
SILENT_SECONDS_MAX: Final = 1.0  # less than an election takes


def claim(holdings: Holdings, clock: Clock, request: Request) -> None:
    """Answer `OperationCode.CLAIM_UNITS` on a storage node."""
    claims = holdings.claims(clock.monotonic(), is_new_ledger=orjson.loads(request.body))
    request.answer(Status.RESULT, orjson.dumps((holdings.rests_among, _rows(claims))))


def take(holdings: Holdings, clock: Clock, request: Request) -> None:
    """Answer `OperationCode.SHARE_UNITS` on a storage node."""
    nodes, rows = orjson.loads(request.body)
    holdings.take({tuple(row[:3]): Share(*row[3:]) for row in rows}, nodes, clock.monotonic())
    request.answer(Status.RESULT, b"")


async def watch(holdings: Holdings, clock: Clock) -> None:
    """Check for a storage node whether the supervisor is still there, so that no request must."""
    while True:
        seconds = holdings.check_supervision(clock.monotonic())
        await asyncio.sleep(seconds)


class Sharing:
    """Runs the supervisor's rounds: collects the nodes' claims, and sends them their shares."""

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
        nodes = [node.node_id for node in self._view.fresh()]
        code = OperationCode.CLAIM_UNITS
        asked = {node: self._ask(node, code, node not in self._received) for node in nodes}
        claims: dict[str, dict[BucketName, Claim]] = {}
        for node, pending in asked.items():
            if (answer := await pending).status is Status.RESULT:
                self._rests_among[node], rows = orjson.loads(answer.body)
                claims[node] = {tuple(row[:3]): Claim(*row[3:]) for row in rows}
        now = self._clock.monotonic()
        self._is_idle = False
        self._ledger.book(claims, now)
        self._received |= dict.fromkeys(claims, now)
        silent = [at for node, at in self._received.items() if node not in claims]
        if any(now - at < SILENT_SECONDS_MAX for at in silent):
            return

        known = {ACCOUNT: list(claims)}

        def spenders(identifier: int) -> list[str]:
            if identifier not in known:
                holders = {each.node_id for each in self._view.replicas_of(identifier)}
                known[identifier] = [node for node in claims if node in holders]
            return known[identifier]

        shares = self._ledger.shares(spenders)
        only_count = all(each.report.only_counts for each in self._view.fresh())
        have_all_answered = len(claims) > 0 and len(claims) == len(nodes)
        self._is_idle = only_count and not shares and have_all_answered
        told = [
            self._ask(node, OperationCode.SHARE_UNITS, (len(claims), _rows(shares.get(node, {}))))
            for node in claims
            if shares.get(node) or self._rests_among[node] != len(claims)
        ]
        for pending in told:
            await pending

    def _ask(self, node: str, code: OperationCode, body: object) -> Pending[Answer]:
        """Send at once and not from a task, so that the request shares a packet with the PING."""
        return self._view.links.request(node, 0, code, 0, orjson.dumps(body), ANSWER_SECONDS_MAX)


def _rows(by_name: dict[BucketName, Claim] | dict[BucketName, Share]) -> list[list[Any]]:
    return [[*name, *values] for name, values in by_name.items()]
