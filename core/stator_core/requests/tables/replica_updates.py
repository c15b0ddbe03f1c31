"""The members of UpdateTable that are about replicas, and what one Region can refuse of them.

The texts about Disassociate, its protection and overrides that do not fit are UNCONFIRMED.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field
from typing import Any

from stator_core.errors import ValidationException
from stator_core.limits import THROUGHPUT_UNITS_VALUE_MAX
from stator_core.regions.agreement import Agreement, State
from stator_core.regions.settings import OVERRIDES, Settings, settings_of
from stator_core.requests.members.constraints import TABLE_CLASS, Violations
from stator_core.requests.members.shapes import BOOLEAN, LONG, STRING, List, Shape, Structure
from stator_core.requests.tables.change_combinations import NO_CHANGE, wanted_changes
from stator_core.requests.tables.members import INVALID, collect_index_name
from stator_core.requests.tables.throughput import REMOVE_CAP
from stator_core.tables.status import check_changeable, check_replicas_rest, replicas_in_use
from stator_core.tables.table import Table

Members = dict[str, Any]
GUARD = "DisassociationProtectionEnabled"
KMS_KEY_CHARACTERS_MAX = 2048
REGION: dict[str, Shape] = {"RegionName": STRING}
_UNITS: dict[str, Shape] = {
    outer: Structure(outer, {inner: LONG}) for outer, inner in OVERRIDES.values()
}
_INDEX = Structure("ReplicaGlobalSecondaryIndex", {"IndexName": STRING, **_UNITS})
_REPLICA: dict[str, Shape] = {
    **REGION,
    **_UNITS,
    "KMSMasterKeyId": STRING,
    "TableClassOverride": STRING,
    "GlobalSecondaryIndexes": List(_INDEX),
}
_ACTIONS: dict[str, Shape] = {
    kind: Structure(f"{kind}ReplicationGroupMemberAction", members)
    for kind, members in (
        ("Create", _REPLICA),
        ("Update", _REPLICA),
        ("Delete", REGION),
        ("Disassociate", REGION | {"DisassociationMode": STRING}),
    )
}
REPLICA_MEMBERS: dict[str, Shape] = {
    "ReplicaUpdates": List(Structure("ReplicationGroupUpdate", _ACTIONS)),
    "MultiRegionConsistency": STRING,
    "GlobalTableWitnessUpdates": List(Structure("GlobalTableWitnessGroupUpdate", {})),
    GUARD: BOOLEAN,
}
NOT_FOUND = (
    "Replica specified in the Replica Update or Replica Delete action of the request was not found."
)


@dataclass(frozen=True, slots=True)
class ReplicaUpdate:
    """`kind` is the action, or `GUARD`. `regions` has the overrides of each that is named."""

    kind: str
    regions: dict[str, Settings] = field(default_factory=dict)
    is_guarded: bool = True
    names_consistency: bool = False

    def check(self, table: Table, own: str, known: Collection[str]) -> None:
        """`known`: the Regions that there are. Raises DynamoDBError."""
        agreement = Agreement.of(table)
        if own in self.regions and self.kind in ("Create", "Delete"):
            raise ValidationException(
                "Cannot add or delete the local region through ReplicaUpdates. Use CreateTable, "
                "DeleteTable, or UpdateTable as required."
            )
        if self.kind == "Create":
            check_known(self.regions, known)
        elif agreement is None:
            plain = f"{INVALID}{GUARD} can only be specified for a replica of a global table"
            raise ValidationException(plain if self.kind == GUARD else NOT_FOUND)
        else:
            self._check_members(agreement)
        if self.names_consistency and agreement is not None:
            raise ValidationException(
                "MultiRegionConsistency parameter is unsupported on existing global table"
            )
        check_at_rest(table)
        for overrides in self.regions.values():
            check_overrides(settings_of(table), overrides)

    def _check_members(self, agreement: Agreement) -> None:
        members = agreement.me, *agreement.others()
        joined = {each.region for each in members if each.state >= State.ACTIVE}
        if strangers := [region for region in self.regions if region not in joined]:
            raise ValidationException(
                "Update global table operation failed because one or more replicas were not part "
                "of the global table. Please retry the request without these replicas: "
                f"[{', '.join(strangers)}]."
            )
        if self.kind != "Disassociate":
            return
        if list(self.regions) != [agreement.me.region]:
            raise ValidationException("Only the replica of the local region can be disassociated.")
        if not agreement.get(f"unguarded:{agreement.own}"):
            raise ValidationException(
                "Replica cannot be disassociated because it has disassociation protection enabled. "
                "Disable disassociation protection first."
            )


def check_known(regions: Collection[str], known: Collection[str]) -> None:
    for region in regions:
        if region not in known:
            raise ValidationException(
                f"Region {region} is not supported. The latest version of global tables are only "
                f"supported in the following regions: [{', '.join(known)}]"
            )


def check_at_rest(table: Table) -> None:
    check_replicas_rest(table)
    check_changeable(table)
    if table.status != "ACTIVE":
        raise replicas_in_use()


def check_overrides(present: Settings, overrides: Settings) -> None:
    mode = present["mode:"]
    for name, value in overrides.items():
        kind, _, index = name.partition(":")
        if index and f"index:{index}" not in present:
            raise ValidationException(f"{INVALID}The table has no global secondary index {index}")
        if kind == "key" and "encrypted:" not in present:
            raise ValidationException(f"{INVALID}KMSMasterKeyId needs a table with SSEType KMS")
        if kind not in ("read", "write", "max_read"):
            continue
        member = OVERRIDES[kind][1] if kind in OVERRIDES else "WriteCapacityUnits"
        if (kind == "max_read") == (mode == "PROVISIONED"):
            message = f"{member} cannot be specified when BillingMode is {mode}"
            raise ValidationException(INVALID + message)
        if not 0 < value <= THROUGHPUT_UNITS_VALUE_MAX and (kind, value) != (
            "max_read",
            REMOVE_CAP,
        ):
            raise ValidationException(f"Given value {value} for {member} is out of bounds")


def exists_already(name: str) -> ValidationException:
    return ValidationException(
        f"Failed to create a the new replica of table with name: \u2018{name}\u2019 because one or "
        "more replicas already existed as tables."
    )


def parse_replica_update(body: Members) -> ReplicaUpdate | None:
    """Of a body whose types are right; None: it asks nothing about replicas."""
    entries, violations = body.get("ReplicaUpdates"), Violations()
    consistency, witnesses = map(body.get, ("MultiRegionConsistency", "GlobalTableWitnessUpdates"))
    violations.length("replicaUpdates", entries, 1)
    violations.length("globalTableWitnessUpdates", witnesses, 1, 1)
    violations.enum("multiRegionConsistency", consistency, ("EVENTUAL", "STRONG"))
    actions: dict[str, dict[str, Settings]] = {}
    for number, entry in enumerate(entries or (), 1):
        for kind in (each for each in _ACTIONS if each in (entry or {})):
            path = f"replicaUpdates.{number}.member.{kind.lower()}"
            overrides = _collect(violations, path, kind, entry[kind])
            actions.setdefault(kind, {})[entry[kind].get("RegionName")] = overrides
    violations.raise_any()
    if witnesses and not entries:
        raise ValidationException(NO_CHANGE)
    if consistency == "STRONG":
        raise ValidationException(
            f"{INVALID}MultiRegionConsistency STRONG is not supported: global tables are "
            "eventually consistent"
        )
    if witnesses:
        raise ValidationException(
            "MultiRegionConsistency must be set as STRONG when GlobalTableWitnessUpdates parameter "
            "is present."
        )
    if entries is None:
        # Switched off beside another change, it asks for nothing.
        if GUARD not in body or (wanted_changes(body) and not body[GUARD]):
            return None
        _check_alone("DisassociationProtection", bool(wanted_changes(body)))
        return ReplicaUpdate(GUARD, is_guarded=body[GUARD])
    if not all(_ACTIONS.keys() & (entry or {}) for entry in entries):
        raise ValidationException(
            "There are no actions specified in the Replica Update Action of the request."
        )
    _check_alone("Replica", bool(wanted_changes(body)) or GUARD in body)
    kind, regions = actions.popitem()
    if actions:
        raise ValidationException(
            "Update table operation with more than one type of replica actions not allowed."
        )
    if len(regions) > 1 and kind in ("Create", "Delete"):
        raise ValidationException(
            "Update table operation with more than one create or delete replica actions not allowed"
        )
    return ReplicaUpdate(kind, regions, names_consistency=consistency is not None)


def _check_alone(words: str, has_company: bool) -> None:
    if has_company:
        message = f"{INVALID}{words} modification must be the only operation in the request"
        raise ValidationException(message)


def _collect(violations: Violations, path: str, kind: str, action: Members) -> Settings:
    violations.require(f"{path}.regionName", action.get("RegionName"))
    if kind == "Disassociate":
        mode = action.get("DisassociationMode")
        violations.require(f"{path}.disassociationMode", mode)
        violations.enum(f"{path}.disassociationMode", mode, ("WAIT_FOR_REPLICATION",))
    if kind not in ("Create", "Update"):
        return {}
    found = {"key:": action.get("KMSMasterKeyId"), "class:": action.get("TableClassOverride")}
    violations.length(f"{path}.kMSMasterKeyId", found["key:"], 1, KMS_KEY_CHARACTERS_MAX)
    violations.enum(f"{path}.tableClassOverride", found["class:"], TABLE_CLASS)
    indexes, parts = action.get("GlobalSecondaryIndexes"), [(path, "", action)]
    violations.length(f"{path}.globalSecondaryIndexes", indexes, 1)
    for number, index in enumerate(indexes or (), 1):
        at, members = f"{path}.globalSecondaryIndexes.{number}.member", index or {}
        collect_index_name(violations, at, members)
        parts.append((at, members.get("IndexName", ""), members))
    for at, name, members in parts:
        for unit, (outer, inner) in OVERRIDES.items():
            found[f"{unit}:{name}"] = members.get(outer, {}).get(inner)
        units = found[f"read:{name}"]
        violations.range(f"{at}.provisionedThroughputOverride.readCapacityUnits", units, 1)
    return {name: value for name, value in found.items() if value is not None}
