"""The permissions of operations on tables, their streams, tags, policies and insights."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Final

from stator_core.features.access.authorization.kms_keys import on_specified_key
from stator_core.features.access.authorization.replicas import of_steering
from stator_core.features.access.authorization.required import (
    EVERY,
    Keys,
    Permission,
    Reader,
    TableLookup,
    implied,
    on_all,
    request_tags,
)
from stator_core.features.capacity.cost import request as cost
from stator_core.features.monitoring.callers import list_callers
from stator_core.features.monitoring.insights import hot_keys
from stator_core.json_types import Body
from stator_core.model.policies.context import TAG_KEYS
from stator_core.model.tables.arn import ResourceArn, stream_arn
from stator_core.requests.members.shapes import STRING, Structure, check
from stator_core.requests.streams import (
    describe_stream,
    get_records,
    get_shard_iterator,
    list_streams,
)
from stator_core.requests.tables import (
    contributor_insights,
    create_table,
    delete_table,
    describe_table,
    kinesis_destinations,
    resource_policies,
    tags,
    time_to_live,
)
from stator_core.requests.tables.members import read_table_name

_NAMED: Final = Structure("Input", {"TableName": STRING})


def table_name(body: Body) -> str:
    """Return the checked TableName, for operations whose own parser needs more than the body."""
    check(body, _NAMED)
    return read_table_name(body)


def on_named(action: str, name_in: Callable[[Body], str] = table_name) -> Reader:
    return lambda body, table_lookup: [table_lookup.on_table(action, name_in(body))]


def _name_if_any(body: Body) -> str | None:
    return None if body.get("TableName") is None else table_name(body)


def on_named_or_each(action: str, name_in: Callable[[Body], str | None] = _name_if_any) -> Reader:
    """Return the reader for an operation of Stator's that covers one named table, or else all.

    If it covers all, a Deny on any of them stops it.
    """

    def read(body: Body, table_lookup: TableLookup) -> list[Permission]:
        if (name := name_in(body)) is not None:
            return [table_lookup.on_table(action, name)]
        return [Permission(f"dynamodb:{action}", "*"), *table_lookup.on_each_table(action)]

    return read


def _showing_keys(read: Reader) -> Reader:
    """Wrap the reader of an operation that shows any item's key. A Deny of GetItem stops it too."""

    def needs_of(body: Body, table_lookup: TableLookup) -> list[Permission]:
        needs = [replace(each, is_of_any_item=True) for each in read(body, table_lookup)]
        return needs + implied(*(each.of_action("dynamodb:GetItem") for each in needs))

    return needs_of


def on_resource(
    action: str, arn: ResourceArn, table_lookup: TableLookup, keys: Keys | None = None
) -> Permission:
    if arn.stream_label is None:
        return table_lookup.on_table(action, arn.table_name, keys)
    need = table_lookup.on_stream(
        action, stream_arn(table_lookup.arn(arn.table_name), arn.stream_label), keys
    )
    need.missing_table = "" if need.table else arn.table_name
    return need


def _create(body: Body, table_lookup: TableLookup) -> list[Permission]:
    request = create_table.parse(body)
    needs = table_lookup.on_new_table("CreateTable", request.table_name, request_tags(request.tags))
    if request.tags:
        needs += table_lookup.for_tags(*(it.of_action("dynamodb:TagResource") for it in needs))
    needs += on_specified_key(request.sse, table_lookup)
    if request.resource_policy is not None:
        needs += table_lookup.on_new_table("PutResourcePolicy", request.table_name)
    return needs


def _steer(body: Body, table_lookup: TableLookup) -> list[Permission]:
    needs = on_named_or_each("StatorUpdateReplication")(body, table_lookup)
    if (named := _name_if_any(body)) is not None:
        names = [named]
    else:
        names = [EVERY] if table_lookup.is_remote else [*table_lookup.names()]
    return needs + [need for name in names for need in of_steering(name, body, table_lookup)]


def _tag(body: Body, table_lookup: TableLookup) -> list[Permission]:
    request = tags.parse_tag_resource(body)
    return [on_resource("TagResource", request.resource, table_lookup, request_tags(request.tags))]


def _untag(body: Body, table_lookup: TableLookup) -> list[Permission]:
    request = tags.parse_untag_resource(body)
    return [
        on_resource("UntagResource", request.resource, table_lookup, {TAG_KEYS: request.tag_keys})
    ]


def _on_arn(action: str, arn_in: Callable[[Body], ResourceArn]) -> Reader:
    return lambda body, table_lookup: [on_resource(action, arn_in(body), table_lookup)]


def _on_stream(action: str, arn_in: Callable[[Body], str]) -> Reader:
    """Return the reader for an operation on a stream.

    A stream is found only by its exact ARN, and a shard only within its stream.
    """
    return lambda body, table_lookup: [table_lookup.on_stream(action, arn_in(body))]


