"""Gives a pool its birth, for `stator cluster init`, `stator local` and the operator's request.

`storage_node/requests/birth_requests.py` is the nodes' side. Invariant: no other node is asked
before the first has accepted, so a refused birth changes nothing.
"""

from __future__ import annotations

import asyncio
import contextlib
from typing import Final

import orjson

from stator_core.engine.system_partition import birth as births
from stator_core.engine.system_partition.birth import REPLICAS, Birth
from stator_node import machine
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.transport.frame_format import Status

ANSWER_SECONDS: Final = 5.0
AGAIN_SECONDS: Final = 0.02


class BirthRefused(Exception):
    """The birth was not given, or may not have been. The text says what to do."""


class AlreadyBorn(BirthRefused):
    def __init__(self, incarnation: str) -> None:
        super().__init__(
            f"these storage nodes already hold a pool, of incarnation {incarnation}, and nothing"
            " was changed. To use it, start its supervisor and gateways. If it has lost two of its"
            " three copies, run `stator recover`. To begin a new pool, stop all its processes, and"
            " start the nodes on empty directories"
        )


def new_birth(view: ClusterView, unanswered: int) -> Birth:
    """Return a fresh birth on the nodes that answer. Raises BirthRefused."""
    check_unborn(view)
    name = births.new_incarnation(machine.clock().now(), machine.new_uuid().hex)
    return Birth(name, first_nodes(view, unanswered))


def check_unborn(view: ClusterView) -> None:
    """Raise AlreadyBorn if any node that this process has met belongs to a pool."""
    if name := view.links.hello.incarnation.name:
        raise AlreadyBorn(name)


def first_nodes(view: ClusterView, unanswered: int) -> tuple[str, ...]:
    """Choose the system partition's first nodes. Raises BirthRefused while some are missing.

    `unanswered` counts the addresses at which nobody answers. A node there may have data.
    """
    zones = {node.node_id: node.zone for node in view.fresh()}
    if unanswered:
        raise BirthRefused(
            f"no storage node answers at {unanswered} of the addresses in --seeds: start them all"
        )
    if (count := len(set(zones.values()))) < REPLICAS:
        raise BirthRefused(
            f"storage nodes answer in {count} zones: start one in each of {REPLICAS} zones"
        )
    return births.first_nodes(zones)


async def give(view: ClusterView, birth: Birth) -> None:
    """Return once the pool is born. It is safe to repeat. Raises BirthRefused."""
    if view.links.hello.incarnation.name != birth.incarnation:
        check_unborn(view)
    if missing := set(birth.node_ids) - {node.node_id for node in view.fresh()}:
        raise BirthRefused(
            f"the birth names storage nodes that do not answer: {', '.join(sorted(missing))}."
            " Start them on their own volumes"
        )
    members = view.members(without=view.nodes.keys() - set(birth.node_ids))
    asked = {"incarnation": birth.incarnation, "nodes": birth.node_ids, "members": members}
    body, (first, *others) = orjson.dumps(asked), birth.node_ids
    await _ask(view, first, body)
    view.links.hello.incarnation.take(birth.incarnation)
    for node_id in birth.node_ids:  # They close links without the name. New ones need no pause.
        view.links.disconnect(node_id)
        view.links.connect(node_id, view.nodes[node_id].address)

    async def hasten(node_id: str) -> None:
        with contextlib.suppress(BirthRefused):  # Then Raft brings it the replica.
            await _ask(view, node_id, body)

    await asyncio.gather(*map(hasten, others))


async def _ask(view: ClusterView, node_id: str, body: bytes) -> None:
    """Ask until the node answers. It closes its connections when it joins a pool."""
    links = view.links
    deadline = links.clock.monotonic() + ANSWER_SECONDS
    while links.clock.monotonic() < deadline:
        answer = await links.request(node_id, 0, OperationCode.BIRTH, 0, body, ANSWER_SECONDS)
        if answer.status is Status.RESULT:
            return
        if answer.body:
            raise BirthRefused(f"{orjson.loads(answer.body)['reason']}, so nothing was changed")
        await asyncio.sleep(AGAIN_SECONDS)
    raise BirthRefused(
        f"storage node {node_id} has not answered, so the pool may or may not be born: try again"
    )
