"""What backups, restores, exports and imports need. Backups and jobs are found by exact ARNs."""

from __future__ import annotations

from typing import Final

from stator_core.permissions.needs import ON_ITEMS, Body, Ground, Need, Reader, implied
from stator_core.permissions.tables import on_all, on_named, on_named_or_each, table_name
from stator_core.requests.backups import backup, recovery, restore
from stator_core.requests.members.shapes import check
from stator_core.requests.transfers import export_table, import_table, lookups
from stator_core.requests.transfers.members import table_name_in
from stator_core.tables.arn import region_of


def _on_backup(action: str) -> Reader:
    return lambda body, _: [Need(f"dynamodb:{action}", backup.parse_arn(body))]


def _on_target(body: Body, ground: Ground) -> list[Need]:
    """Who restores must be allowed to read and write the new table, as at AWS."""
    name = body["TargetTableName"]
    return [need for action in ON_ITEMS for need in ground.on_new_table(action, name)]


def _from_backup(body: Body, ground: Ground) -> list[Need]:
    action, arn = "RestoreTableFromBackup", restore.parse_from_backup(body)
    new = implied(*ground.on_new_table(action, body["TargetTableName"]))
    return [Need(f"dynamodb:{action}", arn), *_on_target(body, ground), *new]


def _to_point(body: Body, ground: Ground) -> list[Need]:
    action, arn = "RestoreTableToPointInTime", body.get("SourceTableArn")
    name, _ = restore.parse_to_point(body, ground.account, ground.signed)
    if ground.has_regions and arn is not None and ground.is_foreign(arn):
        return [*_on_target(body, ground), ground.on_replica(action, name, region_of(arn))]
    return [*_on_target(body, ground), ground.on_table(action, name)]


def _own_restore(body: Body, ground: Ground) -> list[Need]:
    """A table that is gone, or another cluster's, has no ARN here by which to deny it."""
    if body.get("BackupArn") is not None:
        return _also("StatorRestore", _from_backup)(body, ground)
    needs = _also("StatorRestore", _to_point)(body, ground)
    return [*needs, Need("dynamodb:StatorRestore", "*")]


def _also(operation: str, read: Reader) -> Reader:
    """One of Stator's that is judged as AWS's: a Deny of its own name stops it too."""

    def needs_of(body: Body, ground: Ground) -> list[Need]:
        needs = read(body, ground)
        own = {need.resource: need.of_action(f"dynamodb:{operation}") for need in needs}
        return needs + implied(*own.values())

    return needs_of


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
    source = asked["S3BucketSource"]
    reading = _in_bucket("GetObject", source["S3Bucket"], source.get("S3KeyPrefix", ""))
    return [*ground.on_new_table("ImportTable", table_name(asked[import_table.TABLE])), reading]


def _in_bucket(action: str, bucket: str, prefix: str) -> Need:
    """The server's own key reads and writes buckets. Its job judges each object: `requester.py`."""
    return Need(f"s3:{action}", f"arn:aws:s3:::{bucket}/{prefix}*")


def _on_job(kind: str) -> Reader:
    action = f"dynamodb:Describe{kind.title()}"
    return lambda body, ground: [Need(action, lookups.described_arn(body, kind, ground.account))]


def _cancel(kind: str, like: str) -> Reader:
    """It is judged on the job's table, `like` one of AWS's actions."""

    def read(body: Body, ground: Ground) -> list[Need]:
        arn = lookups.described_arn(body, kind, ground.account)
        return [ground.on_table(like, arn.split("/")[1]), *implied(Need(f"dynamodb:{like}", arn))]

    return _also(f"StatorCancel{kind.title()}", read)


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
    "StatorCreateBackup": _also("StatorCreateBackup", _CREATE),
    "StatorRestore": _own_restore,
    "StatorCancelRestore": _also("StatorCancelRestore", on_named("DeleteTable")),
    "StatorCancelExport": _cancel("export", "ExportTableToPointInTime"),
    "StatorCancelImport": _cancel("import", "DeleteTable"),
    "StatorCancelRehearsal": _also("StatorCancelRehearsal", on_named("StatorRehearse")),
    "StatorRehearse": on_named("StatorRehearse"),
    "StatorDescribeArchive": on_all("StatorDescribeArchive"),
    "StatorListArchive": on_named_or_each("StatorListArchive"),
}
