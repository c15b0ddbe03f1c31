"""The permissions of the operations of `aws dax`.

A cluster that exists is judged by its own ARN and tags, which are looked up. Groups and events have
no ARN. AWS: Service Authorization Reference, "Amazon DynamoDB Accelerator (DAX)".
"""

from __future__ import annotations

from functools import partial
from typing import Final

from stator_core.features.access.authorization.required import (
    EVERY,
    Permission,
    Reader,
    TableLookup,
    implied,
    on_all,
    tagging_keys,
)
from stator_core.features.cache.clusters import cluster_operations, group_operations, members
from stator_core.features.cache.rules import cache_arn
from stator_core.json_types import Body
from stator_core.model.tables.arn import region_in_arns
from stator_core.services import DAX

CACHE: Final = "cache"  # the kind of resource that is looked up


def _on_clusters(operation: str, body: Body, table_lookup: TableLookup) -> list[Permission]:
    asked = members.checked(operation, body)
    action, keys = f"{DAX}:{operation}", tagging_keys(asked)
    arn = partial(cache_arn, region_in_arns(table_lookup.region), table_lookup.account)
    needs = [
        table_lookup.looked_up(Permission(action, arn(name), keys), CACHE, name)
        for name in members.cluster_names(asked)
    ]
    if operation == "CreateCluster" and asked.get("Tags"):
        needs += implied(needs[0].of_action(f"{DAX}:TagResource"))
    return needs or [Permission(action, arn(EVERY))]


READERS: Final[dict[str, Reader]] = {
    **{f"{DAX}:{name}": partial(_on_clusters, name) for name in cluster_operations.OPERATIONS},
    **{f"{DAX}:{name}": on_all(name, DAX) for name in group_operations.OPERATIONS},
}
