"""Gives a table's name to an empty one that replaces it, as a recovery does with its copy."""

import asyncio

from stator_core.features.operator_api.specs.desired_table import body_of, parse
from stator_core.features.quorum_recovery import copies
from stator_node import machine
from support.one_node import CALLER

UNNAMED = "replacement"


async def replace_table(process, name="Music"):
    """The process is a `Node` or a `SmallCluster`. Returns the new table, once it is ACTIVE."""
    catalog, life = process.catalog, getattr(process, "life", None) or process.tables
    body = parse(body_of(catalog.tables[name])).body | {"TableName": UNNAMED}
    body.pop("StreamSpecification", None)
    life.operations()["CreateTable"](body, CALLER)
    await _until_active(catalog, UNNAMED)
    old, now, table_id = catalog.tables[name], process.clock.now(), str(machine.new_uuid())
    new = copies.serving_copy(catalog.tables[UNNAMED], old, name, table_id, now)
    life.hand_over(new, copies.replaced(old, now))
    return await _until_active(catalog, name)


async def _until_active(catalog, name):
    async with asyncio.timeout(30):
        while True:
            await asyncio.sleep(0.5)
            if catalog.tables[name].shown_status == "ACTIVE":
                return catalog.tables[name]
