"""A table's recovery, backups and exports; and those of all tables, also of deleted ones."""

from __future__ import annotations

from aiohttp import web

from stator_core.json_types import Json
from stator_node.features.console.client.api import Refused
from stator_node.features.console.tables import archive, fields
from stator_node.features.console.tables.parts import back, described, parts, tab
from stator_node.features.console.web.visit import Routes, Visit, url

routes = Routes()


@routes.get("/tables/{table}/backups")
async def of_table(visit: Visit) -> web.Response:
    table = await described(visit)
    found = await parts(
        recovery=_recovery(visit),
        backups=archive.backups(visit, visit.table),
        exports=archive.exports(visit, table["TableArn"]),
        archive=visit.api("StatorDescribeArchive"),
    )
    return await tab(visit, "backups/tab.html", table, **found)


@routes.post("/tables/{table}/backups/recovery")
async def set_recovery(visit: Visit) -> web.Response:
    days = None if "off" in visit.fields else fields.count(visit, "days", "The number of days")
    if days is None or days < (await _recovery(visit)).get("RecoveryPeriodInDays", 0):
        visit.confirm(visit.table)
    wanted: Json = {"PointInTimeRecoveryEnabled": days is not None}
    wanted |= {} if days is None else {"RecoveryPeriodInDays": days}
    await visit.api(
        "UpdateContinuousBackups", TableName=visit.table, PointInTimeRecoverySpecification=wanted
    )
    return back(visit, "backups", f"Point-in-time recovery is {'on' if days else 'off'}.")


@routes.post("/tables/{table}/backups/restore")
async def restore_to_second(visit: Visit) -> web.Response:
    target, at = visit.required("target", "The new table's name"), _chosen_second(visit)
    await visit.api(
        "RestoreTableToPointInTime",
        SourceTableName=visit.table,
        TargetTableName=target,
        RestoreDateTime=at,
        UseLatestRestorableTime=at is None or None,
    )
    return _to_restored(visit, target)


@routes.post("/tables/{table}/backups")
async def create(visit: Visit) -> web.Response:
    name = visit.required("name", "The backup's name")
    made = await visit.api("CreateBackup", TableName=visit.table, BackupName=name)
    said = "is incomplete" if "Warning" in made["BackupDetails"] else "has all writes up to now"
    return back(visit, "backups", f"The backup {name} {said}.")


@routes.post("/tables/{table}/backups/export")
async def export(visit: Visit) -> web.Response:
    bucket, _, folder = visit.required("bucket", "The bucket").removeprefix("s3://").partition("/")
    prefix = "/".join(filter(None, (folder.strip("/"), visit.text("prefix").strip().strip("/"))))
    await visit.api(
        "ExportTableToPointInTime",
        TableArn=(await described(visit))["TableArn"],
        S3Bucket=bucket,
        S3Prefix=prefix or None,
        ExportFormat=visit.text("format", "DYNAMODB_JSON"),
        ExportTime=_chosen_second(visit),
    )
    return back(visit, "backups", f"The export to {bucket} has begun.")


@routes.get("/backups")
async def of_all(visit: Visit) -> web.Response:
    found = await parts(
        backups=_matching(visit, visit.text("table").strip()),
        exports=archive.exports(visit, None),
        archive=visit.api("StatorDescribeArchive"),
    )
    return visit.page("backups/all.html", 200, **found)


@routes.get("/backups/backup")
async def backup(visit: Visit) -> web.Response:
    return visit.page("backups/backup.html", backup=await _backup(visit))


@routes.post("/backups/restore")
async def restore(visit: Visit) -> web.Response:
    target = visit.required("target", "The new table's name")
    await visit.api("RestoreTableFromBackup", BackupArn=visit.text("arn"), TargetTableName=target)
    return _to_restored(visit, target)


@routes.post("/backups/delete")
async def delete(visit: Visit) -> web.Response:
    found = await _backup(visit)
    visit.confirm(found["SourceTableDetails"]["TableName"])
    await visit.api("DeleteBackup", BackupArn=found["BackupDetails"]["BackupArn"])
    return visit.done("/backups", f"The backup {found['BackupDetails']['BackupName']} was deleted.")


async def _matching(visit: Visit, search: str) -> Json:
    try:
        return await archive.backups(visit, None, search)
    except Refused as refused:
        if not (refused.is_denied and search):
            raise
        return await archive.backups(visit, search)  # Those of one table may be allowed.


async def _recovery(visit: Visit) -> Json:
    answer = await visit.api("DescribeContinuousBackups", TableName=visit.table)
    found: Json = answer["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]
    return found


async def _backup(visit: Visit) -> Json:
    answer = await visit.api("DescribeBackup", BackupArn=visit.required("arn", "The backup"))
    found: Json = answer["BackupDescription"]
    return found


def _chosen_second(visit: Visit) -> float | None:
    """Return the time that the form has chosen, or None for the latest."""
    return fields.second(visit, "time") if visit.text("when") == "chosen" else None


def _to_restored(visit: Visit, target: str) -> web.Response:
    notice = "The restore has begun. It copies no stream, time to live, tags or recovery."
    return visit.done(url("tables", target), notice)
