"""The permissions that a request requires on a global table's replicas in other Regions.

A Region that the request names must allow it. Any other that it changes must only not deny it.
AWS: Developer Guide, "Using IAM with global tables".

A Region without a replica asks the other which replicas there are, and knows no tags of those.
Pausing or giving up one of them then counts as a change of all.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from stator_core.features.access.authorization.kms_keys import on_key, on_specified_key
from stator_core.features.access.authorization.required import (
    ON_ITEMS,
    Keys,
    Permission,
    Reader,
    TableLookup,
    implied,
    on_all,
)
from stator_core.features.access.authorization.services import on_target
from stator_core.features.capacity.scaling import replica_requests
from stator_core.features.global_tables import legacy_requests as legacy
from stator_core.json_types import Body
from stator_core.model.policies.context import SCALABLE_DIMENSION, SERVICE_NAMESPACE
from stator_core.requests.tables import time_to_live, update_table
from stator_core.requests.tables.replica_updates import ReplicaUpdate
from stator_core.services import SCALING

# The members of UpdateTable whose changes hold in every Region.
_SHARED: Final = frozenset(
    (
        *("BillingMode", "ProvisionedThroughput", "OnDemandThroughput"),
        *("GlobalSecondaryIndexUpdates", "VectorIndexUpdates", "SSESpecification", "TableClass"),
    )
)


def _adding(
    name: str, regions: list[str], table_lookup: TableLookup, of_sources: tuple[str, ...] = ()
) -> list[Permission]:
    """Return the permissions to add replicas.

    They include reading and writing the new replicas, because whoever may read and write one
    replica reaches the items of all.
    """
    actions = ("CreateTable", "CreateTableReplica", *ON_ITEMS)
    needs = [table_lookup.on_replica(action, name, each) for each in regions for action in actions]
    for action in ("CreateTableReplica", *of_sources) if regions else ():
        needs += [table_lookup.on_table(action, name), *table_lookup.on_peers(action, name)]
    return implied(*needs)


def _joining(name: str, regions: list[str], table_lookup: TableLookup) -> list[Permission]:
    """Return the permissions to merge existing tables. They are the same whichever is asked."""
    return _adding(name, regions, table_lookup, ON_ITEMS)


def _of_replica_update(
    name: str, asked: ReplicaUpdate, table_lookup: TableLookup
) -> list[Permission]:
    if asked.kind not in ("Create", "Delete"):
        return [table_lookup.on_replica("UpdateTable", name, each) for each in asked.regions]
    needs = [
        table_lookup.on_replica(f"{asked.kind}TableReplica", name, each) for each in asked.regions
    ]
    if asked.witness is not None:
        needs.append(
            table_lookup.on_replica(f"{asked.kind}GlobalTableWitness", name, asked.witness)
        )
    if asked.kind == "Create":
        return needs + _adding(name, [*asked.regions], table_lookup)
    return needs + implied(
        *(table_lookup.on_replica("DeleteTable", name, it) for it in asked.regions)
    )


def _update_table(body: Body, table_lookup: TableLookup) -> list[Permission]:
    request = update_table.parse(body)
    name = request.table_name
    needs = [table_lookup.on_table("UpdateTable", name)]
    needs += on_specified_key(request.sse, table_lookup)
    if request.replicas is not None:
        for region, overrides in request.replicas.regions.items():
            needs += on_key(overrides.get("key:"), region, table_lookup.account)
        return needs + _of_replica_update(name, request.replicas, table_lookup)
    return needs + table_lookup.on_peers("UpdateTable", name) if _SHARED & body.keys() else needs


def _update_time_to_live(body: Body, table_lookup: TableLookup) -> list[Permission]:
    action, name = "UpdateTimeToLive", time_to_live.parse_update_time_to_live(body).table_name
    return [table_lookup.on_table(action, name), *table_lookup.on_peers(action, name)]


def _update_scaling(body: Body, table_lookup: TableLookup) -> list[Permission]:
    action = "UpdateTableReplicaAutoScaling"
    name = replica_requests.table_name(body, replica_requests.UPDATE)
    named = [each["RegionName"] for each in body.get("ReplicaUpdates", ())]
    needs = [
        table_lookup.on_table(action, name),
        *(table_lookup.on_replica(action, name, it) for it in named),
        *_on_scalable_targets(name, body, table_lookup),
    ]
    is_shared = body.keys() & {replica_requests.WRITES, replica_requests.INDEXES}
    return needs + table_lookup.on_peers(action, name) if is_shared else needs


def _on_scalable_targets(name: str, body: Body, table_lookup: TableLookup) -> list[Permission]:
    """Return the permissions on the scalable targets that a request changes.

    DynamoDB calls Application Auto Scaling in the name of its own caller.
    """
    needs: list[Permission] = []
    for key, region, update in replica_requests.asked_updates(body, name):
        if update.get("AutoScalingDisabled"):
            actions = ["DeregisterScalableTarget"]
        elif "ScalingPolicyUpdate" in update:
            actions = ["RegisterScalableTarget", "PutScalingPolicy"]
        else:
            actions = ["RegisterScalableTarget"]
        keys: Keys = {SERVICE_NAMESPACE: "dynamodb", SCALABLE_DIMENSION: key.dimension}
        there = region if table_lookup.has_regions else None
        needs += (
            on_target(f"{SCALING}:{it}", key.text, keys, table_lookup, there) for it in actions
        )
    return implied(*needs)


def _global_table(operation: str, body: Body, table_lookup: TableLookup) -> list[Permission]:
    legacy.check_members(operation, body)
    name = body[legacy.NAME]
    partition = table_lookup.arn(name).split(":")[1]
    arn = f"arn:{partition}:dynamodb::{table_lookup.account}:global-table/{name}"
    needs = [Permission(f"dynamodb:{operation}", arn)]
    if operation.startswith("Describe"):
        return needs
    needs.append(table_lookup.on_table(operation, name))
    if operation == "CreateGlobalTable":
        named = [it["RegionName"] for it in body["ReplicationGroup"] if "RegionName" in it]
        more = _joining(name, [each for each in named if each != table_lookup.region], table_lookup)
    elif operation == "UpdateGlobalTable":
        added, removed = legacy.regions_of(body, "Create"), legacy.regions_of(body, "Delete")
        leaving = implied(
            *(table_lookup.on_replica("DeleteTableReplica", name, it) for it in removed)
        )
        named, more = added + removed, _joining(name, added, table_lookup) + leaving
    else:
        named = [each["RegionName"] for each in body.get("ReplicaSettingsUpdate", ())]
        is_shared = body.keys() - {legacy.NAME, "ReplicaSettingsUpdate"}
        more = table_lookup.on_peers(operation, name) if is_shared else []
    return needs + [table_lookup.on_replica(operation, name, each) for each in named] + more


def of_steering(name: str, body: Body, table_lookup: TableLookup) -> list[Permission]:
    """Return the permissions of StatorUpdateReplication in other Regions.

    Giving up one Region of a strong table deletes both other replicas. If the table is not known
    here, a change of one replica counts as a change of all.
    """
    if body.get("Action") == "MERGE" and isinstance(region := body.get("RegionName"), str):
        there = table_lookup.on_replica("StatorUpdateReplication", name, region)
        peers = table_lookup.on_peers("StatorUpdateReplication", name)
        return [there, *peers, *_joining(name, [region], table_lookup)]
    table, is_given_up = table_lookup.find(name), body.get("Action") == "GIVE_UP"
    actions = ("StatorUpdateReplication", "DeleteTableReplica")[: 1 + is_given_up]
    needs = [need for action in actions for need in table_lookup.on_peers(action, name)]
    changes_all = body.get("Action") in ("COMPARE", "DISMISS_LOSS")
    if changes_all or table is None or (is_given_up and table.strong):
        return needs
    return [need for need in needs if need.region == body.get("RegionName")]


READERS: Final[dict[str, Reader]] = {
    **{name: partial(_global_table, name) for name in legacy.MEMBERS},
    "ListGlobalTables": on_all("ListGlobalTables"),
    "UpdateTable": _update_table,
    "UpdateTimeToLive": _update_time_to_live,
    "UpdateTableReplicaAutoScaling": _update_scaling,
}
