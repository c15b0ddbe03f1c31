"""The audit sink that writes to a table of the pool, and creates it if it is missing.

A record is an item for each table that it names. Only the first has `principal`, so the index has
it once. These writes begin behind the authorizer and the auditor: no policy stops them, and they
are not recorded.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Any, Final

import orjson

from stator_core.errors import DynamoDBError
from stator_core.features.access.audit.records import Record
from stator_core.limits import BATCH_WRITE_REQUESTS_MAX
from stator_core.model.tables.table import Table
from stator_core.times import time_text
from stator_node.batch_writes import write_batch
from stator_node.features.access.audit.record_queue import NotRecorded
from stator_node.interfaces import Caller, Executor
from stator_node.pending import answer_to

KEPT_SECONDS: Final = 90 * 86_400
NO_TABLE: Final = "-"
INDEX: Final = "by-principal"
CALL_SECONDS: Final = 20.0
CALLS_AT_ONCE: Final = 8
_MISSING: Final = "ResourceNotFoundException"


def _keyed_by(name: str) -> list[dict[str, str]]:
    return [
        {"AttributeName": name, "KeyType": "HASH"},
        {"AttributeName": "moment", "KeyType": "RANGE"},
    ]


_DEFINITION: Final = {
    "BillingMode": "PAY_PER_REQUEST",
    "DeletionProtectionEnabled": True,
    "AttributeDefinitions": [
        {"AttributeName": name, "AttributeType": "S"}
        for name in ("tableName", "principal", "moment")
    ],
    "KeySchema": _keyed_by("tableName"),
    "GlobalSecondaryIndexes": [
        {
            "IndexName": INDEX,
            "KeySchema": _keyed_by("principal"),
            "Projection": {"ProjectionType": "ALL"},
        }
    ],
}


class AuditTable:
    """A `record_queue.Sink` that writes to a table.

    Time to live is switched on only once, so whoever switches it off keeps all records.
    """

    def __init__(
        self,
        name: str,
        executor: Executor,
        caller: Caller,
        tables: Callable[[], Mapping[str, Table]],
    ) -> None:
        self._tables = tables
        self._name = name
        self._executor = executor
        self._caller = caller
        self._lacks_expiry = False

    async def write(self, records: Sequence[Record]) -> None:
        try:
            async with asyncio.timeout(CALL_SECONDS):
                await self._write(records)
        except TimeoutError:
            raise NotRecorded(f"the audit's table {self._name} does not answer") from None
        except DynamoDBError as error:
            why = f"{error.name()}: {error.message}"
            raise NotRecorded(f"the audit's table {self._name} takes nothing: {why}") from error

    async def _write(self, records: Sequence[Record]) -> None:
        await self._outlast_deletion()
        try:
            await self._put(records)
        except DynamoDBError as error:
            if error.name() != _MISSING:
                raise
            await self._create()
            await self._put(records)
        if self._lacks_expiry:
            expiry = {"Enabled": True, "AttributeName": "expires"}
            with suppress(DynamoDBError):  # The next batch tries again.
                await self._ask("UpdateTimeToLive", TimeToLiveSpecification=expiry)
                self._lacks_expiry = False

    async def _outlast_deletion(self) -> None:
        """Wait while the table is being deleted, as it would still accept writes and lose them."""
        while True:
            table = self._tables().get(self._name)
            if table is None or table.status != "DELETING":
                return
            await asyncio.sleep(0.05)

    async def _create(self) -> None:
        try:
            await self._ask("CreateTable", **orjson.loads(orjson.dumps(_DEFINITION)))
            self._lacks_expiry = True
        except DynamoDBError as error:
            if error.name() != "ResourceInUseException":  # Another gateway was first.
                raise
        while True:
            if (await self._ask("DescribeTable"))["Table"]["TableStatus"] != "CREATING":
                return
            await asyncio.sleep(0.05)

    async def _put(self, records: Sequence[Record]) -> None:
        once = {record.event_id: record for record in records}.values()
        puts = [{"PutRequest": {"Item": item}} for record in once for item in items_of(record)]
        size, most = BATCH_WRITE_REQUESTS_MAX, BATCH_WRITE_REQUESTS_MAX * CALLS_AT_ONCE
        send = partial(self._call, "BatchWriteItem")
        for first in range(0, len(puts), most):
            starts = range(first, min(first + most, len(puts)), size)
            await asyncio.gather(
                *(write_batch(send, self._name, puts[at : at + size]) for at in starts)
            )

    async def _ask(self, operation: str, **members: Any) -> Any:
        return await self._call(operation, {"TableName": self._name, **members})

    async def _call(self, operation: str, body: dict[str, Any]) -> Any:
        return orjson.loads(await answer_to(self._executor.execute(operation, body, self._caller)))


def items_of(record: Record) -> Iterator[dict[str, dict[str, str]]]:
    texts = {
        "moment": f"{time_text(record.at, 'microseconds')} {record.event_id}",  # sorts by time
        "eventName": record.name,
        "errorCode": record.error,
        "event": record.line.decode(),
        "principal": record.principal,
    }
    for name in record.tables or [NO_TABLE]:
        item = {key: {"S": text} for key, text in (texts | {"tableName": name}).items() if text}
        yield item | {"expires": {"N": str(int(record.at) + KEPT_SECONDS)}}
        texts["principal"] = None
