"""The operations of version 2017.11.29: their members, and their answers.

They know only the tables that CreateGlobalTable made, which are global tables of today's kind.
"""

from __future__ import annotations

from collections.abc import Mapping

from stator_core.errors import GlobalTableNotFoundException, ValidationException
from stator_core.features.global_tables.membership.membership import replica_status
from stator_core.json_types import Members
from stator_core.model.replicas import settings
from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.replicas.settings import Settings
from stator_core.model.tables.table import Table
from stator_core.model.values.rules import INVALID
from stator_core.requests.members.constraints import (
    BILLING_MODE,
    TABLE_CLASS,
    Violations,
    path_name,
)
from stator_core.requests.members.shapes import INTEGER, LONG, STRING, List, Shape, Structure, check
from stator_core.requests.tables.members import collect_name
from stator_core.requests.tables.replica_updates import REGION

NAME = "GlobalTableName"
INDEX_WRITES = "GlobalTableGlobalSecondaryIndexSettingsUpdate"
INDEX_READS = "ReplicaGlobalSecondaryIndexSettingsUpdate"
LIST_LIMIT = 100


def _units(prefix: str) -> dict[str, Shape]:
    scaling = Structure("AutoScalingSettingsUpdate", {})
    return {f"{prefix}CapacityUnits": LONG, f"{prefix}CapacityAutoScalingSettingsUpdate": scaling}


def _indexes(name: str, prefix: str) -> dict[str, Shape]:
    return {name: List(Structure(name, {"IndexName": STRING, **_units(prefix)}))}


_UPDATE = Structure(
    "ReplicaUpdate", {it: Structure(f"{it}ReplicaAction", REGION) for it in ("Create", "Delete")}
)
_REPLICA_SETTINGS: dict[str, Shape] = {
    **REGION,
    **_units("ReplicaProvisionedRead"),
    **_indexes(INDEX_READS, "ProvisionedRead"),
    "ReplicaTableClass": STRING,
}
MEMBERS: dict[str, dict[str, Shape]] = {
    "CreateGlobalTable": {NAME: STRING, "ReplicationGroup": List(Structure("Replica", REGION))},
    "UpdateGlobalTable": {NAME: STRING, "ReplicaUpdates": List(_UPDATE)},
    "DescribeGlobalTable": {NAME: STRING},
    "DescribeGlobalTableSettings": {NAME: STRING},
    "ListGlobalTables": {"ExclusiveStartGlobalTableName": STRING, "Limit": INTEGER, **REGION},
    "UpdateGlobalTableSettings": {
        NAME: STRING,
        "GlobalTableBillingMode": STRING,
        **_units("GlobalTableProvisionedWrite"),
        **_indexes(INDEX_WRITES, "ProvisionedWrite"),
        "ReplicaSettingsUpdate": List(Structure("ReplicaSettingsUpdate", _REPLICA_SETTINGS)),
    },
}
REQUIRED = (NAME, "ReplicationGroup", "ReplicaUpdates", "IndexName", "RegionName")
ENUMS = {"GlobalTableBillingMode": BILLING_MODE, "ReplicaTableClass": TABLE_CLASS}
LENGTHS_MAX = {INDEX_WRITES: 20, INDEX_READS: 20, "ReplicaSettingsUpdate": 50}


def check_members(operation: str, body: Members) -> None:
    """Check a request's members, and replace null elements by empty ones.

    Raises SerializationException or ValidationException.
    """
    shape, violations = Structure(f"{operation}Input", MEMBERS[operation]), Violations()
    check(body, shape)
    _collect(violations, "", body, shape)
    violations.raise_any()


def _collect(violations: Violations, prefix: str, body: Members, shape: Structure) -> None:
    for name, inner in shape.members.items():
        path, value = prefix + path_name(name), body.get(name)
        if value is None:
            if name in REQUIRED and shape.name not in ("Replica", "ListGlobalTablesInput"):
                violations.require(path, None)
        elif isinstance(inner, Structure):
            _collect(violations, f"{path}.", value, inner)
        elif isinstance(inner, List) and isinstance(inner.of, Structure):
            if name in LENGTHS_MAX:
                violations.length(path, value, 1, LENGTHS_MAX[name])
            value[:] = (each or {} for each in value)
            for number, each in enumerate(value, 1):
                _collect(violations, f"{path}.{number}.member.", each, inner.of)
        elif name in ENUMS:
            violations.enum(path, value, ENUMS[name])
        elif isinstance(value, int):
            violations.range(path, value, 1)
        elif name != "RegionName":
            collect_name(violations, path, value)


def regions_of(body: Members, kind: str) -> list[str]:
    """Return the Regions of an UpdateGlobalTable's updates of one `kind`: Create or Delete."""
    return [*{each[kind]["RegionName"]: None for each in body["ReplicaUpdates"] if kind in each}]


