"""The operations of Application Auto Scaling, and DynamoDB's two for the scaling of replicas."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import orjson

from stator_core.scaling import (
    changes,
    descriptions,
    members,
    replica_requests,
    replicas,
    wishes,
)
from stator_core.scaling.targets import Members, Target
from stator_core.services import SCALING, ServiceError, named
from stator_core.tables.status import check_changeable
from stator_node.commit.storage_errors import for_client
from stator_node.doors import Caller, StorageFailed
from stator_node.operations.streams import StreamOperation
from stator_node.scaling.book import Book


def operations(book: Book) -> dict[str, StreamOperation]:
    """By the names that an executor knows."""
    found: dict[str, Callable[[Members, Caller], Members]] = {
        "DescribeTableReplicaAutoScaling": partial(_describe_replicas, book),
        "UpdateTableReplicaAutoScaling": partial(_update_replicas, book),
    }
    for name, own in zip(named(SCALING, *members.MEMBERS), members.MEMBERS, strict=True):
        found[name] = partial(_answer, book, own)
    return {name: partial(_answered, each) for name, each in found.items()}


def _answered(operation: Callable[[Members, Caller], Members], body: Members, by: Caller) -> bytes:
    try:
        return orjson.dumps(operation(body, by))
    except StorageFailed as error:
        raise for_client(error, ()) from None


def _answer(book: Book, operation: str, body: Members, _: Caller) -> Members:
    members.check_members(operation, body)
    match operation:
        case "DescribeScalableTargets":
            return descriptions.targets(body, book.targets())
        case "DescribeScalingPolicies":
            return descriptions.policies(body, book.targets())
        case "DescribeScheduledActions":
            return descriptions.actions(body, book.targets())
        case "DescribeScalingActivities":
            return descriptions.activities(body, book.activities())
        case "ListTagsForResource":
            return {"Tags": dict(_tagged(book, body).tags)}
        case "TagResource":
            target = changes.tagged(_tagged(book, body), body["Tags"])
        case "UntagResource":
            target = changes.untagged(_tagged(book, body), body["TagKeys"])
        case _:
            return _change(book, operation, body)
    book.keep(target.key, target)
    return {}


def _change(book: Book, operation: str, body: Members) -> Members:
    key = members.key_of(body)
    book.follow(key.table)
    before = book.target(key)
    asked = changes.Asked(body, key, before, book.catalog.visible(key.table), book.given())
    after, answer = changes.CHANGES[operation](asked)
    wishes.check_leaves_alone(before, after)
    book.keep(key, after)
    return answer


def _tagged(book: Book, body: Members) -> Target:
    arn = body["ResourceARN"]
    for target in book.targets():
        if target.arn == arn:
            return target
    raise ServiceError("ResourceNotFoundException", f"No scalable target found for {arn}")


def _describe_replicas(book: Book, body: Members, _: Caller) -> Members:
    return _described(book, replica_requests.table_name(body, replica_requests.DESCRIBE))


def _update_replicas(book: Book, body: Members, caller: Caller) -> Members:
    name, given = replica_requests.table_name(body, replica_requests.UPDATE), book.given()
    book.follow(name)
    table, agreement = replica_requests.global_table(name, book.catalog.visible(name))
    check_changeable(table)
    asked = replica_requests.updates(body, table, agreement, caller.access_key)
    for (key, member), setting in asked.items():
        if member == agreement.own:
            wishes.check_leaves_alone(book.target(key), book.as_set(key, table, setting))
        replicas.say(agreement, key, member, setting, given.now)
    book.agree(name, agreement)
    return _described(book, name)


def _described(book: Book, name: str) -> Members:
    book.follow(name)
    found = replica_requests.global_table(name, book.catalog.visible(name))
    return replica_requests.described(*found)
