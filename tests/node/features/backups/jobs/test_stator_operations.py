"""Client tokens, dry runs and the state of the archive."""

from __future__ import annotations

import asyncio

import pytest

from stator_node.features.backups.jobs.item_sinks import LocalSink
from support.backups.archived_table import away
from support.backups.restoring import ITEMS, LATEST, in_small_steps, with_music
from support.one_node import item, table_body


@with_music
async def test_a_token_gives_one_backup_and_one_restore_also_after_a_restart(music):
    backup = {"TableName": "Music", "BackupName": "nightly", "ClientToken": "t"}
    restore = LATEST | {"ClientToken": "t"}
    twice = (music.call("StatorCreateBackup", **backup) for _ in range(2))
    made, _ = await asyncio.gather(*twice, return_exceptions=True)
    begun, again = await asyncio.gather(music.restore(**restore), music.restore(**restore))
    await music.restart()
    await music.check_copy()

    available = made["BackupDetails"] | {"BackupStatus": "AVAILABLE"}
    assert await music.call("StatorCreateBackup", **backup) == {"BackupDetails": available}
    assert len((await music.call("ListBackups"))["BackupSummaries"]) == 2
    assert begun["TargetTableId"] == again["TargetTableId"] == music.tables["Copy"].table_id
    assert (await music.restore(**restore))["Status"] == "COMPLETED"
    assert "Mismatch" in await music.refusal("StatorCreateBackup", **backup | {"BackupName": "abc"})
    assert "Mismatch" in await music.refusal("StatorRestore", TargetTableName="Other", **restore)
    of_table = restore | {"TargetTableName": "Copy", "SourceTableId": begun["SourceTableId"]}
    assert (await music.call("StatorRestore", **of_table))["Restore"]["Status"] == "COMPLETED"
    assert "Mismatch" in await music.refusal("StatorRestore", **of_table | {"SourceTableId": "x"})


@with_music
async def test_a_dry_run_judges_and_makes_nothing(music):
    dry = LATEST | {"DryRun": True}
    shown = await music.restore(**dry)

    assert (shown["Status"], shown["TableDefinition"]["TableName"]) == ("FEASIBLE", "Copy")
    assert (
        list(music.tables) == ["Music"] and len(music.process.archive_manager.retained_points) == 1
    )
    assert "already exists" in await music.refusal("StatorRestore", TargetTableName="Music", **dry)
    assert "Give either" in await music.refusal("StatorRestore", BackupArn=music.arn, **dry)


@with_music
async def test_a_restore_gives_way_to_clients_unless_it_is_at_full_speed(music):
    write, now, took = LocalSink.write, asyncio.get_running_loop().time, {}

    async def slowly(*arguments):
        await asyncio.sleep(0.04)
        await write(*arguments)

    async def serve():
        while True:
            await music.call("PutItem", TableName="Other", Item=item())
            await asyncio.sleep(0.01)

    await music.call("CreateTable", **table_body("Other"))
    await music.until(lambda: music.tables["Other"].status == "ACTIVE")
    serving = asyncio.create_task(serve())
    with pytest.MonkeyPatch.context() as patch:
        in_small_steps(patch)
        patch.setattr(LocalSink, "write", slowly)
        for name, more in {"Paced": {}, "Fast": {"FullSpeed": True}}.items():
            began = now()
            await music.restore(name, **LATEST, **more)
            await music.check_copy(name)
            took[name] = now() - began
    serving.cancel()

    assert took["Paced"] - took["Fast"] > 3 * 0.04 * len(ITEMS)


@with_music
async def test_a_store_that_is_away_is_reported_with_the_lag(music):
    music.archive.before = away
    await music.call("PutItem", TableName="Music", Item=item())
    await asyncio.sleep(30)

    shown = await music.call("StatorDescribeArchive")
    assert shown["Trouble"]["Reason"] == "StoreAway" and shown["Tables"][0]["LagSeconds"] > 20
    assert (await music.refusal("StatorListArchive")).startswith("ServiceUnavailable")
