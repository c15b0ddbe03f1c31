"""The members of UpdateTable that are about replicas, and what one Region can refuse of them.

The texts about Disassociate, its protection and overrides that do not fit are UNCONFIRMED.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field

from stator_core.errors import ValidationException
from stator_core.json_types import Members
from stator_core.limits import THROUGHPUT_UNITS_VALUE_MAX
from stator_core.model.replicas.agreement import Agreement, State
from stator_core.model.replicas.settings import OVERRIDES, Settings, settings_of
from stator_core.model.tables import encryption
from stator_core.model.tables.replication import NO_MORE, NO_TIME_TO_LIVE, STRONG_TABLES, Strong
from stator_core.model.tables.status import check_changeable, check_replicas_rest, replicas_in_use
from stator_core.model.tables.table import Table
from stator_core.model.values.rules import INVALID
from stator_core.requests.members.constraints import TABLE_CLASS, Violations
from stator_core.requests.members.shapes import BOOLEAN, LONG, STRING, List, Shape, Structure
from stator_core.requests.tables.change_combinations import NO_CHANGE, wanted_changes
from stator_core.requests.tables.members import collect_index_name
from stator_core.requests.tables.throughput import REMOVE_CAP

GUARD = "DisassociationProtectionEnabled"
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
_WITNESS: dict[str, Shape] = {
    kind: Structure(f"{kind}GlobalTableWitnessGroupMemberAction", REGION)
    for kind in ("Create", "Delete")
}
REPLICA_MEMBERS: dict[str, Shape] = {
    "ReplicaUpdates": List(Structure("ReplicationGroupUpdate", _ACTIONS)),
    "MultiRegionConsistency": STRING,
    "GlobalTableWitnessUpdates": List(Structure("GlobalTableWitnessGroupUpdate", _WITNESS)),
    GUARD: BOOLEAN,
}
NOT_THREE = f"Unsupported replica count for {STRONG_TABLES}."
ONLY_ONE = f"Deletion of only one table replica is not supported for {STRONG_TABLES}."
SEVERAL = "Update table operation with more than one create or delete replica actions not allowed"
NOT_FOUND = (
    "Replica specified in the Replica Update or Replica Delete action of the request was not found."
)


@dataclass(frozen=True, slots=True)
class ReplicaUpdate:
    """A change of replicas. `kind` is the action or `GUARD`; `regions` has each one's overrides."""

    kind: str
    regions: dict[str, Settings] = field(default_factory=dict)
    is_guarded: bool = True
    consistency: str | None = None
    witness: str | None = None

    @property
    def everywhere(self) -> list[str]:
        return [*self.regions] if self.witness is None else [*self.regions, self.witness]

    def check(self, table: Table, own: str, known: Collection[str]) -> None:
        """Check the change against the table and the `known` Regions. Raises DynamoDBError."""
        agreement = Agreement.of(table)
        if self.kind == "Delete" and len(self.regions) > 1 and not table.strong:
            raise ValidationException(SEVERAL)
        if own in self.regions and self.kind in ("Create", "Delete"):
            raise ValidationException(
                "Cannot add or delete the local region through ReplicaUpdates. Use CreateTable, "
                "DeleteTable, or UpdateTable as required."
            )
        if self.kind == "Create":
            if self.consistency == "STRONG" and agreement is None:
                self._check_beginning(table, own)
            check_known(self.everywhere, known)
        elif agreement is None:
            plain = f"{INVALID}{GUARD} can only be specified for a replica of a global table"
            raise ValidationException(plain if self.kind == GUARD else NOT_FOUND)
        else:
            self._check_members(agreement, table.strong)
        if self.consistency and agreement is not None:
            raise ValidationException(
                "MultiRegionConsistency parameter is unsupported on existing global table"
            )
        if table.strong:
            self._check_strong(table.strong)
        check_at_rest(table)
        for overrides in self.regions.values():
            check_overrides(settings_of(table), overrides)

    def check_keys_named(self, table: Table) -> None:
        """Require a key for each new replica of a table with a customer's key, as DynamoDB does."""
        is_named = all("key:" in overrides for overrides in self.regions.values())
        if self.kind == "Create" and encryption.wanted_name(table) and not is_named:
            raise ValidationException(
                f"{INVALID}KMSMasterKeyId must be specified for each replica."
            )

    def _check_beginning(self, table: Table, own: str) -> None:
        if self.witness == own:
            raise ValidationException(
                "Cannot add a witness in the same region as an existing replica when creating a "
                "global table with MultiRegionConsistency set to STRONG."
            )
        if len(self.everywhere) != 2:
            raise ValidationException(NOT_THREE)
        check_may_be_strong(table)

    def _check_strong(self, group: Strong) -> None:
        if self.kind == "Create":
            raise ValidationException(NO_MORE)
        if self.kind in ("Disassociate", GUARD):
            raise ValidationException(f"Disassociation is not supported for {STRONG_TABLES}.")
        if self.kind == "Delete" and self.witness != group.witness:
            message = "Update table delete operation does not include all witnesses."
            raise ValidationException(message)
        if self.kind == "Delete" and len(self.everywhere) != 2:
            raise ValidationException(ONLY_ONE)

    def _check_members(self, agreement: Agreement, group: Strong | None) -> None:
        members = agreement.me, *agreement.others()
        joined = {each.region for each in members if each.state >= State.ACTIVE}
        witness = group.witness if group else None
        strangers = [each for each in self.regions if each not in joined or each == witness]
        if self.witness is not None and self.witness != witness:
            strangers.append(self.witness)
        if strangers:
            raise ValidationException(
                "Update global table operation failed because one or more replicas were not part "
                "of the global table. Please retry the request without these replicas: "
                f"[{', '.join(strangers)}]."
            )
        if self.kind != "Disassociate" or group:
            return
        if list(self.regions) != [agreement.me.region]:
            raise ValidationException("Only the replica of the local region can be disassociated.")
        if not agreement.get(f"unguarded:{agreement.own}"):
            raise ValidationException(
                "Replica cannot be disassociated because it has disassociation protection enabled. "
                "Disable disassociation protection first."
            )


