"""`Table` and `GlobalTable` objects: reading them as wanted tables, and making them of those."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from stator_core.features.operator_api.specs import table_objects
from stator_core.features.operator_api.specs.desired_table import RECOVERY, TIME_TO_LIVE
from stator_core.features.templates.template import Reading, Template, WantedTable
from stator_core.features.templates.values import Value
from stator_core.json_types import Json
from stator_core.limits import RECOVERY_DAYS_MAX
from stator_core.located import FileRefused

API_VERSION: Final = "stator.dev/v1alpha1"
REGION_PORT: Final = 8002
_OTHER_MEMBERS: Final = (
    "pool",
    "storage",
    "adoptionPolicy",
    "deletionPolicy",
    "backupsDeletionPolicy",
)


def table_of(found: Value) -> WantedTable:
    """Read a Table object, with the API server's defaults filled in. Raises FileRefused."""
    spec = found["spec"]
    spec.structure({}, *table_objects.SHARED, *_OTHER_MEMBERS)
    given = {"billingMode": "PAY_PER_REQUEST", **(spec.json() or {})}
    try:
        given["attributeDefinitions"] = table_objects.used_definitions(given)
        body = table_objects.desired_body(given)
        defaults = {"Enabled": True, "RecoveryPeriodInDays": RECOVERY_DAYS_MAX}
        if RECOVERY in body:
            body[RECOVERY] = defaults | body[RECOVERY]
        for name in (TIME_TO_LIVE, "SSESpecification"):
            if name in body:
                body[name] = {"Enabled": True} | body[name]
    except KeyError as error:
        raise spec.refused(f"{error.args[0]} is missing") from None
    except TypeError, AttributeError, IndexError:
        raise spec.refused("this is not the spec of a Table") from None
    return WantedTable(found.place, body, manifest=found.json())


def add_regions(found: Value, reading: Reading) -> dict[str, str]:
    """Give a GlobalTable's Regions to its table, and return their endpoints. Raises FileRefused."""
    spec, tables = found["spec"], reading.template.tables
    name, witness = spec["tableName"].text(), spec["witness"]["region"].data
    endpoints = {it["name"].text(): it["endpoint"].text() for it in spec["regions"].given_items()}
    for number, table in enumerate(tables):
        if table.name == name:
            tables[number] = replace(
                table,
                regions=tuple(each for each in endpoints if each != witness),
                is_strong=spec["consistency"].data == "Strong",
                witness=witness and spec["witness"]["region"].text(),
            )
            return endpoints
    raise spec["tableName"].refused(f"none of the files has the table {name}")


def manifests_of(template: Template, pool: str, endpoints: Mapping[str, str]) -> list[Json]:
    """Return the template's tables as objects, and add notes to the template.

    `endpoints` are HOST:PORT by Region. Raises FileRefused.

    An object has the name that the operator gives to that of a client's table, so applying it
    where the table exists makes no second one.
    """
    objects, unknown = [], set()
    endpoints = {**template.endpoints, **endpoints}
    for table in template.tables:
        if table.stream_policy is not None:
            raise FileRefused(
                table.place,
                f"no object can hold the policy of the stream of {table.name}. Leave it out of the "
                "file and set it with put-resource-policy, or apply the file with --endpoint",
            )
        name = table_objects.table_object_names(table.name)[0]
        spec = table_objects.spec_of_body({"BillingMode": "PROVISIONED"} | table.body)
        spec = {"tableName": table.name, "pool": pool} | spec
        objects.append(table.manifest or _object("Table", name, spec))
        if table.items:
            template.notes.append(f"the sample items of {table.name} are in no object")
        if len(table.regions) < 2:
            continue
        regions = [*table.regions, *filter(None, [table.witness])]
        unknown |= set(regions) - set(endpoints)
        members = [
            {"name": each, "endpoint": endpoints.get(each, f"{each}.invalid:{REGION_PORT}")}
            for each in regions
        ]
        spec = {"tableName": table.name, "regions": members}
        if table.is_strong:
            spec["consistency"] = "Strong"
        if table.witness:
            spec["witness"] = {"region": table.witness, "pool": pool}
        objects.append(_object("GlobalTable", name, spec))
    if unknown:
        flag = ",".join(f"{each}=HOST:PORT" for each in sorted(unknown))
        template.notes.append(
            f"endpoints that end in .invalid reach nothing; give --regions {flag}"
        )
    return objects


def _object(kind: str, name: str, spec: Json) -> Json:
    return {"apiVersion": API_VERSION, "kind": kind, "metadata": {"name": name}, "spec": spec}
