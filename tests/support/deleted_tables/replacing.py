"""Gives a table's name to an empty one that replaces it, with nothing running in between."""

import asyncio
from dataclasses import replace

from stator_core.features.operator_api.specs.desired_table import body_of, parse
from stator_core.model.tables.deleted import deletion_record, table_deleted
from stator_core.model.tables.deletion import NO_END
from support.one_node import CALLER


def keep_endlessly(catalog, life, name, now):
    old = catalog.tables[name]
    life.before_deletion(old)
    deletion = deletion_record(old, now, "REQUESTED", "it was replaced", NO_END)
    deleting = old.changed(status="DELETING", deletion=replace(deletion, is_partly_lost=True))
    catalog.save_deleted(table_deleted(deleting).unarchived())
    return old


async def replace_table(process, name="Music"):
    """The process is a `Node` or a `SmallCluster`. Returns the new table, once it is ACTIVE."""
    catalog, life = process.catalog, getattr(process, "life", None) or process.tables
    old = keep_endlessly(catalog, life, name, process.clock.now())
    life.operations()["CreateTable"](parse(body_of(old)).body, CALLER)
    life.save(catalog.tables[name].changed(replaces=old.table_id, owner=old.owner))
    async with asyncio.timeout(30):
        while catalog.tables[name].shown_status != "ACTIVE":  # noqa: ASYNC110
            await asyncio.sleep(0.05)
    return catalog.tables[name]
