"""Brings a gateway the policies, tags and deletions of tables that have no leader.

A gateway normally learns them from the table's partitions, which need a leader to store a new
description. Without one, the table's replicas still serve eventual reads, and its global indexes
serve queries. So the gateway asks the supervisor about such tables, once a second.

A new gateway cannot tell that a table had no leader a moment ago, and still lacks a policy which
its predecessor enforced. So it reads the control store's descriptions once.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable
from contextlib import suppress
from typing import Any, Final

import orjson

from stator_core.engine.system_partition.records import Section
from stator_core.errors import DynamoDBError
from stator_core.model.formats.item_format import Damaged
from stator_core.model.tables.table import Table, from_json, to_json
from stator_node.engine.cluster_client.view import ClusterView
from stator_node.engine.system_partition.client import StoreAway, SystemClient
from stator_node.engine.tables.catalog import TABLE_PREFIX, Catalog, descriptor_in
from stator_node.interfaces import ApiOperation, Caller
from stator_node.pending import answer_to

logger = logging.getLogger(__name__)

NEWER_ACCESS: Final = "StatorGetNewerAccess"
ASK_SECONDS: Final = 1.0
TABLES_MAX: Final = 100  # in one answer; the next request gets the rest
_GATEWAY: Final = Caller("", "", "")


def newer_access(catalog: Catalog, body: dict[str, Any], _caller: Caller) -> bytes:
    """Answer `NEWER_ACCESS` with the tables that have a later revision."""
    tables = catalog.deleted | {each.identifier: each for each in catalog.tables.values()}
    newer = [
        table
        for _name, identifier, revision in body["Tables"]
        if (table := tables.get(identifier)) is not None
        if table.revision > revision
    ]
    return orjson.dumps([to_json(each) for each in newer[:TABLES_MAX]])


async def refresh_access(
    view: ClusterView, ask: ApiOperation, may_ask: Callable[[], bool], tables: Iterable[Table]
) -> None:
    """Give the view the supervisor's policies and tags of these tables. Raises DynamoDBError."""
    known = [(it.name, it.identifier, it.revision) for it in tables]
    if known and may_ask():
        answer = await answer_to(ask({"Tables": known}, _GATEWAY))
        view.learn_access(map(from_json, orjson.loads(answer)))


async def follow_access(view: ClusterView, ask: ApiOperation, may_ask: Callable[[], bool]) -> None:
    """Keep the view's policies and tags of leaderless tables current, until cancelled."""
    while True:
        await asyncio.sleep(ASK_SECONDS)
        with suppress(DynamoDBError):  # An unavailable supervisor accepts no new policy either.
            await refresh_access(view, ask, may_ask, view.leaderless_tables())


async def learn_stored_access(client: SystemClient) -> None:
    """Give a new view the control store's policies and tags, if the store answers.

    Raises ServiceUnavailable while the view may lack tables.
    """
    view = client.view
    view.check_informed()
    start = "" if view.epoch else None  # No supervisor has led yet.
    try:
        while start is not None:
            page = await client.page(Section.RECORDS, start, by="new gateway")
            stored = (
                descriptor_in(name, record)
                for name, record in page.records.items()
                if name.startswith(TABLE_PREFIX)
            )
            view.learn_access(stored)
            start = page.next
    except (StoreAway, Damaged, ValueError) as error:
        logger.warning("this gateway knows tables' policies only from their partitions: %s", error)
