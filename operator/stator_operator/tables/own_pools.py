"""Finds the pool of a Table with `storage`, when owners were lost or the Table was renamed. Pure.

The pool and its claims are annotated with the table's name. The claims need it because they are all
that is left of a pool whose Table was deleted with the policy Retain.
"""

from __future__ import annotations

from typing import Final

from stator_operator import naming
from stator_operator.kubernetes.kinds import Object, controller, is_ending, new_object
from stator_operator.pools.left_pools import left_by
from stator_operator.resources.custom_resource import GROUP, controller_reference
from stator_operator.tables.object import TableObject

TABLE_NAME_ANNOTATION: Final = f"{GROUP}/table-name"
# On its claims. Unless it is Delete, the chart refuses to delete their namespace.
POLICY_ANNOTATION: Final = f"{GROUP}/deletion-policy"
CLAIM: Final = "PersistentVolumeClaim"


def own_pool(table: TableObject) -> Object:
    """Return the StoragePool object for a table with storage of its own."""
    metadata = {
        "name": table.pool,
        "namespace": table.namespace,
        "labels": _labels(table),
        "annotations": {TABLE_NAME_ANNOTATION: table.table_name},
        "ownerReferences": [controller_reference("Table", table.name, table.uid)],
    }
    return new_object("StoragePool", metadata, spec=table.storage)


def created_for(body: Object) -> str | None:
    """Return the name of the table for which this pool or claim was created."""
    name: str | None = body["metadata"].get("annotations", {}).get(TABLE_NAME_ANNOTATION)
    return name


def may_take(table: TableObject, pool: Object) -> bool:
    """Return whether the pool was an earlier Table's own."""
    if left_by(pool) is not None:
        return True
    if (owner := controller(pool)) is not None:
        is_of_another = owner["kind"] == "Table" and owner["uid"] != table.uid
        return is_of_another and created_for(pool) == table.table_name
    is_ours = _labels(table).items() <= pool["metadata"].get("labels", {}).items()
    return is_ours and created_for(pool) in (None, table.table_name)


def earlier_pool(table: TableObject, pools_and_claims: list[Object]) -> str:
    """Return the pool of this table that exists or has left claims, if any."""
    found = []
    for body in pools_and_claims:
        pool = body["metadata"]["labels"].get(naming.POOL_LABEL, "")
        if pool == table.pool and created_for(body) in (None, table.table_name):
            return table.pool
        if created_for(body) == table.table_name and not is_ending(body):
            found.append(str(pool))
    return next(iter(found), "")


def _labels(table: TableObject) -> dict[str, str]:
    return naming.selector(table.pool, "pool") | naming.MANAGED_BY_US
