"""On-demand backups, and switching recovery on."""

from __future__ import annotations

import asyncio

import pytest

from stator_node.features.backups.jobs import table_backups
from support.backups.archived_table import away
from support.backups.restoring import with_music
from support.one_node import item, table_body


@with_music
async def test_a_table_whose_key_is_disabled_begins_no_recovery(music):
    music.process.catalog.keys_away = {""}
    await music.set_recovery(True)
    await music.set_recovery(False)

    wanted = {"PointInTimeRecoveryEnabled": True}
    assert "KMS key disabled" in await music.refusal(
        "UpdateContinuousBackups", TableName="Music", PointInTimeRecoverySpecification=wanted
    )


@with_music
async def test_a_backup_says_why_it_waits_and_fails_unless_its_table_is_being_deleted(music):
    await music.process.create(table_body("Other"))
    music.archive.before = away
    await music.call("PutItem", TableName="Music", Item=item(b=1))
    for name in ("Music", "Other"):
        await music.call("CreateBackup", TableName=name, BackupName="late")
    await music.call("DeleteTable", TableName="Other")
    with pytest.MonkeyPatch.context() as shorter:
        shorter.setattr(table_backups, "ARCHIVE_WAIT_SECONDS_MAX", 20)
        await asyncio.sleep(45)

    shown = await music.call("StatorDescribeArchive")
    (failed,), (waiting,) = shown["FailedBackups"], shown["Jobs"]
    assert "/Music/" in failed["BackupArn"] and "waited too long" in failed["Message"]
    assert waiting["TableName"] == "Other" and "does not answer" in waiting["Message"]
    assert music.process.catalog.kept()
    await music.call("DeleteBackup", BackupArn=waiting["Id"])
    await music.until(lambda: not music.process.catalog.kept())


@with_music
async def test_no_moment_is_retained_before_a_new_timeline_has_begun(music):
    table = music.give_up_timeline()
    asked = {"TableArn": table.arn, "S3Bucket": "harbour"}

    assert "ServiceUnavailable" in await music.refusal("ExportTableToPointInTime", **asked)
    await asyncio.sleep(2)
    assert await music.call("ExportTableToPointInTime", **asked)
