"""Looks up the partition keys that the supervisor has found too large or too hot to split.

The supervisor knows only their hashes. So the key is read from the first item of that hash, when
somebody asks who may see hot keys.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Final

import orjson

from stator_core.engine.placement.types import Unsplittable
from stator_core.errors import DynamoDBError
from stator_core.json_types import Members
from stator_core.model.keys.key_format import HASH_SPACE
from stator_core.model.tables.table import Table
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.cluster_client.partition_call import KeySpan, PartitionCalls, Scattered
from stator_node.engine.cluster_client.reports import identifiers_of
from stator_node.engine.operations.items import OwnScan
from stator_node.engine.routing.pages import JoinedPage
from stator_node.engine.supervisor.unsplittable_keys import UnsplittableKeys, cause_of
from stator_node.pending import side_by_side

KEYS_MAX: Final = 20
READ_SECONDS: Final = 2.0


async def listed(
    keys: UnsplittableKeys, calls: PartitionCalls, tables: list[Table]
) -> list[Members]:
    """Return the entries of StatorListHotKeys for these tables and their global indexes."""
    owners = {identifier: table for table in tables for identifier in identifiers_of(table)}
    found = [each for each in keys.named if each.partition.table_identifier in owners][:KEYS_MAX]
    return await side_by_side(
        _entry(each, owners[each.partition.table_identifier], calls) for each in found
    )


async def _entry(key: Unsplittable, table: Table, calls: PartitionCalls) -> Members:
    """Return one entry. It lacks `Key` if the partition is silent or the key has no item."""
    partition = key.partition
    own = (each for each in table.global_indexes if each.identifier == partition.table_identifier)
    index = next(own, None)
    names = {"TableName": table.name} | ({} if index is None else {"IndexName": index.name})
    entry: Members = names | {"PartitionId": partition.partition_id, "Cause": cause_of(key).value}
    start, end = (0, HASH_SPACE) if key.hot_hash is None else (key.hot_hash, key.hot_hash + 1)
    span = KeySpan(max(partition.range.low, (start, b"")), min(partition.range.high, (end, b"")))
    body = JoinedPage(OwnScan(names, Select="COUNT"), 1).next_body(span.low, span.high)
    with suppress(DynamoDBError, Scattered):
        asked = partition.table_identifier, (), OperationCode.SCAN, body
        page = await calls.send(*asked, eventual=True, seconds=READ_SECONDS, span=span)
        if first := orjson.loads(page).get("LastEvaluatedKey"):
            entry["Key"] = {it.name: first[it.name] for it in (index or table).key_schema.hash}
    return entry
