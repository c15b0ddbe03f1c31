"""When the control records are written to the archive, and how long they stay."""

import asyncio

from support.archived_node import hours_pass
from support.archived_pool import ArchivedPool, in_virtual_time
from support.archived_table import away
from support.memory_store import at_once


@in_virtual_time
async def test_they_are_written_when_they_change_and_when_the_store_is_back():
    pool = ArchivedPool()
    await asyncio.sleep(10)
    assert pool.archive.objects == {}
    pool.iam("CreateUser", UserName="ann")
    await hours_pass(3)
    assert len(pool.names("records/")) == 1

    pool.archive.before = away
    pool.iam("CreateUser", UserName="bob")
    await asyncio.sleep(5)
    assert pool.process.archive_manager.status()["trouble"]["reason"] == "StoreAway"
    pool.archive.before = at_once
    await asyncio.sleep(5)
    assert len(pool.names("records/")) == 2
    assert pool.process.archive_manager.status()["trouble"] is None

    pool.archive.objects.clear()
    await hours_pass(1)
    new = await pool.lose()
    await new.restore_all()
    assert new.users == ["ann", "bob"]


@in_virtual_time
async def test_the_last_one_counts_though_the_clock_has_gone_back():
    pool = ArchivedPool()
    pool.iam("CreateUser", UserName="ann")
    await asyncio.sleep(3)
    pool.process.clock.ahead = -3600
    await pool.restart()
    pool.iam("CreateUser", UserName="bob")
    new = await pool.lose()
    await new.restore_all()
    assert new.users == ["ann", "bob"]


@in_virtual_time
async def test_a_pool_removes_its_own_after_35_days_and_never_another_s():
    old = ArchivedPool()
    for name in ("ann", "bob"):
        old.iam("CreateUser", UserName=name)
        await asyncio.sleep(3)
    pool = await old.lose()
    others = pool.names("records/")
    for name in ("cy", "di"):
        pool.iam("CreateUser", UserName=name)
        await asyncio.sleep(3)
    own = pool.names(f"records/{pool.owner}")

    await hours_pass(34 * 24)
    assert (len(own), pool.names("records/")) == (2, sorted(others + own))
    await hours_pass(2 * 24)
    assert pool.names("records/") == sorted(others + own[1:])
