"""Finishes a BatchWriteItem in the server: of AWS's clients only Go's reads unprocessed items."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any, Final

import orjson

from stator_core.errors import (
    DynamoDBError,
    ProvisionedThroughputExceededException,
    ServiceUnavailable,
    ThrottlingException,
)
from stator_core.features.cache.dax.errors import MayBeWritten
from stator_core.json_types import Body
from stator_node.batch_writes import retry_unprocessed
from stator_node.pending import Pending, answer_to

IN_PART: Final = "Some items of the batch were written, and others were not."
_PASSING: Final = (ProvisionedThroughputExceededException, ThrottlingException, ServiceUnavailable)


async def finished(
    body: Body, answer: Body, execute: Callable[[Body], bytes | Pending[bytes]], seconds: float
) -> Body:
    """Return the first answer with those of the retries added. Raises MayBeWritten."""
    deadline = (loop := asyncio.get_running_loop()).time() + seconds
    cause: DynamoDBError = ProvisionedThroughputExceededException()

    async def pause(length: float) -> None:
        if loop.time() + length > deadline:
            raise MayBeWritten(cause, IN_PART)
        await asyncio.sleep(length)

    async def send(retry: Body) -> Body:
        nonlocal cause
        try:
            _add(answer, orjson.loads(await answer_to(execute(body | retry))))
        except _PASSING as error:
            cause = error
        except DynamoDBError as error:
            raise MayBeWritten(error, IN_PART) from None
        return answer

    await retry_unprocessed(send, answer, pause)
    return answer


def _add(answer: Body, later: Body) -> None:
    answer["UnprocessedItems"] = later.get("UnprocessedItems")
    if "ConsumedCapacity" in later:
        tables: dict[str, Body] = {}
        for each in (*answer.get("ConsumedCapacity", ()), *later["ConsumedCapacity"]):
            tables[each["TableName"]] = _sum(tables.get(each["TableName"]), each)
        answer["ConsumedCapacity"] = list(tables.values())
    for name, metrics in later.get("ItemCollectionMetrics", {}).items():
        by_table = answer.setdefault("ItemCollectionMetrics", {})
        both = (*by_table.get(name, ()), *metrics)
        by_table[name] = list({repr(each["ItemCollectionKey"]): each for each in both}.values())


def _sum(one: Any, other: Any) -> Any:
    if one is None or isinstance(other, str):
        return other
    if isinstance(other, dict):
        return one | {name: _sum(one.get(name), each) for name, each in other.items()}
    return one + other
