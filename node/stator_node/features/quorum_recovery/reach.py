"""Links to the storage nodes of every incarnation, and to those that have none yet.

A link belongs to one incarnation, which it takes from its node. So each node gets links of its own.
"""

from __future__ import annotations

import asyncio
import ssl
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import dataclass
from typing import Any, Final

import orjson

from stator_core import records
from stator_core.errors import ServiceUnavailable
from stator_core.features.quorum_recovery import survey
from stator_core.features.quorum_recovery.recovery import Recovery
from stator_core.features.quorum_recovery.survey import Survey
from stator_core.json_types import Json
from stator_node import machine
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.transport.frame_format import Hello, Status
from stator_node.engine.transport.links import Address, Links
from stator_node.engine.transport.seeds import Seeds

CONNECT_SECONDS: Final = 3.0  # A link's longest pause between two attempts.
LOOK_SECONDS: Final = 0.02
ANSWER_SECONDS: Final = 30.0
BRIEF_SECONDS: Final = 2.0

Addresses = Callable[[], Iterable[tuple[str, int]]]


@dataclass(frozen=True, slots=True)
class Pool:
    """How to reach a pool's nodes. An address may be a name that stands for many."""

    cluster_id: str
    tls: Callable[[], ssl.SSLContext | None]
    addresses: Addresses


class Reach:
    """Its requests raise ServiceUnavailable, which names the node."""

    def __init__(self, pool: Pool, more: Iterable[tuple[str, int]] = ()) -> None:
        self._pool = pool
        self._name = f"recovery-{machine.new_uuid().hex[:12]}"
        self._more = set(more)
        self._seeds: tuple[list[tuple[str, int]], Seeds] | None = None
        self._links: dict[str, Links] = {}
        self.addresses: dict[str, Address] = {}  # by node
        self._met: set[str] = set()  # at the present look

    def close(self) -> None:
        while self._links:
            self._links.popitem()[1].abort()

    @property
    def answering(self) -> list[str]:
        return sorted(filter(self._is_up, self._links))

    async def look(self) -> None:
        """Greet every address, and wait for the links to those that have answered."""
        addresses = sorted({*self._pool.addresses(), *self._more})
        if self._seeds is None or self._seeds[0] != addresses:
            seeds = Seeds(addresses, self._hello(), self._meet, self._is_up, self._pool.tls)
            self._seeds = addresses, seeds
        await self._seeds[1].look()
        met, self._met = self._met, set()
        with suppress(TimeoutError):
            async with asyncio.timeout(CONNECT_SECONDS):
                while not all(map(self._is_up, met)):  # noqa: ASYNC110  # Each has its own links.
                    await asyncio.sleep(LOOK_SECONDS)

    def _hello(self) -> Hello:
        return Hello(self._pool.cluster_id, self._name, "gateway", "", instance=self._name)

    def _is_up(self, node_id: str) -> bool:
        return node_id in self._links and self._links[node_id].is_up(node_id)

    def _meet(self, found: Hello, address: Address) -> None:
        if found.role != "node" or self._is_up(node_id := found.sender_id):
            return
        if node_id in self._links:
            self._links[node_id].abort()
        links = Links(self._hello(), machine.clock(), machine.chance().random, tls=self._pool.tls())
        links.connect(node_id, address)
        self._links[node_id], self.addresses[node_id] = links, address
        self._met.add(node_id)

    async def request(
        self, node_id: str, code: OperationCode, body: bytes, seconds: float = ANSWER_SECONDS
    ) -> bytes:
        reason = "it does not answer"
        if (links := self._links.get(node_id)) is not None:
            answer = await links.request(node_id, 0, code, 0, body, seconds)
            if answer.status is Status.RESULT:
                return answer.body
            reason = orjson.loads(answer.body or b"{}").get("reason", reason)
        raise ServiceUnavailable(f"storage node {node_id} is needed, but {reason}")

    async def ask_bytes(
        self, node_id: str, question: str, argument: object, seconds: float = ANSWER_SECONDS
    ) -> bytes:
        body = orjson.dumps([question, argument])
        return await self.request(node_id, OperationCode.SOURCE, body, seconds)

    async def ask(
        self, node_id: str, question: str, argument: object, seconds: float = ANSWER_SECONDS
    ) -> Any:
        return orjson.loads(await self.ask_bytes(node_id, question, argument, seconds))

    async def store(self, node_id: str, told: Recovery, *, is_decided: bool = False) -> Recovery:
        """Tell a node of a recovery, and return what it has stored."""
        stored = await self.ask(node_id, "store", [records.to_json(told), is_decided])
        return records.from_json(Recovery, stored)

    async def exchange(self, **told: object) -> list[Survey]:
        """Look for nodes, tell them this, and return the brief surveys of those that answer."""
        await self.look()

        async def of(node_id: str) -> Json | None:
            with suppress(ServiceUnavailable):
                return dict(await self.ask(node_id, "exchange", told, BRIEF_SECONDS))
            return None

        answers = await asyncio.gather(*map(of, self.answering))
        return [survey.from_json(answer) for answer in answers if answer is not None]

    async def surveys(self, node_ids: Sequence[str]) -> list[Survey]:
        answers = await asyncio.gather(*(self.ask(each, "survey", None) for each in node_ids))
        return [await asyncio.to_thread(survey.from_json, answer) for answer in answers]

    async def all_surveys(self) -> list[Survey]:
        """Survey every node that can be reached, also those that only other nodes know of."""
        found: dict[str, Survey] = {}
        await self.look()
        while new := [node_id for node_id in self.answering if node_id not in found]:
            found |= {answer.node_id: answer for answer in await self.surveys(new)}
            members = (entry for node_id in new for entry in found[node_id].members.items())
            unmet = {(at["host"], at["port"]) for node_id, at in members if node_id not in found}
            if not unmet <= self._more:
                self._more |= unmet
                await self.look()
        return list(found.values())
