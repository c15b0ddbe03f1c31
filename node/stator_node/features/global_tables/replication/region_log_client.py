"""The client of a strong table's cross-Region log. `strong/hosted_members.py` answers, in JSON.

question u8 | group | the hash whose partition is asked u64 | a request, or a message
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from enum import IntEnum
from struct import Struct
from typing import Any, NamedTuple

import orjson

from stator_core.features.global_tables.strong.member import Outcome
from stator_core.features.global_tables.strong.messages import Kind, LogRequest, request_bytes
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Table

QUESTION = Struct(">B8sQ")
NO_GROUP = bytes(8)  # for EMPTY_UNTIL of a plain table


class Question(IntEnum):
    ASK = 0
    HEAR = 1
    STATE = 2
    EMPTY_UNTIL = 3


class RegionLogState(NamedTuple):
    """A strong table's log, as this Region has it. It has `kept` entries that some Region lacks.

    `is_lost`: this Region was put back from a copy, and takes part no more. `problems` says, by
    Region, why the last call failed.
    """

    leader: str | None
    kept: int
    sealed_by: str | None
    is_lost: bool
    problems: dict[str, str]


@dataclass(frozen=True, slots=True)
class RegionLogClient:
    """Sends questions about a strong table to its partitions. Each method raises DynamoDBError.

    `send` gets a hash, a body, and whether it must not come twice. `state`, `seal` and `is_empty`
    may be asked again.
    """

    send: Callable[[Table, int, bytes, bool], Awaitable[bytes]]

    async def ask(self, table: Table, ask: LogRequest) -> Outcome:
        once = ask.kind is Kind.WRITE
        return Outcome(*await self._put(table, Question.ASK, request_bytes(ask), once=once))

    async def receive(self, table: Table, message: bytes) -> None:
        await self._put(table, Question.HEAR, message)

    async def state(self, table: Table) -> RegionLogState:
        return RegionLogState(*await self._put(table, Question.STATE))

    async def seal(self, table: Table) -> str:
        """End writes and strong reads in all Regions; then this one has every write.

        It takes two Regions. Returns the Region that sealed first.
        """
        sealed_by = (await self.ask(table, LogRequest(Kind.SEAL))).sealed_by
        assert sealed_by is not None
        return sealed_by

    async def is_empty(self, table: Table) -> bool:
        """Return whether every partition knows the group, if any, and holds nothing.

        Items, locks and tombstones all count.
        """
        last: int | None = -1
        while last is not None and last + 1 < HASH_SPACE:
            last = await self._put(table, Question.EMPTY_UNTIL, place=last + 1)
        return last is not None

    async def _put(
        self,
        table: Table,
        question: Question,
        body: bytes = b"",
        place: int = 0,
        once: bool = False,
    ) -> Any:
        group = bytes.fromhex(table.strong.group) if table.strong else NO_GROUP
        head = QUESTION.pack(question, group, place)
        return orjson.loads(await self.send(table, place, head + body, once))
