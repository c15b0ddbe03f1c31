"""Which pool of an archive is restored, and from what."""

import asyncio

import pytest

from stator_node.engine.object_store.bucket import KeyMissing, StoreFailed
from support import virtual_hosts
from support.access.access_policies import deny, document
from support.backups.archived_node import hours_pass
from support.backups.archived_pool import ArchivedPool, in_virtual_time


@in_virtual_time
async def test_of_several_pools_with_tables_none_is_guessed():
    first = ArchivedPool()
    assert "no other pool than this one" in await first.refusal("StatorRestoreAll")
    await first.make("Ann")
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

    for body in ({}, {"DryRun": True}):
        refusal = await pool.refusal("StatorRestoreAll", **body)
        assert ("no items of Bob," in refusal, "--allow-empty" in refusal) == (True, True)
    assert pool.tables == {}
    tables = (await pool.restore_all(AllowEmpty=True))["Tables"]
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


@in_virtual_time
async def test_a_pool_that_cannot_be_read_is_named_because_it_may_be_a_successor():
    async def lacks_key(verb, name):
        if verb == "get" and second.owner in name:
            raise KeyMissing("it needs the key 1f")

    first = await ArchivedPool().make("Ann")
    second = await (await first.lose()).make("Bob")
    pool = await second.lose()
    assert (await pool.ask(DryRun=True, Owner=first.owner))["Warnings"] == []

    pool.archive.before = lacks_key
    (warning,) = (await pool.ask(DryRun=True, Owner=first.owner))["Warnings"]
    assert second.owner in warning


DENYING = document(deny("dynamodb:Scan", Principal="*"))


async def guarded_and_written(old, by):
    """Deny something just after a record was stored, and then write an item."""
    await asyncio.sleep(20)
    old.iam("CreateUser", UserName="teller")
    count = len(old.names("records/"))
    while len(old.names("records/")) == count:  # noqa: ASYNC110  # Nothing announces it.
        await asyncio.sleep(0.01)
    await old.put("Ann", "open")
    await asyncio.sleep(0.1)
    if by == "table":
        await old.call("PutResourcePolicy", ResourceArn=old.tables["Ann"].arn, Policy=DENYING)
    else:
        old.iam("DeleteUser", UserName="teller")
    await asyncio.sleep(0.1)
    await old.put("Ann", "secret")
    await asyncio.sleep(0.1)


def is_guarded(pool):
    return bool(pool.tables["Ann"].policies) or not pool.users


async def without_records(verb, name):
    if verb == "put" and name.startswith("records/"):
        raise StoreFailed("the store does not answer")


@pytest.mark.parametrize("by", ["table", "account"])
@virtual_hosts.in_virtual_time
async def test_the_latest_items_are_none_that_an_unarchived_change_would_guard(by):
    await guarded_and_written(old := await ArchivedPool().make("Ann"), by)
    await old.call("DescribeContinuousBackups", TableName="Ann")  # The store has the items now.
    pool = await old.lose(after=0)

    assert (await pool.restore_all())["Warnings"] == []
    assert (await pool.keys("Ann"), is_guarded(pool)) == (["first", "open"], False)


@pytest.mark.parametrize("by", ["table", "account"])
@virtual_hosts.in_virtual_time
async def test_a_time_has_the_changes_before_it_that_were_archived_after_it(by):
    await guarded_and_written(old := await ArchivedPool().make("Ann"), by)
    then = old.now()
    pool = await old.lose()

    assert (await pool.restore_all(RestoreDateTime=then))["Warnings"] == []
    assert (await pool.keys("Ann"), is_guarded(pool)) == (["first", "open", "secret"], True)


@virtual_hosts.in_virtual_time
async def test_a_time_amid_the_changes_of_one_record_is_put_back_before_them():
    await guarded_and_written(old := await ArchivedPool().make("Ann"), "table")
    then = old.now()
    await asyncio.sleep(0.1)
    old.iam("CreateUser", UserName="intruder")
    pool = await old.lose()

    warning = (await pool.restore_all(RestoreDateTime=then))["Warnings"][0]
    assert warning.startswith("The archive of the settings, policies and users ends at")
    assert (await pool.keys("Ann"), pool.users) == (["first", "open"], ["teller"])
    assert (await pool.restore_all("again", RestoreDateTime=then))["Status"] == "COMPLETED"


@virtual_hosts.in_virtual_time
async def test_a_change_that_a_crash_kept_from_the_archive_is_not_passed_by_a_time():
    await guarded_and_written(old := await ArchivedPool().make("Ann"), "table")
    then = old.now()
    await asyncio.sleep(0.1)
    await old.restart()
    pool = await old.lose()

    assert (await pool.restore_all(RestoreDateTime=then))["Warnings"]
    assert (await pool.keys("Ann"), is_guarded(pool)) == (["first"], True)


@virtual_hosts.in_virtual_time
async def test_a_restart_and_hours_at_rest_put_no_instant_back():
    await guarded_and_written(old := await ArchivedPool().make("Ann"), "table")
    await asyncio.sleep(8)
    then = old.now()
    await asyncio.sleep(1)
    await old.restart()
    await hours_pass(2)
    pool = await old.lose()

    at_time, latest = [await pool.ask(DryRun=True, **it) for it in ({"RestoreDateTime": then}, {})]
    assert at_time["Warnings"] == latest["Warnings"] == []
    assert at_time["RestoreDateTime"] == pytest.approx(then, abs=0.002)
    assert latest["RestoreDateTime"] > then + 3000


@virtual_hosts.in_virtual_time
async def test_settings_that_are_over_a_minute_behind_are_named_and_hold_the_items_back():
    await guarded_and_written(old := await ArchivedPool().make("Ann"), "table")
    old.archive.before = without_records
    await asyncio.sleep(90)
    await old.put("Ann", "late")
    pool = await old.lose()

    warning = (await pool.restore_all())["Warnings"][0]
    assert "Table Ann alone could be restored up to" in warning
    assert await pool.keys("Ann") == ["first", "open"]
