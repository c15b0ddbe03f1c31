"""The operations of Application Auto Scaling, and DynamoDB's two for the scaling of replicas."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import orjson

from stator_core.features.capacity.scaling import (
    changes,
    descriptions,
    members,
    replica_requests,
    replicas,
    specs,
)
from stator_core.features.capacity.scaling.targets import Target
from stator_core.json_types import Members
from stator_core.model.tables.status import check_changeable
from stator_core.services import SCALING, ServiceError, named
from stator_node.engine.commit.storage_errors import for_client
from stator_node.features.capacity.scaling.target_store import TargetStore
from stator_node.interfaces import ApiOperation, Caller, StorageFailed


def operations(target_store: TargetStore) -> dict[str, ApiOperation]:
    """Return the operations, by the names under which an executor knows them."""
    found: dict[str, Callable[[Members, Caller], Members]] = {
        "DescribeTableReplicaAutoScaling": partial(_describe_replicas, target_store),
        "UpdateTableReplicaAutoScaling": partial(_update_replicas, target_store),
    }
    for name, own in zip(named(SCALING, *members.MEMBERS), members.MEMBERS, strict=True):
        found[name] = partial(_answer, target_store, own)
    return {name: partial(_answered, each) for name, each in found.items()}


def _answered(operation: Callable[[Members, Caller], Members], body: Members, by: Caller) -> bytes:
    try:
        return orjson.dumps(operation(body, by))
    except StorageFailed as error:
        raise for_client(error, ()) from None


def _answer(target_store: TargetStore, operation: str, body: Members, _: Caller) -> Members:
    members.check_members(operation, body)
    match operation:
        case "DescribeScalableTargets":
            return descriptions.targets(body, target_store.targets())
        case "DescribeScalingPolicies":
            return descriptions.policies(body, target_store.targets())
        case "DescribeScheduledActions":
            return descriptions.actions(body, target_store.targets())
        case "DescribeScalingActivities":
            return descriptions.activities(body, target_store.activities())
        case "ListTagsForResource":
            return {"Tags": dict(_tagged(target_store, body).tags)}
        case "TagResource":
            target = changes.tagged(_tagged(target_store, body), body["Tags"])
        case "UntagResource":
            target = changes.untagged(_tagged(target_store, body), body["TagKeys"])
        case _:
            return _change(target_store, operation, body)
    target_store.keep(target.key, target)
    return {}


def _change(target_store: TargetStore, operation: str, body: Members) -> Members:
    key = members.key_of(body)
    target_store.follow(key.table)
    before = target_store.target(key)
    asked = changes.Asked(
        body, key, before, target_store.catalog.visible(key.table), target_store.given()
    )
    after, answer = changes.CHANGES[operation](asked)
    specs.check_leaves_alone(before, after)
    target_store.keep(key, after)
    return answer


def _tagged(target_store: TargetStore, body: Members) -> Target:
    arn = body["ResourceARN"]
    for target in target_store.targets():
        if target.arn == arn:
            return target
    raise ServiceError("ResourceNotFoundException", f"No scalable target found for {arn}")


def _describe_replicas(target_store: TargetStore, body: Members, _: Caller) -> Members:
    return _described(target_store, replica_requests.table_name(body, replica_requests.DESCRIBE))


def _update_replicas(target_store: TargetStore, body: Members, caller: Caller) -> Members:
    name, given = replica_requests.table_name(body, replica_requests.UPDATE), target_store.given()
    target_store.follow(name)
    table, agreement = replica_requests.global_table(name, target_store.catalog.visible(name))
    check_changeable(table)
    asked = replica_requests.updates(body, table, agreement, caller.access_key)
    for (key, member), setting in asked.items():
        if member == agreement.own:
            specs.check_leaves_alone(
                target_store.target(key), target_store.as_set(key, table, setting)
            )
        replicas.say(agreement, key, member, setting, given.now)
    target_store.agree(name, agreement)
    return _described(target_store, name)


def _described(target_store: TargetStore, name: str) -> Members:
    target_store.follow(name)
    found = replica_requests.global_table(name, target_store.catalog.visible(name))
    return replica_requests.described(*found)