def check_may_be_strong(table: Table) -> None:
    if table.local_indexes:
        raise ValidationException(f"Local secondary indexes are not supported for {STRONG_TABLES}.")
    if table.expires_by:
        raise ValidationException(NO_TIME_TO_LIVE)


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


def key_by_specification() -> ValidationException:
    return ValidationException(
        "Invalid operation: Customer Managed CMKs on Global Table Version 2019.11.21 replicas "
        "cannot be updated through SSESpecification parameter and can only be updated through "
        "ReplicaUpdates parameter"
    )


def protected(name: str, region: str) -> ValidationException:
    return ValidationException(
        f"Cannot delete table {name} in region {region} because it has deletion protection "
        "enabled. Disable deletion protection first."
    )


def exists_already(name: str) -> ValidationException:
    return ValidationException(
        f"Failed to create a the new replica of table with name: \u2018{name}\u2019 because one or "
        "more replicas already existed as tables."
    )


def parse_replica_update(body: Members) -> ReplicaUpdate | None:
    """Parse a body whose types are checked. Return None if it asks nothing about replicas."""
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
    told = (witnesses[0] if witnesses else None) or {}
    witness = {kind: told[kind].get("RegionName") for kind in _WITNESS if kind in told}
    for kind, region in witness.items():
        violations.require(f"globalTableWitnessUpdates.1.member.{kind.lower()}.regionName", region)
    violations.raise_any()
    if witnesses and not entries:
        raise ValidationException(NO_CHANGE)
    is_strong = consistency == "STRONG"
    if "Create" in witness and not is_strong:
        raise ValidationException(
            "MultiRegionConsistency must be set as STRONG when GlobalTableWitnessUpdates parameter "
            "is present."
        )
    if (is_strong or witnesses) and (wanted_changes(body) or GUARD in body):
        raise ValidationException(
            "Requests that modify replicas or witnesses must not also modify other fields"
        )
    if entries is None:
        if is_strong:
            return ReplicaUpdate("Create", consistency=consistency)
        # Switched off beside another change, it asks for nothing.
        if GUARD not in body or (wanted_changes(body) and not body[GUARD]):
            return None
        _check_alone("DisassociationProtection", bool(wanted_changes(body)))
        return ReplicaUpdate(GUARD, is_guarded=body[GUARD])
    if (witnesses and not witness) or not all(_ACTIONS.keys() & (entry or {}) for entry in entries):
        raise ValidationException(
            "There are no actions specified in the Replica Update Action of the request."
        )
    _check_alone("Replica", bool(wanted_changes(body)) or GUARD in body)
    kind, regions = actions.popitem()
    if actions or witness.keys() - {kind}:
        raise ValidationException(
            "Update table operation with more than one type of replica actions not allowed."
        )
    if witness.get(kind) in regions or (is_strong and len(regions) < len(entries)):
        raise ValidationException("Cannot target multiple regions with the same action")
    if len(regions) > 1 and kind == "Create" and not is_strong:
        raise ValidationException(SEVERAL)
    return ReplicaUpdate(kind, regions, consistency=consistency, witness=witness.get(kind))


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
    violations.length(f"{path}.kMSMasterKeyId", found["key:"], 1, encryption.KEY_CHARACTERS_MAX)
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
