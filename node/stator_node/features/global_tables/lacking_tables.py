"""Reports the tables that lack items. A restore can make one also on a server without Regions."""

from __future__ import annotations

from collections.abc import Iterator

import orjson

from stator_core.exposition import Family
from stator_core.json_types import Members
from stator_core.model.replicas import lacking
from stator_core.model.replicas.marks import INCOMPLETE, marked
from stator_core.requests.members.shapes import STRING, Structure, check
from stator_core.requests.tables.members import read_table_name
from stator_node.engine.tables import no_regions
from stator_node.engine.tables.catalog import Catalog
from stator_node.engine.tables.lifecycle import TableLifecycle
from stator_node.interfaces import Caller, Clock

UPDATE = "StatorUpdateReplication"
SHAPE = Structure("Replication", {"TableName": STRING, "Action": STRING})


def families(catalog: Catalog) -> Iterator[Family]:
    samples = [
        ({"table": name, "reason": lack.kind}, 1.0)
        for name, table in catalog.tables.items()
        if (lack := lacking.lack_of(table))
    ]
    said = "1 while a table lacks items of other Regions"
    yield Family("stator_replication_lacks_items", "gauge", said, samples)


def update_without_regions(
    catalog: Catalog, life: TableLifecycle, clock: Clock, body: Members, caller: Caller
) -> bytes:
    """Answer `UPDATE`, of which only the dismissal of a plain table's loss needs no Regions."""
    check(body, SHAPE)
    is_dismissal = body.get("Action") == "DISMISS_LOSS"
    table = catalog.tables.get(read_table_name(body)) if is_dismissal else None
    if table is None or table.replication or INCOMPLETE not in table.marks:
        raise no_regions.refusal(UPDATE)
    life.save(lacking.noted(table, marked(table, INCOMPLETE, None), clock.now()))
    shown = {"TableName": table.name, "State": "PLAIN", "Regions": []}
    return orjson.dumps({"Region": caller.region, "Tables": [shown]})
