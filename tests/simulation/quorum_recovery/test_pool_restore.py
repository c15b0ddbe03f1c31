"""The restore of a pool follows tables and the account through its recoveries."""

import asyncio

import pytest

from simulation.product.stories import KEYS, item_of
from simulation.quorum_recovery import losing
from simulation.quorum_recovery.losing import POOL, both_scopes
from stator_node.engine.object_store.bucket import StoreFailed
from support.access.access_policies import deny, document

pytestmark = pytest.mark.long
follow = losing.follow

RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}


def owners(pool):
    names = pool.region.outside.store.archive.objects
    return {name.split("/")[1] for name in names if name.startswith("records/")}


async def recover(pool):
    """Return the owner of the pool before."""
    await asyncio.sleep(8)
    (owner,) = owners(pool)
    pool.lose(pool.holders("Music")[1:])
    await pool.recover()
    return owner


async def lose_and_restore(pool, **members):
    await asyncio.sleep(8)
    pool.lose(pool.region.processes())
    pool.region = pool.replace(pool.region)
    pool.allow_time()
    await pool.until("COMPLETED", "StatorRestoreAll", ClientToken="all", **members)
    await pool.active("Music")


@both_scopes
def test_a_time_before_a_recovery_revives_nothing_that_was_revoked_after_it(follow, nodes):
    async def story(pool):
        arn = (await pool.create())["TableArn"]
        await pool.ask("UpdateContinuousBackups", "Music", **RECOVERY)
        for name in ("stays", "leaves"):
            await pool.ask("iam:CreateUser", UserName=name)
        await asyncio.sleep(8)
        shown = await pool.ask("DescribeContinuousBackups", "Music")
        window = shown["ContinuousBackupsDescription"]["PointInTimeRecoveryDescription"]
        owner = await recover(pool)
        await pool.ask("iam:DeleteUser", UserName="leaves")
        policy = document(deny("dynamodb:Query", arn, Principal="*"))
        await pool.ask("PutResourcePolicy", ResourceArn=arn, Policy=policy)

        then = window["LatestRestorableDateTime"]
        await lose_and_restore(pool, Owner=owner, RestoreDateTime=then)

        users = str(await pool.ask("iam:ListUsers"))
        assert ("stays" in users, "leaves" in users) == (True, False)
        assert "Deny" in (await pool.ask("GetResourcePolicy", ResourceArn=arn))["Policy"]
        assert "Not restored" not in str(await pool.ask("StatorRestoreAll", ClientToken="all"))

    follow(story, nodes)


@both_scopes
def test_a_recovered_table_is_restored_from_its_backup_of_before(follow, nodes):
    async def story(pool):
        await pool.create()
        await pool.back_up()
        owner = await recover(pool)
        await asyncio.sleep(8)
        (last,) = owners(pool) - {owner} if nodes == POOL else [owner]

        await lose_and_restore(pool, Owner=last)

        assert await pool.keys() == KEYS

    follow(story, nodes)


def test_a_recovered_table_without_a_first_copy_is_restored_from_its_window_of_before(follow):
    async def without_bases(verb, name):
        if verb in ("put", "create") and "/bases/" in name:
            raise StoreFailed("the store does not answer")

    async def story(pool):
        await pool.create()
        await pool.ask("UpdateContinuousBackups", "Music", **RECOVERY)
        await pool.back_up()
        await pool.ask("PutItem", "Music", Item=item_of("last"))
        pool.region.outside.store.archive.before = without_bases
        owner = await recover(pool)
        await asyncio.sleep(8)
        (last,) = owners(pool) - {owner}

        await lose_and_restore(pool, Owner=last)

        assert await pool.keys() == [*KEYS, "last"]

    follow(story, POOL)
