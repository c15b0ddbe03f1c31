"""Reads the digests of a global table's items in any of its Regions, and answers the others.

A table has another identifier in each Region, so a message names that of its sender.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from stator_core.errors import DynamoDBError, ServiceUnavailable
from stator_core.features.checks.entries import Observation, from_rows, to_rows
from stator_core.features.checks.records import compared_regions, is_joining
from stator_core.features.checks.spans import Reached, Span
from stator_core.json_types import Members
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, identifier_of
from stator_core.model.tables.table import Table
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.checks.calls import Calls, Marks, Scanned
from stator_node.interfaces import AskRegion

MESSAGE: Final = "check"
OWN: Final = ""  # stands for this Region


class Regions:
    """The Regions of a check.

    All methods raise DynamoDBError. `ask` is None if the server knows of no Regions.
    """

    def __init__(self, catalog: Catalog, calls: Calls, ask: AskRegion | None) -> None:
        self._catalog = catalog
        self._calls = calls
        self._ask_region = ask

    async def scan(self, table: Table, region: str, span: Span, limit: int) -> Scanned:
        asked = {"span": span.to_row(), "limit": limit}
        return Scanned.from_json(await self._ask(table, region, asked))

    async def read(self, table: Table, region: str, keys: Sequence[bytes]) -> list[Observation]:
        asked = {"rows": to_rows(map(Observation, keys))}
        return from_rows((await self._ask(table, region, asked))["rows"])

    async def is_delivered(self, table: Table, region: str, marks: Marks) -> bool:
        """Return whether the Region's writes from before the first call have reached all others."""
        answer = await self._ask(table, region, {"marks": marks})
        marks.update(answer["marks"])
        return bool(answer["is_delivered"])

    async def _ask(self, table: Table, region: str, asked: Members) -> Members:
        asked |= {"table": table.name, "table_id": table.table_id, "identifier": table.identifier}
        if region == OWN:
            return await self._answer(table, asked)
        if is_joining(table, region):
            raise ServiceUnavailable(f"Region {region} is compared once its replica is ACTIVE")
        try:
            answer = await self._ask_region(region, {MESSAGE: asked}) if self._ask_region else None
        except DynamoDBError as error:
            raise ServiceUnavailable(f"In Region {region}: {error.message}") from None
        if answer is None:
            raise ServiceUnavailable(f"This server has no address of Region {region}")
        return dict(answer[MESSAGE])

    async def receive(self, sender: str, asked: Members) -> Members:
        """Answer a Region, but only about a table of which it holds a replica."""
        table = self._catalog.tables.get(asked["table"])
        peer = table.replication.peer(sender) if table and table.replication else None
        if not (table and table.is_served and peer and peer.table_id == asked["table_id"]):
            raise ServiceUnavailable(f"No active replica of this table is shared with {sender}")
        self._catalog.check_key(table)
        return {MESSAGE: await self._answer(table, asked)}

    async def _answer(self, table: Table, asked: Members) -> Members:
        offset = table.identifier - asked["identifier"]
        opening = table.identifier.to_bytes(IDENTIFIER_BYTES)

        def theirs(rows: list[Observation]) -> list[Observation]:
            return [each._replace(key=_moved(each.key, -offset)) for each in rows]

        if "span" in asked:
            _, start, end, _ = Span.from_row(asked["span"])
            span = Span("region", opening + start[IDENTIFIER_BYTES:], _moved(end, offset))
            found, count, reached = await self._calls.scan(table, span, (), asked["limit"])
            reached = Reached(*(each and _moved(each, -offset) for each in reached))
            return Scanned(theirs(found), count, reached).to_json()
        if "rows" in asked:
            keys = (opening + each.key[IDENTIFIER_BYTES:] for each in from_rows(asked["rows"]))
            found = await self._calls.at_keys(table, "read_items", [*map(Observation, keys)])
            return {"rows": to_rows(theirs(found))}
        peers = table.replication.peers if table.replication and not table.strong else ()
        consumers = [it.consumer_name for it in peers if it.region in compared_regions(table)]
        is_delivered = await self._calls.is_delivered(table, consumers, asked["marks"])
        return {"marks": asked["marks"], "is_delivered": is_delivered}


def _moved(key: bytes, offset: int) -> bytes:
    """Return the key with `offset` added to its identifier."""
    return (identifier_of(key) + offset).to_bytes(IDENTIFIER_BYTES) + key[IDENTIFIER_BYTES:]
