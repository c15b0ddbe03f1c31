"""Passes a node's final seals on to its peers.

Two lost nodes that return together are a majority. Once a seal is final, the job no longer looks
for their writes, so they must be sealed before they elect a leader, also if no supervisor runs.
"""

from __future__ import annotations

import asyncio
from typing import Final

import orjson

from stator_core import records
from stator_core.features.quorum_recovery.recovery import Recovery, Seal
from stator_node import periodic
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage_node.node import Node
from stator_node.engine.transport.frame_format import Status
from stator_node.features.quorum_recovery.source.seals import RecoverySeals

LOOK_SECONDS: Final = 0.1  # far less than an election takes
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
            await seals.changed.wait()
            seals.changed.clear()
            continue
        peers = list(filter(node.links.is_up, node.members.known))
        untold = (
            (final, peer) for final in finals for peer in peers if (final.plan_id, peer) not in told
        )
        await asyncio.gather(*(tell(final, peer) for final, peer in untold))
        await periodic.tick(LOOK_SECONDS)
