"""The permissions of Lambda's operations, and of Stator's own on triggers.

A function has no role. So who makes or changes a mapping, or sees its dead letters or its
function's errors, must be allowed to read all that it gets.
AWS: Service Authorization Reference, "AWS Lambda".
"""

from __future__ import annotations

from functools import partial
from typing import Final

from stator_core.features.access.authorization.items import READERS as OF_ITEMS
from stator_core.features.access.authorization.required import (
    DESTINATION,
    EVERY,
    FUNCTION_TARGET,
    MAPPING,
    SENDING,
    TRIGGER_ITEMS,
    TRIGGER_STREAM,
    TRIGGER_TABLE,
    Keys,
    Permission,
    Reader,
    TableLookup,
    implied,
    on_all,
    tagging_keys,
)
from stator_core.features.access.authorization.tables import on_named_or_each
from stator_core.features.triggers import mappings, members
from stator_core.features.triggers.trigger import MESSAGE_PROTOCOLS
from stator_core.json_types import Body
from stator_core.model.policies.context import FUNCTION_ARN
from stator_core.model.tables.arn import stream_arn
from stator_core.services import LAMBDA

_READING: Final = ("DescribeStream", "GetShardIterator", "GetRecords")


def _create(operation: str, body: Body, table_lookup: TableLookup) -> list[Permission]:
    asked = members.checked(operation, body)
    source, keys = mappings.source_of(asked), tagging_keys(asked)
    table = table_lookup.arn(source.table_name)
    function, _ = members.function_of(asked["FunctionName"])
    keys[FUNCTION_ARN] = members.function_arn(table, function)
    need = Permission(operation, "*", keys)
    needs = [need, *_sending(need, f"/{function}", asked, table_lookup)]
    needs += (table_lookup.on_stream(action, source.text) for action in _READING)
    if asked.get("StartingPosition") == members.EXISTING_ITEMS:
        needs += _scan(source.table_name, table_lookup)
    tagging = Permission(f"{LAMBDA}:TagResource", members.mapping_arn(table, "*"), keys)
    return needs + table_lookup.for_tags(tagging) if asked.get("Tags") else needs


def _on_mapping(operation: str, body: Body, table_lookup: TableLookup) -> list[Permission]:
    asked = members.checked(operation, body)
    uuid = asked["UUID"]
    if operation != members.UPDATE:
        return [_mapping(operation, uuid, {}, table_lookup)]
    other = members.function_of(asked["FunctionName"])[0] if "FunctionName" in asked else ""
    need = _mapping(operation, uuid, {}, table_lookup, other)
    sending = _sending(need, f"{uuid}/{other}", asked, table_lookup)
    return [need, *on_records(uuid, table_lookup), *sending]


def _on_tags(operation: str, body: Body, table_lookup: TableLookup) -> list[Permission]:
    asked = members.checked(operation, body)
    is_function, name = members.resource_of(asked["Resource"])
    if is_function:
        arn = members.function_arn(table_lookup.arn(EVERY), name)
        return [Permission(operation, arn, tagging_keys(asked))]
    return [_mapping(operation, name, tagging_keys(asked), table_lookup)]


def _on_function(operation: str, body: Body, table_lookup: TableLookup) -> list[Permission]:
    name, _ = members.function_of(members.checked(operation, body)["FunctionName"])
    return [Permission(operation, members.function_arn(table_lookup.arn(EVERY), name))]


def _on_dead_letters(operation: str, body: Body, table_lookup: TableLookup) -> list[Permission]:
    uuid = members.checked(operation, body)["UUID"]
    reading = on_records(uuid, table_lookup) if operation != "StatorDeleteDeadLetters" else []
    return [on_its_table(operation, uuid, table_lookup), *reading]


def on_its_table(action: str, uuid: str, table_lookup: TableLookup) -> Permission:
    need = Permission(f"dynamodb:{action}", table_lookup.arn(EVERY))
    return table_lookup.looked_up(need, TRIGGER_TABLE, uuid)


def _mapping(
    action: str, uuid: str, keys: Keys, table_lookup: TableLookup, other_function: str = ""
) -> Permission:
    need = Permission(action, members.mapping_arn(table_lookup.arn(EVERY), uuid), keys)
    return table_lookup.looked_up(need, MAPPING, f"{uuid}/{other_function}")


def on_records(uuid: str, table_lookup: TableLookup) -> list[Permission]:
    """Return the permissions to read all that a trigger gets."""
    any_stream = stream_arn(table_lookup.arn(EVERY), "*")
    of_stream = (Permission(f"dynamodb:{action}", any_stream) for action in _READING)
    of_items = (
        Permission(it.action, table_lookup.arn(EVERY), it.keys) for it in _scan("...", table_lookup)
    )
    return [
        *(table_lookup.looked_up(each, TRIGGER_STREAM, uuid) for each in of_stream),
        *(table_lookup.looked_up(each, TRIGGER_ITEMS, uuid) for each in of_items),
    ]


def _sending(
    own: Permission, function: str, asked: Body, table_lookup: TableLookup
) -> list[Permission]:
    """Return the permissions to send to a function's target and to the OnFailure destination.

    The server's own key sends, so only a Deny counts. The operation's `own` permission stands for
    that on the target until the lookup replaces it. A destination that is not bound gets nothing,
    and anybody may name it.
    """
    needs = [table_lookup.looked_up(own, FUNCTION_TARGET, function)]
    arn = mappings.destination_of(asked)
    if arn and (service := arn.split(":")[2]) in MESSAGE_PROTOCOLS:
        needs.append(table_lookup.looked_up(Permission(SENDING[service], arn), DESTINATION, arn))
    return implied(*needs)


def _scan(name: str, table_lookup: TableLookup) -> list[Permission]:
    """Return the permissions of a Scan of all attributes, which some policies do not allow."""
    return OF_ITEMS["Scan"]({"TableName": name}, table_lookup)


_OF_LAMBDA: Final = {
    "CreateEventSourceMapping": _create,
    **{f"{verb}EventSourceMapping": _on_mapping for verb in ("Get", "Update", "Delete")},
    **dict.fromkeys(("ListTags", "TagResource", "UntagResource"), _on_tags),
    **dict.fromkeys(("GetFunction", "GetFunctionConfiguration"), _on_function),
}
READERS: Final[dict[str, Reader]] = {
    "StatorListTriggers": on_named_or_each("StatorListTriggers"),
    **{
        name: partial(_on_dead_letters, name)
        for name in ("StatorListDeadLetters", "StatorRedriveDeadLetters", "StatorDeleteDeadLetters")
    },
    **{f"{LAMBDA}:{name}": partial(it, f"{LAMBDA}:{name}") for name, it in _OF_LAMBDA.items()},
    f"{LAMBDA}:ListEventSourceMappings": on_all("ListEventSourceMappings", LAMBDA),
    f"{LAMBDA}:ListFunctions": on_all("ListFunctions", LAMBDA),
}
