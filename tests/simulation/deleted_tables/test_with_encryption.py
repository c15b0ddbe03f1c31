"""A kept table owns its data keys, but needs its key only to come back."""

import asyncio

import pytest

from simulation.deleted_tables.keeping_pool import follow, in_both
from simulation.product.client import Refused
from simulation.product.outside import TABLE_KEY
from simulation.product.stories import DEFINITION, INDEX, INDEXED, KEYS, item_of
from stator_core.engine.placement.ledger import Ledger
from stator_core.engine.placement.tables import TableRules, even_ranges

pytestmark = pytest.mark.long

OWN = {"SSESpecification": {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": TABLE_KEY}}


def key_file(pool):
    return pool.region.outside.key_file.with_suffix(f".{TABLE_KEY}")


def data_keys(pool):
    return {it.name for each in pool.storing for it in each.directory.glob("keys/*")}


@in_both
def test_a_table_comes_back_only_with_its_rotated_key(tmp_path, nodes):
    async def story(pool):
        await pool.create(**OWN, **INDEXED)
        await pool.delete()
        pool.region.outside.rotate_keys()
        await asyncio.sleep(5)
        newest = key_file(pool).read_bytes().splitlines()[0]
        for is_restarted in (False, True):
            key_file(pool).unlink(missing_ok=True)
            await (pool.cut_power() if is_restarted else asyncio.sleep(0))
            with pytest.raises(Refused, match=f"key {TABLE_KEY}.*stator purge"):
                await pool.undelete()
        pool.region.outside.make_key(TABLE_KEY)  # Another key of that name does not help.
        await asyncio.sleep(3)
        with pytest.raises(Refused, match="stator purge"):
            await pool.undelete()

        key_file(pool).write_bytes(newest)
        await pool.undelete(retry_if="stator purge")

        assert await pool.keys() == await pool.keys(IndexName=INDEX["IndexName"]) == KEYS
        pool.region.outside.make_key(TABLE_KEY)
        await pool.until("INACCESSIBLE", "DescribeTable", "Music")

    follow(story, tmp_path, nodes, features=("encryption",))


@in_both
def test_a_purge_removes_the_data_keys_without_the_key(tmp_path, nodes):
    async def story(pool):
        await pool.create("Other")
        before = data_keys(pool)
        await pool.create(**OWN, **INDEXED)
        await pool.delete()
        key_file(pool).unlink()
        await pool.cut_power()
        assert await pool.keys("Other") == KEYS
        assert len(data_keys(pool) - before) == 2

        await pool.ask("StatorPurgeTable", "Music")

        while left := data_keys(pool) - before:
            await pool.client.wait(f"the data keys {left} are left")

    follow(story, tmp_path, nodes, features=("encryption",))


def test_a_deletion_ends_with_one_replica_locked_and_one_lost(tmp_path):
    async def story(pool):
        await pool.create(**OWN, **CHANGES["stream"])
        await asyncio.sleep(3)  # By then its key wraps the data keys.
        key_file(pool).unlink()
        locked, lost, _ = pool.storing
        for each in (locked, lost):
            each.crash()
        await asyncio.sleep(5)
        lost.lose()

        await pool.ask("DeleteTable", "Music")

        await pool.until_kept()

    follow(story, tmp_path, 3, features=("encryption",))


CHANGES = {
    "new index": {
        "AttributeDefinitions": INDEXED["AttributeDefinitions"],
        "GlobalSecondaryIndexUpdates": [{"Create": INDEX | {"IndexName": "second"}}],
    },
    "index deletion": {
        "GlobalSecondaryIndexUpdates": [{"Delete": {"IndexName": INDEX["IndexName"]}}]
    },
    "stream": {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}},
}


@in_both
@pytest.mark.parametrize("change", CHANGES.values(), ids=CHANGES)
def test_a_table_that_loses_its_key_amid_a_change_can_be_deleted(tmp_path, nodes, change):
    async def story(pool):
        await pool.create(**OWN, **INDEXED)
        await pool.ask("UpdateTable", "Music", **change)
        await asyncio.sleep(0.3)
        key = key_file(pool).read_bytes()
        key_file(pool).unlink()
        await pool.cut_power()

        await pool.ask("DeleteTable", "Music", retry_if="still in use")
        await pool.until_kept()

        key_file(pool).write_bytes(key)
        await pool.undelete(retry_if="stator purge")
        assert await pool.keys() == KEYS
        for each in (await pool.active("Music")).get("GlobalSecondaryIndexes", ()):
            assert await pool.keys(IndexName=each["IndexName"]) == KEYS

    follow(story, tmp_path, nodes, features=("encryption",), feed_batch_entries=2)


def test_a_table_without_its_key_gets_its_partitions_before_it_is_deleted(tmp_path, monkeypatch):
    async def story(pool):
        await pool.create("Other", **OWN)
        monkeypatch.setattr(Ledger, "has_space_for", lambda *_: False)
        await pool.ask("CreateTable", "Music", **DEFINITION | OWN | CHANGES["stream"])
        key_file(pool).unlink()
        await pool.until("INACCESSIBLE", "DescribeTable", "Other")
        assert not pool.holders("Music")

        deletion = pool.start(pool.ask("DeleteTable", "Music", retry_if="still in use"))
        await asyncio.sleep(3)
        monkeypatch.undo()

        await deletion
        await pool.until_kept()

    follow(story, tmp_path, 3, features=("encryption",))


@pytest.mark.parametrize("is_restarted", [False, True])
def test_the_deletion_of_a_half_created_table_ends_though_the_key_returns(
    tmp_path, monkeypatch, is_restarted
):
    async def story(pool):
        await pool.ask("CreateTable", "Music", **DEFINITION | OWN | CHANGES["stream"])
        await asyncio.sleep(3)
        assert (await pool.ask("DescribeTable", "Music"))["Table"]["TableStatus"] == "CREATING"
        assert pool.holders("Music")
        key = key_file(pool).read_bytes()
        key_file(pool).unlink()
        await pool.cut_power()

        await pool.ask("DeleteTable", "Music", retry_if="still in use")
        key_file(pool).write_bytes(key)
        await (pool.cut_power() if is_restarted else asyncio.sleep(0))

        pool.allow_time()
        while "Music" in (await pool.ask("ListTables"))["TableNames"]:
            await pool.client.wait("the deletion does not end")

    def create_one_half(rules, table, range_):
        if range_.start == 0:
            create(rules, table, even_ranges(2)[0])

    create = TableRules._create
    monkeypatch.setattr(TableRules, "_create", create_one_half)
    follow(story, tmp_path, 3, features=("encryption",))


@pytest.mark.parametrize("nodes, store_seconds", [(1, 0), (1, 0.5), (3, 0.5)])
def test_a_deletion_just_after_a_start_without_the_key_leaves_all_that_was_archived(
    tmp_path, nodes, store_seconds
):
    async def story(pool):
        await pool.create(**OWN)
        on = {"PointInTimeRecoveryEnabled": True}
        await pool.ask("UpdateContinuousBackups", "Music", PointInTimeRecoverySpecification=on)
        await pool.until("LatestRestorable", "DescribeContinuousBackups", "Music")
        await pool.ask("PutItem", "Music", Item=item_of("later"))
        await asyncio.sleep(6)
        key_file(pool).unlink()
        archive = pool.region.outside.store.archive
        usual, archive.after = archive.after, lambda *_: asyncio.sleep(store_seconds)
        for each in pool.storing:
            each.crash()

        await pool.delete()

        archive.after = usual
        source = {"SourceTableName": "Music", "UseLatestRestorableTime": True, "ClientToken": "t"}
        source |= {"TargetTableName": "Copy", "SSESpecificationOverride": {"Enabled": False}}
        await pool.until("stator purge", "StatorListDeletedTables")
        await pool.ask("StatorPurgeTable", "Music")
        await pool.ask("StatorRestore", **source)
        await pool.active("Copy")
        assert await pool.keys("Copy") == [*KEYS, "later"]

    follow(story, tmp_path, nodes, features=("encryption",))
