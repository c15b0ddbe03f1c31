"""CreateBackup, DescribeBackup, DeleteBackup. A backup is a retained point with a note.

The note has `backup`, the BackupDescription at its creation, and maybe `token`. So the store alone
can describe it. Errors are in DynamoDB's words and order (captured 2026-10).
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Any

from xxhash import xxh3_128_hexdigest

from stator_core.errors import AccessDeniedException, BackupNotFoundException, ValidationException
from stator_core.features.backups.archive.timelines import RetainedPoint
from stator_core.features.backups.requests.members import invalid, only, required_arn, shown_time
from stator_core.features.backups.requests.wholeness import warning
from stator_core.json_types import Members
from stator_core.limits import SYSTEM_BACKUP_SECONDS
from stator_core.model.replicas.lacking import lack_of
from stator_core.model.tables.arn import dated_arn, parse_dated_arn
from stator_core.model.tables.description import (
    TableStatistics,
    description,
    index_members,
    milliseconds,
)
from stator_core.model.tables.replication import Lack
from stator_core.model.tables.table import Table
from stator_core.requests.members.constraints import Violations
from stator_core.requests.members.shapes import STRING, Structure, check
from stator_core.requests.tables.members import read_table_name

CREATE_SHAPE = Structure("CreateBackupInput", {"TableName": STRING, "BackupName": STRING})
ARN_SHAPE = Structure("DescribeBackupInput", {"BackupArn": STRING})
_AWS_REGION = re.compile(
    r"(af|ap|ca|cn|eu|eusc|il|me|mx|sa|us)(-[a-z]+)?-(north|south|east|west|central){1,2}-[1-9]"
)


@dataclass(frozen=True, slots=True)
class Backup:
    pin: RetainedPoint

    def __getitem__(self, member: str) -> Any:
        """Return a member of the BackupDetails that never changes."""
        return self.pin.note["backup"]["BackupDetails"][member]

    @property
    def arn(self) -> str:
        return str(self["BackupArn"])

    @property
    def is_system(self) -> bool:
        return bool(self["BackupType"] == "SYSTEM")

    @property
    def lack(self) -> Lack | None:
        """Why its table lacked items when it was taken."""
        return lack_of(self.pin.table)

    def has_expired(self, now: float) -> bool:
        return self.is_system and self["BackupExpiryDateTime"] <= now

    def details(self, status: str | None = None) -> Members:
        status = status or ("AVAILABLE" if self.pin.whole_at else "CREATING")
        details = self.pin.note["backup"]["BackupDetails"]
        return {**details, "BackupStatus": status, **warning(self.lack)}

    def answer(self, status: str | None = None, *, encrypts: bool = True) -> Members:
        """Where nothing is encrypted, a stored SSEDescription only says what a table asked for."""
        described = {**self.pin.note["backup"], "BackupDetails": self.details(status)}
        if not encrypts:
            features = described["SourceTableFeatureDetails"] = {
                **described["SourceTableFeatureDetails"]
            }
            features.pop("SSEDescription", None)
        return {"BackupDescription": described}

    def summary(self) -> Members:
        source = self.pin.note["backup"]["SourceTableDetails"]
        return only(source, "TableName", "TableId", "TableArn") | self.details()

    def check_deletable(self) -> None:
        if self.is_system:
            raise invalid(
                f"User is not allowed to delete the system backup with arn {self.arn}. It will "
                f"automatically expire on {shown_time(self['BackupExpiryDateTime'])}"
            )


def among(retained_points: Iterable[RetainedPoint]) -> list[Backup]:
    return [Backup(pin) for pin in retained_points if "backup" in pin.note]


def pin_name(arn: str) -> str:
    """Return the name of a backup's retained point.

    It is a hash, because the names of objects are not encrypted and must not reveal the table.
    """
    return f"backup-{xxh3_128_hexdigest(arn.encode())}"


def parse_create(body: Members) -> tuple[str, str]:
    """Check CreateBackup, and return the names of the table and of the backup."""
    check(body, CREATE_SHAPE)
    table_name, violations = read_table_name(body), Violations()
    violations.require("backupName", body.get("BackupName"))
    if "BackupName" in body:
        violations.name("backupName", body["BackupName"], both=True)
    violations.raise_any()
    return table_name, body["BackupName"]


def parse_arn(body: Members) -> str:
    check(body, ARN_SHAPE)
    if parse_dated_arn(required_arn(body, "BackupArn"), "backup") is None:
        raise ValidationException("Invalid Backup ARN")
    return str(body["BackupArn"])


def find(
    retained_points: Mapping[str, RetainedPoint], text: str, account: str, region: str, now: float
) -> Backup:
    """Return the backup of a parsed ARN, or raise DynamoDB's error.

    A backup that exists is found whatever Region and account its ARN names.
    """
    pin = retained_points.get(pin_name(text))
    if pin is not None and not Backup(pin).has_expired(now):
        return Backup(pin)
    arn = parse_dated_arn(text, "backup")
    assert arn is not None
    if not arn.is_valid or not (arn.region == region or _AWS_REGION.fullmatch(arn.region)):
        raise invalid("BackupArn is not valid")
    if arn.account != account:
        raise AccessDeniedException("Access is denied")
    raise BackupNotFoundException(f"Backup not found: {text}")


def described(
    table: Table, statistics: TableStatistics, name: str, now: float, digits: str
) -> Members:
    """Return the BackupDescription of a new backup, without its status. `digits` end its ARN."""
    shown, now = description(table, statistics), milliseconds(now)
    copied = "TableName", "TableId", "TableArn", "TableSizeBytes", "ItemCount", "KeySchema"
    return {
        "BackupDetails": {
            "BackupArn": dated_arn(table.arn, "backup", now, digits),
            "BackupName": name,
            "BackupType": "USER",
            "BackupSizeBytes": statistics.size_bytes,
            "BackupCreationDateTime": now,
        },
        "SourceTableDetails": {
            **only(shown, *copied),
            "TableCreationDateTime": shown["CreationDateTime"],
            **throughput_of(shown),
            "BillingMode": table.billing_mode,
        },
        "SourceTableFeatureDetails": features_of(table),
    }


def described_at_deletion(table: Table, statistics: TableStatistics, now: float) -> Members:
    backup = described(table, statistics, f"{table.name}$DeletedTableBackup", now, "00000000")
    expiry = milliseconds(now + SYSTEM_BACKUP_SECONDS)
    backup["BackupDetails"] |= {"BackupType": "SYSTEM", "BackupExpiryDateTime": expiry}
    return backup | {"SourceTableFeatureDetails": {}}


def recounted(described: Members, statistics: TableStatistics) -> Members:
    """Return a BackupDescription with later figures of the same state."""
    size, count = statistics.size_bytes, statistics.item_count
    source = described["SourceTableDetails"] | {"TableSizeBytes": size, "ItemCount": count}
    details = described["BackupDetails"] | {"BackupSizeBytes": size}
    return described | {"BackupDetails": details, "SourceTableDetails": source}


def features_of(table: Table) -> Members:
    """Return the SourceTableFeatureDetails of a backup of this table."""
    shown = description(table.changed(change_under_way=None))
    features = only(shown, "SSEDescription")
    for kind in ("LocalSecondaryIndexes", "GlobalSecondaryIndexes"):
        for index in shown.get(kind, ()):
            if index.get("IndexStatus") != "DELETING":
                told = only(index, "IndexName", "KeySchema", "Projection") | throughput_of(index)
                features.setdefault(kind, []).append(told)
    if vectors := [index_members(it) for it in table.vector_indexes if it.status != "DELETING"]:
        features["VectorIndexes"] = vectors
    if "StreamSpecification" in shown:
        features["StreamDescription"] = shown["StreamSpecification"]
    if table.expires_by is not None:
        setting = {"TimeToLiveStatus": "ENABLED", "AttributeName": table.expires_by}
        features["TimeToLiveDescription"] = setting
    return features


def throughput_of(shown: Members) -> Members:
    """Return the units and maxima of a described table or index, as a request would have them."""
    told = only(shown, "OnDemandThroughput")
    if units := shown.get("ProvisionedThroughput"):
        told["ProvisionedThroughput"] = only(units, "ReadCapacityUnits", "WriteCapacityUnits")
    return told
