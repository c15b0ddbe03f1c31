"""CreateTable: what a client may ask of a new table, and the table that comes of it.

In: a request body. Out: `CreateTable`, then a `Table` in CREATING with its indexes. The shell looks
whether the name is taken (`status.check_absent`), gives the identifiers, and makes the table
ACTIVE with `status.table_active` when its partitions serve.

AWS: API reference, CreateTable. Order of the refusals as DynamoDB answers (captured 2026-10):
types, the name alone, members, billing, definitions and keys, indexes, settings.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from typing import Any

from stator_core.errors import ValidationException
from stator_core.limits import TABLE_KEY_ATTRIBUTES_MAX
from stator_core.model.tables.arn import table_arn
from stator_core.model.tables.description import NOTHING_COUNTED, description, stream_label
from stator_core.model.tables.table import (
    KeyAttribute,
    KeySchema,
    OnDemandThroughput,
    ResourcePolicy,
    StreamSpecification,
    Table,
    Throughput,
)
from stator_core.model.values.rules import INVALID
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import STRING, TAG_LIST, List, Structure, check
from stator_core.requests.tables.index_definition import (
    Definitions,
    Elements,
    IndexDefinition,
    check_counts,
    check_defined,
    check_global_key,
    check_local_key,
    check_simple_key,
    check_used,
    definition_of,
    definitions_of,
    elements_of,
    typed_schema,
)
from stator_core.requests.tables.members import (
    GLOBAL_INDEX_MEMBERS,
    KEY_SCHEMA,
    LOCAL_INDEX_MEMBERS,
    TABLE_MEMBERS,
    collect_global_index,
    collect_key_schema,
    collect_local_index,
    collect_settings,
    collect_table_members,
    read_table_name,
    refuse_unsupported,
)
from stator_core.requests.tables.settings import (
    check_table_class,
    encryption_of,
    policy_of,
    stream_at_creation,
)
from stator_core.requests.tables.tags import Tags, tags_of
from stator_core.requests.tables.throughput import (
    Units,
    WarmUnits,
    check_initial_warm,
    check_on_demand_mode,
    check_on_demand_range,
    first_warm,
    parse_on_demand,
    parse_units,
    parse_warm,
)
from stator_core.requests.tables.vector_index import (
    VECTOR_INDEX_MEMBERS,
    check_vector_indexes,
    collect_vector_index,
    vector_definition_of,
)

SHAPE = Structure(
    "CreateTableInput",
    {
        **TABLE_MEMBERS,
        "KeySchema": KEY_SCHEMA,
        "LocalSecondaryIndexes": List(Structure("LocalSecondaryIndex", LOCAL_INDEX_MEMBERS)),
        "GlobalSecondaryIndexes": List(Structure("GlobalSecondaryIndex", GLOBAL_INDEX_MEMBERS)),
        "VectorIndexes": List(Structure("VectorIndex", VECTOR_INDEX_MEMBERS)),
        "Tags": TAG_LIST,
        "ResourcePolicy": STRING,
    },
)
UNSUPPORTED = ("GlobalTableSourceArn", "GlobalTableSettingsReplicationMode")


@dataclass(frozen=True, slots=True)
class CreateTable:
    table_name: str
    key_schema: KeySchema
    attribute_definitions: tuple[KeyAttribute, ...]
    local_indexes: tuple[IndexDefinition, ...]
    global_indexes: tuple[IndexDefinition, ...]  # vector indexes too
    billing_mode: str
    throughput: Units | None
    on_demand_throughput: OnDemandThroughput | None
    warm_throughput: WarmUnits | None
    stream: StreamSpecification | None
    sse: dict[str, Any] | None
    table_class: str | None
    deletion_protection: bool
    tags: Tags
    resource_policy: str | None

    def table(
        self, identifiers: Iterator[int], table_id: str, now: float, region: str, account: str
    ) -> Table:
        """Return the new table in CREATING.

        `identifiers` gives numbers that no table or index ever had: one for the table, one for each
        index. `table_id` is a new UUID, `now` epoch seconds, `account` twelve digits.
        """
        units, policy = self.throughput or Units(0, 0), self.resource_policy
        keys, mode, identifier = self.key_schema, self.billing_mode, next(identifiers)
        local = tuple(one.index(next(identifiers), keys, mode) for one in self.local_indexes)
        others = tuple(one.index(next(identifiers), keys, mode) for one in self.global_indexes)
        return Table(
            name=self.table_name,
            identifier=identifier,
            table_id=table_id,
            arn=table_arn(region, account, self.table_name),
            key_schema=self.key_schema,
            attribute_definitions=self.attribute_definitions,
            created=now,
            local_indexes=local,
            global_indexes=others,
            billing_mode=self.billing_mode,
            last_update_to_pay_per_request=now if self.billing_mode == "PAY_PER_REQUEST" else None,
            throughput=Throughput(units.read, units.write),
            on_demand_throughput=self.on_demand_throughput,
            warm_throughput=first_warm(self.warm_throughput, mode, self.throughput),
            stream=self.stream,
            latest_stream_label=None if self.stream is None else stream_label(now),
            table_class=self.table_class,
            deletion_protection=self.deletion_protection,
            sse=self.sse,
            tags=self.tags,
            policies=() if policy is None else (ResourcePolicy(policy, str(int(now * 1000))),),
        )

    def answer(self, table: Table) -> dict[str, Any]:
        return {"TableDescription": description(table, NOTHING_COUNTED)}


def parse(body: dict[str, Any]) -> CreateTable:
    """Parse the request before any table is looked up.

    Raises SerializationException, and then ValidationException.
    """
    check(body, SHAPE)
    table_name = read_table_name(body)
    _check_members(body)
    refuse_unsupported(body, UNSUPPORTED)
    billing_mode = body.get("BillingMode", "PROVISIONED")
    units = _billed_units(body, billing_mode)
    definitions = definitions_of(body["AttributeDefinitions"])
    elements = elements_of(body["KeySchema"])
    vectors = [vector_definition_of(each, definitions) for each in body.get("VectorIndexes", ())]
    _check_keys(body, elements, definitions, vectors)
    local, others = _indexes(body, elements, definitions, billing_mode)
    others += tuple(vectors)
    check_counts(local, others)
    check_vector_indexes(others, billing_mode, definitions)
    on_demand, warm = _check_caps_and_warm(body, billing_mode, units, others)
    return CreateTable(
        table_name=table_name,
        key_schema=typed_schema(elements, definitions),
        attribute_definitions=tuple(
            KeyAttribute(name, definitions[name]) for name in sorted(definitions)
        ),
        local_indexes=local,
        global_indexes=others,
        billing_mode=billing_mode,
        throughput=units,
        on_demand_throughput=on_demand,
        warm_throughput=warm,
        stream=stream_at_creation(body.get("StreamSpecification")),
        sse=encryption_of(body.get("SSESpecification")),
        table_class=check_table_class(body.get("TableClass")),
        deletion_protection=body.get("DeletionProtectionEnabled", False),
        tags=tags_of(body.get("Tags")),
        resource_policy=policy_of(body.get("ResourcePolicy")),
    )


def _check_members(body: dict[str, Any]) -> None:
    violations = Violations()
    collect_table_members(violations, body, is_new=True)
    collect_key_schema(violations, "keySchema", body.get("KeySchema"), TABLE_KEY_ATTRIBUTES_MAX)
    for number, index in enumerate(body.get("GlobalSecondaryIndexes") or (), 1):
        collect_global_index(violations, f"globalSecondaryIndexes.{number}.member", index or {})
    for number, index in enumerate(body.get("LocalSecondaryIndexes") or (), 1):
        collect_local_index(violations, f"localSecondaryIndexes.{number}.member", index or {})
    for number, index in enumerate(body.get("VectorIndexes") or (), 1):
        collect_vector_index(violations, f"vectorIndexes.{number}.member", index or {})
    collect_settings(violations, body)
    violations.raise_any()


def _billed_units(body: dict[str, Any], billing_mode: str) -> Units | None:
    members = body.get("ProvisionedThroughput")
    if billing_mode == "PAY_PER_REQUEST" and members is not None:
        raise ValidationException(
            f"{INVALID}Neither ReadCapacityUnits nor WriteCapacityUnits can be specified when "
            "BillingMode is PAY_PER_REQUEST"
        )
    if billing_mode == "PROVISIONED" and members is None:
        raise ValidationException(
            f"{INVALID}ReadCapacityUnits and WriteCapacityUnits must both be specified when "
            "BillingMode is PROVISIONED"
        )
    return parse_units(members)


def _check_keys(
    body: dict[str, Any],
    elements: Elements,
    definitions: Definitions,
    vectors: list[IndexDefinition],
) -> None:
    """Check the table's key, that index lists are not empty, then all keys' definitions."""
    check_defined(elements, definitions)
    check_simple_key(elements)
    schemas: list[Elements] = []
    for kind in ("LocalSecondaryIndexes", "GlobalSecondaryIndexes"):
        members = body.get(kind)
        if members is None:
            continue
        if not members:
            raise ValidationException(f"{INVALID}List of {kind} is empty")
        if kind == "LocalSecondaryIndexes" and len(elements) < 2:
            raise ValidationException(
                f"{INVALID}Table KeySchema does not have a range key, which is required when "
                "specifying a LocalSecondaryIndex"
            )
        schemas.extend(elements_of(index["KeySchema"]) for index in members)
    for schema in schemas:
        check_defined(schema, definitions)
    schemas += [[(each.name, "HASH") for each in it.defined_attributes] for it in vectors]
    check_used(definitions, elements, schemas)


def _indexes(
    body: dict[str, Any], elements: Elements, definitions: Definitions, billing_mode: str
) -> tuple[tuple[IndexDefinition, ...], tuple[IndexDefinition, ...]]:
    """Return the local and the global secondary indexes."""
    local: list[IndexDefinition] = []
    for members in body.get("LocalSecondaryIndexes") or ():
        check_local_key(members["IndexName"], elements_of(members["KeySchema"]), elements)
        local.append(definition_of(members, "LOCAL", definitions))
    others: list[IndexDefinition] = []
    for members in body.get("GlobalSecondaryIndexes") or ():
        check_global_key(elements_of(members["KeySchema"]))
        definition = definition_of(members, "GLOBAL", definitions)
        _check_index_units(definition, billing_mode)
        others.append(definition)
    return tuple(local), tuple(others)


def _check_index_units(definition: IndexDefinition, billing_mode: str) -> None:
    if billing_mode == "PAY_PER_REQUEST" and definition.throughput is not None:
        raise ValidationException(
            f"{INVALID}ProvisionedThroughput should not be specified for index: {definition.name} "
            "when BillingMode is PAY_PER_REQUEST"
        )
    if billing_mode == "PROVISIONED" and definition.throughput is None:
        raise ValidationException(
            f"{INVALID}ProvisionedThroughput is not specified for index: {definition.name}"
        )


def _check_caps_and_warm(
    body: dict[str, Any],
    billing_mode: str,
    units: Units | None,
    indexes: tuple[IndexDefinition, ...],
) -> tuple[OnDemandThroughput | None, WarmUnits | None]:
    """Check and return the table's on-demand and warm throughput. Check its indexes' too."""
    caps = parse_on_demand(body.get("OnDemandThroughput"))
    ending = "table BillingMode is PROVISIONED."
    check_on_demand_mode(caps, billing_mode, "", ending)
    check_on_demand_range(caps, "table", removable=False)
    warm = parse_warm(body.get("WarmThroughput"))
    check_initial_warm(warm, units, billing_mode, "table")
    for index in indexes:
        check_on_demand_mode(
            index.on_demand_throughput, billing_mode, f" for index: {index.name}", ending
        )
        check_on_demand_range(index.on_demand_throughput, f"index : {index.name}", removable=False)
        target = f"index {index.name}"
        check_initial_warm(index.warm_throughput, index.throughput, billing_mode, target)
    return caps, warm
