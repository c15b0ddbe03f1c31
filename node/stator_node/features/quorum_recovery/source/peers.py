"""Passes a node's final seals on to its peers, and learns of cancellations from them.

Two lost nodes that return together are a majority. Once a seal is final, the job no longer looks
for their writes, so they must be sealed before they elect a leader, also if no supervisor runs.
A node that has missed a cancellation may be needed for the majority by which a supervisor leads.
"""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import replace
from typing import Final

import orjson

from stator_core import records
from stator_core.features.quorum_recovery.recovery import Recovery, Seal
from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage_node.node import Node
from stator_node.engine.transport.frame_format import Status
from stator_node.features.quorum_recovery.source.seals import RecoverySeals
from stator_node.interfaces import StorageFailed

LOOK_SECONDS: Final = 0.1  # far less than an election takes
ASK_SECONDS: Final = 1.0
ANSWER_SECONDS: Final = 1.0


async def pass_on(node: Node, seals: RecoverySeals) -> None:
    """Run until cancelled."""
    told: set[tuple[str, str]] = set()  # plans and peers

    async def tell(final: Recovery, peer: str) -> None:
        body = orjson.dumps(["store", [records.to_json(final), False]])
        answer = await node.links.request(peer, 0, OperationCode.SOURCE, 0, body, ANSWER_SECONDS)
        if answer.status == Status.RESULT:
            told.add((final.plan_id, peer))

    while True:
        finals = [stored for stored in seals.recoveries.values() if stored.seal is Seal.FINAL]
        if not finals:
            told.clear()
            await seals.next_change()
            continue
        peers = list(filter(node.links.is_up, node.members.known))
        untold = (
            (final, peer) for final in finals for peer in peers if (final.plan_id, peer) not in told
        )
        await asyncio.gather(*(tell(final, peer) for final, peer in untold))
        await periodic.tick(LOOK_SECONDS)


async def learn_cancellations(node: Node, seals: RecoverySeals) -> None:
    """Run until cancelled. The sealed node asks, so that an ended recovery costs nothing."""

    async def ask(sealed: Recovery, peer: str) -> None:
        body = orjson.dumps(["seal", sealed.plan_id])
        answer = await node.links.request(peer, 0, OperationCode.SOURCE, 0, body, ANSWER_SECONDS)
        if answer.status == Status.RESULT and orjson.loads(answer.body) == Seal.CANCELLED:
            with suppress(StorageFailed):
                await seals.store(replace(sealed, seal=Seal.CANCELLED))

    while True:
        waiting = [stored for stored in seals.recoveries.values() if stored.seal is Seal.SEALED]
        if not waiting:
            await seals.next_change()
            continue
        asking = (
            ask(sealed, peer)
            for sealed in waiting
            for peer in filter(node.links.is_up, node.members.known)
            if sealed.cancels_between(node.host.node_id, peer)
        )
        await asyncio.gather(*asking)
        await periodic.tick(ASK_SECONDS)
