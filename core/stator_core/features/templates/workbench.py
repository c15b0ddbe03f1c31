"""The tables of a NoSQL Workbench model, with the sample items of each table and of its facets."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

from stator_core.features.templates.cloudformation import UNSAID_BY_SIMPLE_KINDS, scaling_of
from stator_core.features.templates.template import Reading, WantedTable, refusing
from stator_core.features.templates.values import Value
from stator_core.json_types import Json
from stator_core.located import FileRefused
from stator_core.requests.items import put_item
from stator_core.requests.tables.members import PROJECTION, PROVISIONED_THROUGHPUT

WARNINGS_MAX: Final = 10  # for each table
_UNSAID: Final = (*UNSAID_BY_SIMPLE_KINDS, "Tags")
_TYPES: Final = {"S", "N", "B", "BOOL", "NULL", "L", "M", "SS", "NS", "BS"}
_UNITS: Final = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 5}  # the Workbench's default


def tables_of(model: Value, reading: Reading) -> list[WantedTable]:
    """Return the tables of a model, with their sample items. Raises FileRefused."""
    tables = model["DataModel"].given_items()
    return [_with_items(_table(each), each, reading) for each in tables]


def _table(table: Value) -> WantedTable:
    types: dict[str, str] = {}
    mode = table["BillingMode"].otherwise("PAY_PER_REQUEST").text()
    settings = table["ProvisionedCapacitySettings"]
    body: Json = {"TableName": table["TableName"].text(), "KeySchema": _key_schema(table, types)}
    body |= {"BillingMode": mode, **_capacity(mode, settings)}
    for index in table["GlobalSecondaryIndexes"].given_items():
        members: Json = {"IndexName": index["IndexName"].text()}
        members["KeySchema"] = _key_schema(index, types)
        members["Projection"] = {"ProjectionType": "ALL"} | index["Projection"].shaped(PROJECTION)
        if members["Projection"]["ProjectionType"] != "INCLUDE":
            members["Projection"].pop("NonKeyAttributes", None)
        members |= _capacity(mode, index["ProvisionedCapacitySettings"].otherwise(settings))
        body.setdefault("GlobalSecondaryIndexes", []).append(members)
    body["AttributeDefinitions"] = [
        {"AttributeName": name, "AttributeType": kind} for name, kind in types.items()
    ]
    return WantedTable(table.place, body, _UNSAID)


def _key_schema(part: Value, types: dict[str, str]) -> list[Json]:
    """Return a key schema, and add its attributes to `types`.

    An index may have several per role.
    """
    schema = []
    for member, role in (("PartitionKey", "HASH"), ("SortKey", "RANGE")):
        key = part["KeyAttributes"][member]
        for each in key.items() if isinstance(key.data, list) else [key] * bool(key.data):
            name, kind = each["AttributeName"].text(), each["AttributeType"].text()
            if types.setdefault(name, kind) != kind:
                raise each.refused(f"{name} has the type {types[name]} in another key")
            schema.append({"AttributeName": name, "KeyType": role})
    return schema


def _capacity(mode: str, settings: Value) -> Json:
    if mode != "PROVISIONED":
        return {}
    units = settings["ProvisionedThroughput"].shaped(PROVISIONED_THROUGHPUT)
    found: Json = {"ProvisionedThroughput": _UNITS | units}
    for direction in ("Read", "Write"):
        if (scaling := settings[f"AutoScaling{direction}"]).is_given:
            spec = scaling_of(
                scaling["ScalableTargetRequest"], scaling["ScalingPolicyConfiguration"]
            )
            found.setdefault("AutoScaling", {})[direction] = spec
    return found


def _with_items(wanted: WantedTable, table: Value, reading: Reading) -> WantedTable:
    """Add a table's sample items, leaving out those that DynamoDB would refuse.

    Facets may show the same item. Of two with one key, the later one stays.
    """
    created, warnings = wanted.as_created(), []
    items: dict[str, Json] = {}
    for owner in (table, *table["TableFacets"].given_items()):
        for row in owner["TableData"].given_items():
            try:
                with refusing(row.place, f"an item of {wanted.name}"):
                    checked = put_item.parse({"TableName": wanted.name, "Item": _item(row)})
                    checked.check(created)
            except FileRefused as refused:
                warnings.append(f"{refused} (this sample item is left out of {wanted.name})")
                continue
            key, item = repr([checked.item[name] for name in created.key_names]), _item(row)
            if items.get(key, item) != item:
                warnings.append(f"{row.place}: this item replaces an earlier one with its key")
            items[key] = item
    reading.template.warnings += warnings[:WARNINGS_MAX]
    if more := len(warnings[WARNINGS_MAX:]):
        reading.warn(table.place, f"{more} more items of {wanted.name} are left out or replaced")
    return replace(wanted, items=tuple(items.values()))


def _item(row: Value) -> Json:
    return {str(name): _attribute(value) for name, value in row.members().items()}


def _attribute(value: Value) -> Json:
    if not isinstance(value.data, dict) or not value.data.keys() & _TYPES:
        raise value.refused(f'{value.name} lacks its type; write it like {{"S": "text"}}')
    return {str(kind): _content(kind, content) for kind, content in value.members().items()}


def _content(kind: str, content: Value) -> Any:
    """Return the content of an attribute value. A number keeps its digits, even without quotes."""
    match kind:
        case "M":
            return _item(content)
        case "L":
            return [_attribute(each) for each in content.items()]
        case "SS" | "NS" | "BS":
            return [each.text() for each in content.items()]
        case "BOOL" | "NULL":
            return content.boolean()
    return content.text()
