"""Denies hold after the restore of a pool, and after a recovery that has lost other changes."""

import asyncio
import random

import pytest

from simulation.deleted_tables.keeping_pool import follow
from simulation.product.steps import access, backups, lost_regions, quorum, tables
from simulation.product.stories import Plain

pytestmark = pytest.mark.long


def test_a_denied_user_cannot_delete_the_policy_of_a_table_that_is_being_restored(tmp_path):
    async def slowly(verb, name):
        await asyncio.sleep(1.5 if verb == "get" and "/slices/" in name else 0)

    async def story(pool):
        await tables.create_table(scene := Plain(pool, random.Random(1)))
        async with backups.with_recovery(scene, pool.focus):
            await access.deny(scene)
            await asyncio.sleep(8)
        pool.region.outside.store.archive.before = slowly

        await lost_regions.lose_pools(scene, pool.region)

        assert pool.counts["Deny restored"] == 1

    follow(story, tmp_path, 3)


def test_a_deny_is_not_lost_in_silence_by_a_supervisor_without_the_object_store(tmp_path):
    async def story(pool):
        await tables.create_table(scene := Plain(pool, random.Random(1)))
        async with backups.with_recovery(scene, copy := pool.focus):
            async with copy.table.changing["policy"]:  # The user is archived, and the Deny is not.
                denying = pool.start(access.deny(scene))
                await asyncio.sleep(4)
                pool.region.outside.without_store += pool.region.processes("supervisor")
            await denying
            await asyncio.sleep(2)
            await copy.call("DescribeContinuousBackups")
        denied_at = copy.denial.made_at

        await lost_regions.lose_pools(scene, pool.region)

        shown = await pool.client.call(pool.regions[0], "StatorRestoreAll", ClientToken="all")
        instant = shown["Restore"]["RestoreDateTime"] - lost_regions.EPOCH_SECONDS
        assert instant == pytest.approx(denied_at, abs=0.5)

    follow(story, tmp_path, 3)


def test_a_cancelled_restore_whose_tables_were_deleted_begins_anew(tmp_path):
    async def slowly(verb, name):
        await asyncio.sleep(5 if verb == "get" and "/slices/" in name else 0)

    async def story(pool):
        await tables.create_table(scene := Plain(pool, random.Random(1)))  # It comes back empty.
        await tables.create_table(scene)
        async with backups.with_recovery(scene, pool.focus):
            await asyncio.sleep(8)
        pool.region.outside.store.archive.before = slowly

        await lost_regions.lose_pools(scene, pool.region, begins_twice=True)

    follow(story, tmp_path, 1)


def test_a_deny_after_a_recovery_holds_at_a_gateway_that_remembers_lost_tags(tmp_path):
    async def story(pool):
        await tables.create_table(scene := Plain(pool, random.Random(1)))
        await quorum.lose_two_copies(scene)

        await access.deny(scene)

        await access.try_everywhere(pool, pool.focus)
        assert pool.focus.denial.gateways

    follow(story, tmp_path, 3, features=("missed tags",))