def _list_streams(body: Body, table_lookup: TableLookup) -> list[Permission]:
    name = list_streams.parse(body).table_name
    arn = stream_arn(table_lookup.arn(name or EVERY), "*")
    owner = table_lookup.on_table("ListStreams", name).owner if name else None
    return [Permission("dynamodb:ListStreams", arn, found_owner=owner)]


def _insights(action: str, target_in: Callable[[Body], contributor_insights.Target]) -> Reader:
    def read(body: Body, table_lookup: TableLookup) -> list[Permission]:
        target = target_in(body)
        return [table_lookup.on_table(action, target.table_name, index=target.index_name)]

    return read


def _enable_kinesis(body: Body, table_lookup: TableLookup) -> list[Permission]:
    """Return the permissions to enable a Kinesis destination.

    The server's own credentials write to the stream, so PutRecords needs no Allow, but a Deny stops
    it.
    """
    request = kinesis_destinations.parse_change(kinesis_destinations.ENABLE, body)
    writing = Permission("kinesis:PutRecords", request.stream_arn, is_implied=True)
    return [table_lookup.on_table(request.operation, request.table_name), writing]


_NAMES: Final[dict[str, Callable[[Body], str]]] = {
    "DescribeTable": lambda body: describe_table.parse(body).table_name,
    "DeleteTable": lambda body: delete_table.parse(body).table_name,
    "DescribeTimeToLive": lambda body: time_to_live.parse_describe_time_to_live(body).table_name,
    "DescribeTableReplicaAutoScaling": table_name,
    kinesis_destinations.DESCRIBE: table_name,
    kinesis_destinations.DISABLE: table_name,
    kinesis_destinations.UPDATE: table_name,
}
_ARNS: Final[dict[str, Callable[[Body], ResourceArn]]] = {
    "ListTagsOfResource": lambda body: tags.parse_list_tags_of_resource(body).resource,
    "PutResourcePolicy": lambda body: resource_policies.parse_put(body).resource,
    "GetResourcePolicy": lambda body: resource_policies.parse_get(body).resource,
    "DeleteResourcePolicy": lambda body: resource_policies.parse_delete(body).resource,
}
_STREAMS: Final[dict[str, Callable[[Body], str]]] = {
    "DescribeStream": lambda body: describe_stream.parse(body).stream_arn,
    "GetShardIterator": lambda body: get_shard_iterator.parse(body).stream_arn,
    "GetRecords": lambda body: get_records.parse(body).iterator.stream_arn,
}
READERS: Final[dict[str, Reader]] = {
    **{name: on_named(name, name_in) for name, name_in in _NAMES.items()},
    **{name: _on_arn(name, arn_in) for name, arn_in in _ARNS.items()},
    **{name: _on_stream(name, arn_in) for name, arn_in in _STREAMS.items()},
    "CreateTable": _create,
    kinesis_destinations.ENABLE: _enable_kinesis,
    "TagResource": _tag,
    "UntagResource": _untag,
    "ListTables": lambda _, table_lookup: [
        Permission("dynamodb:ListTables", table_lookup.arn("*"))
    ],
    "ListStreams": _list_streams,
    "DescribeLimits": on_all("DescribeLimits"),
    "DescribeEndpoints": lambda _body, _table_lookup: [],
    "DescribeContributorInsights": _insights(
        "DescribeContributorInsights", contributor_insights.parse_describe
    ),
    "UpdateContributorInsights": _insights(
        "UpdateContributorInsights", lambda body: contributor_insights.parse_update(body).target
    ),
    "ListContributorInsights": on_all("ListContributorInsights"),
    "StatorListHotKeys": _showing_keys(
        on_named_or_each("StatorListHotKeys", lambda body: hot_keys.parse(body).table_name)
    ),
    "StatorListCallers": on_named_or_each(
        "StatorListCallers", lambda body: list_callers.parse(body).table_name
    ),
    "StatorEstimateCost": on_named_or_each(
        "StatorEstimateCost", lambda body: cost.parse(body).table_name
    ),
    "StatorCheckTable": on_named_or_each("StatorCheckTable"),
    "StatorDescribeChecks": on_named_or_each("StatorDescribeChecks"),
    "StatorDescribePool": on_all("StatorDescribePool"),
    "StatorDescribeQuorumLoss": on_all("StatorDescribeQuorumLoss"),
    "StatorRecoverQuorum": on_all("StatorRecoverQuorum"),
    "StatorDescribeLogLevel": on_all("StatorDescribeLogLevel"),
    "StatorUpdateLogLevel": on_all("StatorUpdateLogLevel"),
    "StatorDescribeUpgrade": on_all("StatorDescribeUpgrade"),
    "StatorFinalizeUpgrade": on_all("StatorFinalizeUpgrade"),
    "StatorDescribeReplication": on_named_or_each("StatorDescribeReplication"),
    "StatorListConflicts": _showing_keys(on_named_or_each("StatorListConflicts")),
    "StatorUpdateReplication": _steer,
    "StatorDescribeOwners": on_named_or_each("StatorDescribeOwners"),
}
