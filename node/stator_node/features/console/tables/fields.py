"""Reads keys, indexes, units, times and JSON from forms. The server judges the rest."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable
from datetime import UTC, datetime
from typing import Final

import orjson

from stator_core.json_types import Json
from stator_node.features.console.web.visit import BadInput, Visit

_INDEX: Final = re.compile(r"(index-\d+-)name")


class Attributes:
    """Collects the types of the keys that a request names. `known` are the table's definitions."""

    def __init__(self, known: Iterable[Json] = ()) -> None:
        self._types = {each["AttributeName"]: each["AttributeType"] for each in known}

    def key(self, visit: Visit, field: str, label: str, role: str) -> Json:
        name = visit.required(field, label)
        self._define(name, visit.text(f"{field}-type", "S"), f"{field}-type")
        return {"AttributeName": name, "KeyType": role}

    def _define(self, name: str, kind: str, field: str) -> None:
        if (known := self._types.setdefault(name, kind)) != kind:
            said = f"{name} has the type {known} in another key. It can have only one."
            raise BadInput(said, field)

    def search_schema(self, visit: Visit) -> list[Json]:
        roles = []
        if name := visit.text("hash").strip():
            self._define(name, visit.text("hash-type", "S"), "hash-type")
            roles.append((name, "HASH"))
        for kind in "SNB":
            for name in names(visit.text(field := f"filters-{kind}")):
                self._define(name, kind, field)
                roles.append((name, "INLINE_FILTER"))
        return [{"AttributeName": name, "SearchSchemaElementType": role} for name, role in roles]

    def schema(self, visit: Visit, prefix: str = "") -> list[Json]:
        label = "The index's partition key" if prefix else "The partition key"
        keys = [self.key(visit, f"{prefix}partition", label, "HASH")]
        if visit.text(f"{prefix}sort").strip():
            keys.append(self.key(visit, f"{prefix}sort", "The sort key", "RANGE"))
        return keys

    def definitions(self) -> list[Json]:
        return [{"AttributeName": name, "AttributeType": it} for name, it in self._types.items()]


def new_table(visit: Visit) -> Json:
    """Read the name, keys, indexes and capacity, as CreateTable and ImportTable take them."""
    name, attributes = visit.required("name", "The table's name"), Attributes()
    keys, mode = attributes.schema(visit), visit.text("mode", "PAY_PER_REQUEST")
    capacity = {"ProvisionedThroughput": units(visit)} if mode == "PROVISIONED" else {}
    made: Json = {"TableName": name, "KeySchema": keys, "BillingMode": mode} | capacity
    for prefix in (found[1] for each in visit.fields if (found := _INDEX.fullmatch(each))):
        if visit.text(f"{prefix}kind") == "local":
            sort = attributes.key(visit, f"{prefix}sort", "A local index's sort key", "RANGE")
            member, added = "LocalSecondaryIndexes", index(visit, prefix, [keys[0], sort])
        else:
            own_keys = attributes.schema(visit, prefix)
            member, added = "GlobalSecondaryIndexes", index(visit, prefix, own_keys) | capacity
        made.setdefault(member, []).append(added)
    return made | {"AttributeDefinitions": attributes.definitions()}


def index(visit: Visit, prefix: str, keys: list[Json]) -> Json:
    return _name_and_projection(visit, prefix) | {"KeySchema": keys}


def vector_index(visit: Visit, schema: list[Json]) -> Json:
    made = _name_and_projection(visit, "") | {
        "VectorAttribute": {"AttributeName": visit.required("attribute", "The vector attribute")},
        "Dimensions": count(visit, "dimensions", "The number of dimensions"),
        "DistanceFunction": visit.text("distance", "COSINE"),
    }
    return made | ({"SearchSchema": schema} if schema else {})


def _name_and_projection(visit: Visit, prefix: str) -> Json:
    projection: Json = {"ProjectionType": visit.text(f"{prefix}projection", "ALL")}
    if projection["ProjectionType"] == "INCLUDE":
        included = visit.required(f"{prefix}included", "The list of attributes")
        projection["NonKeyAttributes"] = names(included)
    name = visit.required(f"{prefix}name", "The index's name")
    return {"IndexName": name, "Projection": projection}


def names(text: str) -> list[str]:
    return [each.strip() for each in text.split(",") if each.strip()]


def count(visit: Visit, field: str, label: str) -> int:
    if (found := visit.integer(field, label)) is None:
        raise BadInput(f"{label} is missing.", field)
    return found


def units(visit: Visit, prefix: str = "") -> Json:
    return {
        "ReadCapacityUnits": count(visit, f"{prefix}read", "The number of read units"),
        "WriteCapacityUnits": count(visit, f"{prefix}write", "The number of write units"),
    }


def amount(visit: Visit, field: str, label: str) -> float:
    try:
        if math.isfinite(found := float(visit.required(field, label))):
            return found
    except ValueError:
        pass
    raise BadInput(f"{label} must be a number.", field)


def second(visit: Visit, field: str) -> float:
    """Read a time as epoch seconds. One without a zone is in UTC, as the field's label says."""
    try:
        moment = datetime.fromisoformat(visit.required(field, "The time"))
    except ValueError:
        raise BadInput("Write the time like 2030-01-31T08:00:00.", field) from None
    return moment.replace(tzinfo=moment.tzinfo or UTC).timestamp()


def json_text(visit: Visit, field: str, label: str) -> str:
    """Return a field's text as it was typed, after checking that it is JSON."""
    text = visit.text(field).replace("\r\n", "\n")
    visit.required(field, label)
    try:
        orjson.loads(text)
    except orjson.JSONDecodeError as error:
        said = (
            f"{label} is not valid JSON at line {error.lineno}, column {error.colno}: {error.msg}."
        )
        raise BadInput(said, field, error.lineno) from None
    return text


def is_provisioned(table: Json) -> bool:
    return bool(table.get("BillingModeSummary", {}).get("BillingMode") != "PAY_PER_REQUEST")
