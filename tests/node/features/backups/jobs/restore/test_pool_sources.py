"""Which pool of an archive is restored, and from what."""

import asyncio

from stator_node.engine.object_store.bucket import KeyMissing
from support.backups.archived_pool import ArchivedPool, in_virtual_time


@in_virtual_time
async def test_of_several_pools_with_tables_none_is_guessed():
    first = await ArchivedPool().make("Ann")
    await asyncio.sleep(8)
    assert "no other pool than this one" in await first.refusal("StatorRestoreAll")
    without_tables = await first.lose()
    without_tables.iam("CreateUser", UserName="teller")
    second = await without_tables.lose()
    assert (await second.ask(DryRun=True))["Owner"] == first.owner
    await second.make("Bob", recovery=False)
    pool = await second.lose()

    refusal = await pool.refusal("StatorRestoreAll")
    assert all(f"{each.owner} (a test; tables: " in refusal for each in (first, second))
    assert f"no other pool {'0' * 32}" in await pool.refusal("StatorRestoreAll", Owner="0" * 32)
    await pool.restore_all(Owner=first.owner)
    assert (list(pool.tables), pool.users) == (["Ann"], [])


@in_virtual_time
async def test_a_table_without_recovery_comes_from_its_newest_backup_or_is_empty():
    old = await ArchivedPool().make("Ann", "Bob", recovery=False)
    for name in ("older", "newer"):
        await old.put("Ann", name)
        await old.call("CreateBackup", TableName="Ann", BackupName=name)
        await asyncio.sleep(8)
    await old.put("Ann", "lost")
    pool = await old.lose()

    tables = (await pool.restore_all())["Tables"]
    assert [(it["Source"], "Warning" in it) for it in tables] == [("BACKUP", True), ("EMPTY", True)]
    assert (await pool.keys("Ann"), await pool.keys("Bob")) == (["first", "newer", "older"], [])
    assert [each.recovery_days for each in pool.tables.values()] == [0, 0]


@in_virtual_time
async def test_whichever_object_lacks_its_key_is_named():
    old = await ArchivedPool().make("Ann")
    await old.put("Ann", "second")
    pool = await old.lose()
    for part in ("records/", "lines/", "/bases/", "/slices/", "/changes/"):

        async def lacks_key(verb, name, part=part):
            if verb == "get" and part in name:
                raise KeyMissing(f"{part} needs the key 1f")

        pool.archive.before = lacks_key
        assert f"{part} needs the key 1f" in await pool.refusal("StatorRestoreAll")
    assert pool.tables == {}
