"""What the operations on tables, their streams, tags, policies, replicas and insights need."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import Final

from stator_core.cost import request as cost
from stator_core.insights import hot_keys
from stator_core.permissions.needs import Body, Ground, Keys, Need, Reader, request_tags
from stator_core.policies.context import TAG_KEYS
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
    legacy_global_tables,
    resource_policies,
    tags,
    time_to_live,
    update_table,
)
from stator_core.requests.tables.members import read_table_name
from stator_core.tables.arn import ResourceArn, stream_arn, table_arn

_NAMED: Final = Structure("Input", {"TableName": STRING})


def table_name(body: Body) -> str:
    """TableName, where the operation's own parser needs more than the body."""
    check(body, _NAMED)
    return read_table_name(body)


def on_named(action: str, name_in: Callable[[Body], str] = table_name) -> Reader:
    return lambda body, ground: [ground.on_table(action, name_in(body))]


def on_all(action: str) -> Reader:
    return lambda _body, _ground: [Need(f"dynamodb:{action}", "*")]


def on_named_or_each(action: str, name_in: Callable[[Body], str | None] | None = None) -> Reader:
    """Stator's own, which tell of every table where none is named: no Deny is passed by that."""

    def read(body: Body, ground: Ground) -> list[Need]:
        if name_in is not None:
            name = name_in(body)
        else:
            name = None if body.get("TableName") is None else table_name(body)
        if name is not None:
            return [ground.on_table(action, name)]
        each = (ground.on_table(action, name) for name in ground.names())
        return [Need(f"dynamodb:{action}", "*"), *each]

    return read


def on_resource(action: str, arn: ResourceArn, ground: Ground, keys: Keys | None = None) -> Need:
    if arn.stream_label is None:
        return ground.on_table(action, arn.table_name, keys)
    return ground.on_stream(action, stream_arn(ground.arn(arn.table_name), arn.stream_label), keys)


def _create(body: Body, ground: Ground) -> list[Need]:
    request = create_table.parse(body)
    arn = table_arn(ground.region, ground.account, request.table_name)
    needs = [Need("dynamodb:CreateTable", arn, request_tags(request.tags))]
    if request.resource_policy is not None:
        needs.append(Need("dynamodb:PutResourcePolicy", arn))
    return needs


def _update(body: Body, ground: Ground) -> list[Need]:
    """A new replica is a copy of all items, under the policies of another Region."""
    name = update_table.parse(body).table_name
    needs = [ground.on_table("UpdateTable", name)]
    for update in body.get("ReplicaUpdates") or ():
        for kind in ("Create", "Delete"):
            if region := ((update or {}).get(kind) or {}).get("RegionName"):
                arn = table_arn(region, ground.account, name)
                needs.append(Need(f"dynamodb:{kind}TableReplica", arn))
    return needs


def _tag(body: Body, ground: Ground) -> list[Need]:
    request = tags.parse_tag_resource(body)
    return [on_resource("TagResource", request.resource, ground, request_tags(request.tags))]


def _untag(body: Body, ground: Ground) -> list[Need]:
    request = tags.parse_untag_resource(body)
    return [on_resource("UntagResource", request.resource, ground, {TAG_KEYS: request.tag_keys})]


def _on_arn(action: str, arn_in: Callable[[Body], ResourceArn]) -> Reader:
    return lambda body, ground: [on_resource(action, arn_in(body), ground)]


def _on_stream(action: str, arn_in: Callable[[Body], str]) -> Reader:
    """A stream is found by its exact ARN alone, and a shard only within it."""
    return lambda body, ground: [ground.on_stream(action, arn_in(body))]


def _list_streams(body: Body, ground: Ground) -> list[Need]:
    name = list_streams.parse(body).table_name
    return [Need("dynamodb:ListStreams", stream_arn(ground.arn(name or "*"), "*"))]


def _insights(action: str, target_in: Callable[[Body], contributor_insights.Target]) -> Reader:
    def read(body: Body, ground: Ground) -> list[Need]:
        target = target_in(body)
        return [ground.on_table(action, target.table_name, index=target.index_name)]

    return read


def _global_table(operation: str, body: Body, ground: Ground) -> list[Need]:
    legacy_global_tables.check_members(operation, body)
    name = body[legacy_global_tables.NAME]
    partition = ground.arn(name).split(":")[1]
    arn = f"arn:{partition}:dynamodb::{ground.account}:global-table/{name}"
    changes = [] if operation.startswith("Describe") else [ground.on_table(operation, name)]
    return [Need(f"dynamodb:{operation}", arn), *changes]


_NAMES: Final[dict[str, Callable[[Body], str]]] = {
    "DescribeTable": lambda body: describe_table.parse(body).table_name,
    "DeleteTable": lambda body: delete_table.parse(body).table_name,
    "DescribeTimeToLive": lambda body: time_to_live.parse_describe_time_to_live(body).table_name,
    "UpdateTimeToLive": lambda body: time_to_live.parse_update_time_to_live(body).table_name,
    "DescribeTableReplicaAutoScaling": table_name,
    "UpdateTableReplicaAutoScaling": table_name,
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
    **{name: partial(_global_table, name) for name in legacy_global_tables.MEMBERS},
    "ListGlobalTables": on_all("ListGlobalTables"),
    "CreateTable": _create,
    "UpdateTable": _update,
    "TagResource": _tag,
    "UntagResource": _untag,
    "ListTables": lambda _, ground: [Need("dynamodb:ListTables", ground.arn("*"))],
    "ListStreams": _list_streams,
    "DescribeLimits": on_all("DescribeLimits"),
    "DescribeEndpoints": lambda _body, _ground: [],
    "DescribeContributorInsights": _insights(
        "DescribeContributorInsights", contributor_insights.parse_describe
    ),
    "UpdateContributorInsights": _insights(
        "UpdateContributorInsights", lambda body: contributor_insights.parse_update(body).target
    ),
    "ListContributorInsights": on_all("ListContributorInsights"),
    "StatorListHotKeys": on_named_or_each(
        "StatorListHotKeys", lambda body: hot_keys.parse(body).table_name
    ),
    "StatorEstimateCost": on_named_or_each(
        "StatorEstimateCost", lambda body: cost.parse(body).table_name
    ),
    "StatorDescribeReplication": on_named_or_each("StatorDescribeReplication"),
    "StatorListConflicts": on_named_or_each("StatorListConflicts"),
    "StatorUpdateReplication": on_named_or_each("StatorUpdateReplication"),
}