def not_found(operation: str, name: str) -> GlobalTableNotFoundException:
    head = "" if operation.endswith("Settings") else "Global table not found: "
    return GlobalTableNotFoundException(f"{head}Global table with name: '{name}' does not exist.")


def answer_without_regions(operation: str, body: Members) -> Members:
    """Answer on a server without Regions, as DynamoDB answers these operations today."""
    check_members(operation, body)
    if operation == "ListGlobalTables":
        return listing(body, {})
    adds = operation == "UpdateGlobalTable" and regions_of(body, "Create")
    if adds or operation == "CreateGlobalTable":
        raise ValidationException(
            f"{INVALID}DynamoDB global tables version 2017.11.29 is not supported. We recommend "
            "using DynamoDB global tables version 2019.11.21, instead of version 2017.11.29 "
            "(Legacy)."
        )
    raise not_found(operation, body[NAME])


def agreement_of(table: Table | None) -> Agreement | None:
    agreement = Agreement.of(table)
    return agreement if agreement and agreement.get("legacy") else None


def listing(body: Members, tables: Mapping[str, Table]) -> Members:
    found, limit = [], body.get("Limit", LIST_LIMIT)
    for name in sorted(tables):
        agreement = agreement_of(tables[name])
        if agreement is None or name <= body.get("ExclusiveStartGlobalTableName", ""):
            continue
        if "RegionName" not in body or agreement.in_region(body["RegionName"]):
            found.append({NAME: name, "ReplicationGroup": _group(agreement)})
    more = {"LastEvaluatedGlobalTableName": found[limit - 1][NAME]} if found[limit:] else {}
    return {"GlobalTables": found[:limit], **more}


def described(table: Table, agreement: Agreement) -> Members:
    _, partition, _, _, account, _ = table.arn.split(":", 5)
    passing = [it for it in (agreement.me, *agreement.others()) if it.state is not State.ACTIVE]
    is_new = any(it.state < State.ACTIVE and it.added <= agreement.get("legacy") for it in passing)
    shown = {
        NAME: table.name,
        "GlobalTableArn": f"arn:{partition}:dynamodb::{account}:global-table/{table.name}",
        "GlobalTableStatus": "CREATING" if is_new else "UPDATING" if passing else "ACTIVE",
        "CreationDateTime": agreement.get("legacy") / 1000,
        "ReplicationGroup": _group(agreement),
    }
    return {"GlobalTableDescription": shown}


def described_settings(table: Table, agreement: Agreement) -> Members:
    replicas = []
    for member in (agreement.me, *agreement.others()):
        wanted = settings.desired_settings_of(agreement, member.key)
        shown = {
            "RegionName": member.region,
            "ReplicaStatus": replica_status(agreement, member),
            "ReplicaBillingModeSummary": {"BillingMode": wanted["mode:"]},
            "ReplicaTableClassSummary": {"TableClass": wanted["class:"]},
            **_shown_units("Replica", wanted, ""),
        }
        for name in settings.index_names(wanted):
            status = here.status if (here := table.index(name)) else "CREATING"
            index = {"IndexName": name, "IndexStatus": status, **_shown_units("", wanted, name)}
            shown.setdefault("ReplicaGlobalSecondaryIndexSettings", []).append(index)
        replicas.append(shown)
    return {NAME: table.name, "ReplicaSettings": replicas}


def wanted_settings(body: Members) -> tuple[Settings, dict[str, Settings]]:
    """Return the shared settings of an UpdateGlobalTableSettings, and its overrides by Region."""

    def units(kind: str, members: Members, prefix: str, indexes: str) -> Settings:
        parts = [("", members, prefix)]
        parts += [(each["IndexName"], each, "") for each in members.get(indexes, ())]
        found: Settings = {}
        stem = f"Provisioned{kind.title()}Capacity"
        for name, part, head in parts:
            if (scaling := f"{head}{stem}AutoScalingSettingsUpdate") in part:
                raise ValidationException(f"{INVALID}{scaling} is not supported yet")
            found |= given(f"{kind}:{name}", part, f"{head}{stem}Units")
        return found

    def given(name: str, members: Members, member: str) -> Settings:
        return {name: members[member]} if member in members else {}

    shared = units("write", body, "GlobalTable", INDEX_WRITES)
    return shared | given("mode:", body, "GlobalTableBillingMode"), {
        each["RegionName"]: units("read", each, "Replica", INDEX_READS)
        | given("class:", each, "ReplicaTableClass")
        for each in body.get("ReplicaSettingsUpdate", ())
    }


def _shown_units(prefix: str, wanted: Settings, part: str) -> Members:
    return {
        f"{prefix}Provisioned{kind.title()}CapacityUnits": wanted.get(f"{kind}:{part}", 0)
        for kind in ("read", "write")
    }


def _group(agreement: Agreement) -> list[Members]:
    return [{"RegionName": it.region} for it in agreement.everyone() if it.state <= State.ACTIVE]
