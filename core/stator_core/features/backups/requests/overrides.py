"""What a restored table has of its source, and what a request may override.

Out: the body of a CreateTable, which validates the rest. Streams, time to live, tags, protection,
class and policy are not restored.
"""

from __future__ import annotations

from stator_core.features.backups.requests.backup import features_of, throughput_of
from stator_core.features.backups.requests.members import invalid, only
from stator_core.json_types import Members
from stator_core.model.tables.description import description
from stator_core.model.tables.encryption import named_key
from stator_core.model.tables.table import Table
from stator_core.requests.members.constraints import BILLING_MODE, Violations
from stator_core.requests.tables import create_table
from stator_core.requests.tables.members import (
    SSE_TYPE,
    collect_global_index,
    collect_local_index,
    collect_throughput,
)
from stator_core.requests.tables.vector_index import (
    ROLE,
    VECTOR_INDEX_MEMBERS,
    collect_vector_index,
)

UNITS, MAXIMA = "ProvisionedThroughput", "OnDemandThroughput"
LOCAL, GLOBAL, VECTOR = "LocalSecondaryIndexes", "GlobalSecondaryIndexes", "VectorIndexes"
OVERRIDDEN = {
    "BillingModeOverride": "BillingMode",
    "ProvisionedThroughputOverride": UNITS,
    "OnDemandThroughputOverride": MAXIMA,
    "LocalSecondaryIndexOverride": LOCAL,
    "GlobalSecondaryIndexOverride": GLOBAL,
    "VectorIndexOverride": VECTOR,
    "SSESpecificationOverride": "SSESpecification",
}
MEMBERS = {name: create_table.SHAPE.members[member] for name, member in OVERRIDDEN.items()}


def collect(violations: Violations, body: Members) -> None:
    asked = _asked(body)
    violations.enum("billingModeOverride", asked.get("BillingMode"), BILLING_MODE)
    collect_throughput(violations, "provisionedThroughputOverride", asked.get(UNITS))
    for number, index in enumerate(asked.get(GLOBAL, ()), 1):
        path = f"globalSecondaryIndexOverride.{number}.member"
        collect_global_index(violations, path, index or {})
    for number, index in enumerate(asked.get(LOCAL, ()), 1):
        collect_local_index(violations, f"localSecondaryIndexOverride.{number}.member", index or {})
    encryption = asked.get("SSESpecification", {})
    violations.enum("sSESpecificationOverride.sSEType", encryption.get("SSEType"), SSE_TYPE)
    for number, index in enumerate(asked.get(VECTOR, ()), 1):
        collect_vector_index(violations, f"vectorIndexOverride.{number}.member", index or {})


def definition(source: Table, body: Members) -> Members:
    """Return the CreateTable request for a restore's target. Raises ValidationException."""
    asked, shown, features = _asked(body), description(source), features_of(source)
    override = asked.get("BillingMode")
    mode = override or source.billing_mode

    def throughput(had: Members, wanted: Members, tail: str = "") -> Members:
        _check_units(UNITS in wanted, mode, override, tail)
        kept = only(had, UNITS if mode == "PROVISIONED" else MAXIMA)
        return kept | only(wanted, UNITS, MAXIMA, "WarmThroughput")

    table = {"TableName": body["TargetTableName"], "KeySchema": shown["KeySchema"]}
    table |= {"BillingMode": mode, **throughput(throughput_of(shown), asked)}
    used = set(source.key_names)
    for kind in (LOCAL, GLOBAL, VECTOR):
        present = features.get(kind, [])
        for wanted in asked.get(kind, map(_bare, present)):
            had = _match(wanted, present)
            index = _bare(had) | {"IndexName": wanted["IndexName"]}
            if kind == GLOBAL:
                index |= throughput(had, wanted, f" for index {wanted['IndexName']}")
            table.setdefault(kind, []).append(index)
            used.update(each["AttributeName"] for each in _elements(index))
    attributes = shown["AttributeDefinitions"]
    table["AttributeDefinitions"] = [each for each in attributes if each["AttributeName"] in used]
    if encryption := asked.get("SSESpecification", _encryption(source)):
        table["SSESpecification"] = dict(encryption)
    return table


def _encryption(source: Table) -> Members | None:
    """Return the SSESpecification that the source really had.

    A stored description may name a key although the table has none, or has the default one.
    """
    if named_key(source) is None or source.key_name:
        return source.sse
    return None if source.key_name is None else {"Enabled": True}


def _asked(body: Members) -> Members:
    return {member: body[name] for name, member in OVERRIDDEN.items() if name in body}


def _bare(index: Members) -> Members:
    return only(index, "KeySchema", *VECTOR_INDEX_MEMBERS)


def _elements(index: Members) -> list[Members]:
    elements: list[Members] = index.get("KeySchema") or index.get("SearchSchema", [])
    return elements


def _match(wanted: Members, present: list[Members]) -> Members:
    """Return the source's index with the wanted keys and projection, preferring the same name."""
    name = wanted["IndexName"]
    alike = [each for each in present if _form(each) == _form(wanted)]
    if not alike:
        raise invalid(
            f"Index {name} does not match a secondary index that existed in the source table and "
            "cannot be created during the restore operation"
        )
    return max(alike, key=lambda each: each["IndexName"] == name)


def _form(index: Members) -> tuple[object, ...]:
    keys = [(it["AttributeName"], it.get("KeyType") or it[ROLE]) for it in _elements(index)]
    vector = only(index, "VectorAttribute", "Dimensions", "DistanceFunction")
    projection = index["Projection"]
    names = set(projection.get("NonKeyAttributes", ()))
    return keys, vector, projection.get("ProjectionType"), names


def _check_units(has_units: bool, mode: str, override: str | None, tail: str) -> None:
    overridden = f"if BillingMode is overridden to {override}"
    if override == "PROVISIONED" and not has_units:
        raise invalid(f"Must override ProvisionedThroughput {overridden}{tail}")
    if has_units and mode != "PROVISIONED":
        why = overridden if override else "unless BillingMode is PROVISIONED"
        raise invalid(f"Cannot override ProvisionedThroughput {why}{tail}")
