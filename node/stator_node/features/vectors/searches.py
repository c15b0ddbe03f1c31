"""SearchVectors at a gateway: checks the request, asks who holds the index, and answers.

An index with a HASH element is asked at one partition. Any other is asked at all of them at once,
each for its hashes. A partition that holds less by now has its share divided again.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import Any

from stator_core.features.vectors import search_vectors
from stator_core.features.vectors.search import Search
from stator_core.model.samples import Point, Sample, Series, of_vector_index, value
from stator_core.model.tables.table import Index, Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import PartitionCalls, Scattered
from stator_node.interfaces import Caller
from stator_node.pending import Pending, Tasks

# What each partition has found. Raises DynamoDBError.
Find = Callable[[Table, Index, Search], Awaitable[list[bytes]]]


class Searches:
    """The operation SearchVectors."""

    def __init__(self, serving: Callable[[str], Table], find: Find) -> None:
        self._serving = serving
        self._find = find
        self._tasks = Tasks()
        self._charged: dict[Series, Point] = {}

    def __call__(self, body: dict[str, Any], _caller: Caller) -> Pending[bytes]:
        request = search_vectors.parse(body)
        table = self._serving(request.table_name)
        index, search = request.bind(table)

        async def answer() -> bytes:
            assert index.vector is not None
            found = await self._find(table, index, search)
            content, size = search.answer(
                index.vector, found, reports_capacity=request.reports_capacity
            )
            series = of_vector_index("VectorSearchRequestBytes", table.name, index.name)
            before = self._charged.get(series)
            self._charged[series] = value(size) if before is None else before.plus(value(size))
            return content

        return self._tasks.start(answer())

    def samples(self) -> list[Sample]:
        """Return what is new since the last call."""
        charged, self._charged = self._charged, {}
        return [*charged.items()]


def in_partitions(calls: PartitionCalls) -> Find:
    from stator_node.engine.cluster_client.undeletion_flags import check_not_undeleted
    from stator_node.engine.routing.router import partition_holding

    async def find(table: Table, index: Index, search: Search) -> list[bytes]:
        shares, start = [], search.start
        while start < search.end:
            partition = await partition_holding(calls.view, index.identifier, start)
            shares.append(replace(search, start=start, end=min(search.end, partition.range.end)))
            start = shares[-1].end
        if len(shares) == 1:
            return await ask(table, index, search)
        found = await asyncio.gather(*(ask(table, index, each) for each in shares))
        return [each for of_share in found for each in of_share]

    async def ask(table: Table, index: Index, search: Search) -> list[bytes]:
        places, code = (search.start, search.end - 1), OperationCode.SEARCH_VECTORS
        check_not_undeleted(calls.view.undeletion_flags, (table,))
        call = calls.send(index.identifier, places, code, search.encode(), eventual=True)
        try:
            return [await call]
        except Scattered:
            return await find(table, index, search)

    return find
