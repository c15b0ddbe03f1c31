"""What backups, restores, exports and imports need. Backups and jobs are found by exact ARNs."""

from __future__ import annotations

from typing import Final

from stator_core.permissions.needs import Body, Ground, Need, Reader
from stator_core.permissions.tables import on_all, on_named, on_named_or_each, table_name
from stator_core.requests.backups import backup, recovery, restore
from stator_core.requests.members.shapes import check
from stator_core.requests.transfers import export_table, import_table, lookups
from stator_core.requests.transfers.members import table_name_in
from stator_core.tables.arn import table_arn

# Who restores must be allowed all of these on the new table, as at AWS.
ON_TARGET: Final = (
    "Scan", "Query", "GetItem", "PutItem", "UpdateItem", "DeleteItem", "BatchWriteItem",
)  # fmt: skip


def _on_backup(action: str) -> Reader:
    return lambda body, _: [Need(f"dynamodb:{action}", backup.parse_arn(body))]


def _on_target(body: Body, ground: Ground) -> list[Need]:
    arn = table_arn(ground.region, ground.account, body["TargetTableName"])
    return [Need(f"dynamodb:{action}", arn) for action in ON_TARGET]


def _from_backup(body: Body, ground: Ground) -> list[Need]:
    arn = restore.parse_from_backup(body)
    return [Need("dynamodb:RestoreTableFromBackup", arn), *_on_target(body, ground)]


def _to_point(body: Body, ground: Ground) -> list[Need]:
    name, _ = restore.parse_to_point(body, ground.account, ground.region)
    return [*_on_target(body, ground), ground.on_table("RestoreTableToPointInTime", name)]


def _own_restore(body: Body, ground: Ground) -> list[Need]:
    """A table that is gone, or another cluster's, has no ARN here by which to deny it."""
    if body.get("BackupArn") is not None:
        return _from_backup(body, ground)
    return [*_to_point(body, ground), Need("dynamodb:StatorRestore", "*")]


def _list_backups(body: Body, ground: Ground) -> list[Need]:
    name = "*" if body.get("TableName") is None else table_name(body)
    return [Need("dynamodb:ListBackups", f"{ground.arn(name)}/backup/*")]


def _export(body: Body, ground: Ground) -> list[Need]:
    asked = export_table.parse(body)
    name = table_name_in(asked["TableArn"], ground.account)
    prefix = asked.get("S3Prefix")
    folder = f"{prefix.removesuffix('/')}/AWSDynamoDB/" if prefix else "AWSDynamoDB/"
    writing = _in_bucket("PutObject", asked["S3Bucket"], folder)
    return [ground.on_table("ExportTableToPointInTime", name), writing]


def _import(body: Body, ground: Ground) -> list[Need]:
    asked = import_table.parse(body)
    arn = table_arn(ground.region, ground.account, table_name(asked[import_table.TABLE]))
    source = asked["S3BucketSource"]
    reading = _in_bucket("GetObject", source["S3Bucket"], source.get("S3KeyPrefix", ""))
    return [Need("dynamodb:ImportTable", arn), reading]


def _in_bucket(action: str, bucket: str, prefix: str) -> Need:
    """The server's own key reads and writes buckets. Without this, any export could be imported."""
    return Need(f"s3:{action}", f"arn:aws:s3:::{bucket}/{prefix}*")


def _on_job(kind: str) -> Reader:
    action = f"dynamodb:Describe{kind.title()}"
    return lambda body, ground: [Need(action, lookups.described_arn(body, kind, ground.account))]


def _list_jobs(action: str) -> Reader:
    def read(body: Body, ground: Ground) -> list[Need]:
        check(body, lookups.LIST_EXPORTS if action == "ListExports" else lookups.LIST_IMPORTS)
        if "TableArn" not in body:
            return [Need(f"dynamodb:{action}", "*")]
        return [ground.on_table(action, table_name_in(body["TableArn"], ground.account))]

    return read


_CREATE: Final = on_named("CreateBackup", lambda body: backup.parse_create(body)[0])
READERS: Final[dict[str, Reader]] = {
    "CreateBackup": _CREATE,
    "DescribeBackup": _on_backup("DescribeBackup"),
    "DeleteBackup": _on_backup("DeleteBackup"),
    "ListBackups": _list_backups,
    "DescribeContinuousBackups": on_named("DescribeContinuousBackups", recovery.parse_describe),
    "UpdateContinuousBackups": on_named(
        "UpdateContinuousBackups", lambda body: recovery.parse_update(body)[0]
    ),
    "RestoreTableFromBackup": _from_backup,
    "RestoreTableToPointInTime": _to_point,
    "ExportTableToPointInTime": _export,
    "DescribeExport": _on_job("export"),
    "ListExports": _list_jobs("ListExports"),
    "ImportTable": _import,
    "DescribeImport": _on_job("import"),
    "ListImports": _list_jobs("ListImports"),
    "StatorCreateBackup": _CREATE,
    "StatorRestore": _own_restore,
    "StatorCancelRestore": on_named("DeleteTable"),
    "StatorRehearse": on_named("StatorRehearse"),
    "StatorDescribeArchive": on_all("StatorDescribeArchive"),
    "StatorListArchive": on_named_or_each("StatorListArchive"),
}
