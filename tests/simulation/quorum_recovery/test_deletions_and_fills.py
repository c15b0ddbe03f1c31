"""Deletions and restores that a recovery takes back in time, in the whole product."""

import asyncio
import json

import pytest

from simulation.quorum_recovery import test_reconciliation
from simulation.quorum_recovery.recovery_world import INDEX, STREAM, item_of
from simulation.quorum_recovery.test_reconciliation import DEFINED, KEYS, SYSTEM
from stator_node.engine.quorum_recovery.coordinator import Coordinator
from stator_node.engine.quorum_recovery.requests import RecoveryRequests
from stator_node.engine.supervisor.partition_words import NO_MAJORITY
from stator_node.engine.transactions import fan_out
from stator_node.features.backups.jobs.item_sinks import ClusterSink

pytestmark = pytest.mark.long
follow = test_reconciliation.follow
LOCKED = {"pk": {"S": "locked"}}


async def until(is_so):
    while not is_so():  # noqa: ASYNC110  # Nothing announces it.
        await asyncio.sleep(0.001)


async def set_recovery(pool, is_on):
    wanted = {"PointInTimeRecoveryEnabled": is_on}
    await pool.ask("UpdateContinuousBackups", "Music", PointInTimeRecoverySpecification=wanted)


async def delete(pool):
    await pool.ask("DeleteTable", "Music")
    await pool.until("'TableNames': []", "ListTables")


async def last_backups(pool):
    listed = await pool.ask("ListBackups", BackupType="SYSTEM")
    return {each["BackupArn"] for each in listed["BackupSummaries"]}


async def latest_state(pool):
    source = {"SourceTableName": "Music", "UseLatestRestorableTime": True}
    await pool.ask("StatorRestore", TargetTableName="New", ClientToken="latest", **source)
    await pool.active("New")
    return await pool.keys("New")


async def miss_a_deletion(pool):
    """With six nodes no replica of the table is left."""
    await pool.create()
    await set_recovery(pool, True)
    await asyncio.sleep(1)
    with pool.missed_by_the_survivor_of(SYSTEM):
        await delete(pool)
        await pool.ask("StatorPurgeTable", "Music", retry_if="purged yet")
        await asyncio.sleep(3)
        backups = await last_backups(pool)
    await pool.recover()
    assert await last_backups(pool) == backups
    await asyncio.sleep(3)
    return backups


def test_a_table_that_has_returned_leaves_another_last_backup(follow):
    async def story(pool):
        first = await miss_a_deletion(pool)
        await pool.ask("PutItem", "Music", Item=item_of("later"))

        await delete(pool)

        assert await latest_state(pool) == [*KEYS, "later"]
        assert await last_backups(pool) > first

    follow(story, 3)


def test_switching_recovery_off_keeps_the_backup_of_an_earlier_deletion(follow):
    async def story(pool):
        first = await miss_a_deletion(pool)

        await set_recovery(pool, False)

        assert await last_backups(pool) == first

    follow(story, 3)


def test_a_table_that_has_returned_without_partitions_can_be_deleted(follow):
    async def story(pool):
        await miss_a_deletion(pool)

        await delete(pool)

        assert await latest_state(pool) == KEYS

    follow(story, 6)


def test_a_deletion_that_had_ended_keeps_its_last_backup(follow):
    async def story(pool):
        await pool.create()
        await set_recovery(pool, True)
        await pool.ask("DeleteTable", "Music")
        while not (first := await last_backups(pool)):
            pass
        with pool.missed_by_the_survivor_of(SYSTEM):
            await pool.until("'TableNames': []", "ListTables")

        await pool.recover()

        await pool.until("'TableNames': []", "ListTables")
        assert await last_backups(pool) >= first

    follow(story, 3)


def states(pool, name):
    held = ((node, it.state) for node in pool.holders(name) for it in node.replicas if it.state)
    return [(node, state) for node, state in held if state.descriptor.table_name == name]


def lose(pool, nodes):
    for each in nodes:
        each.lose()
        pool.region.add("node", each.zone)


@pytest.mark.parametrize("lost", [2, 3])
def test_a_deletion_that_waits_for_lost_nodes_ends_as_its_status_advises(follow, lost):
    async def story(pool):
        await pool.create()
        lose(pool, pool.holders("Music")[:lost])
        await asyncio.sleep(6)
        await pool.ask("DeleteTable", "Music")
        await asyncio.sleep(25)
        assert NO_MAJORITY in str(await pool.client.command(pool.region, "status"))

        if lost == 2:
            assert await pool.recover()
        else:
            await pool.ask("StatorPurgeTable", "Music")

        await pool.until("'TableNames': []", "ListTables")

    follow(story, 6, kept_seconds=0)


async def lose_majority_amid_a_commit(pool, monkeypatch, misses_a_move):
    """Commit to two tables, and lose two copies of the decision before the other has its write."""

    async def finish_none(_, finishes, *__, **___):
        return list(finishes)

    await pool.create()
    await pool.create("Other")
    await asyncio.sleep(2)
    puts = [{"Put": {"TableName": name, "Item": LOCKED}} for name in ("Music", "Other")]
    with monkeypatch.context() as late:
        late.setattr(fan_out, "finish", finish_none)
        await pool.ask("TransactWriteItems", TransactItems=puts)
        await asyncio.sleep(0.3)
        with pool.missed_by_the_survivor_of("Music"):
            if misses_a_move:
                left = pool.holders("Music")[0]
                await pool.client.command(pool.region, "drain", node=left.engine.host.node_id)
                await until(lambda: left not in pool.holders("Music"))
    await asyncio.sleep(6)


async def delete_and_interrupt_recovery(pool, monkeypatch, is_sent, first):
    """Stop the command once the node `first` has excluded the lost ones."""

    async def ask(coordinator, node_id, question, *rest):
        if not is_sent(node_id, question):
            await asyncio.Future()
        return await send(coordinator, node_id, question, *rest)

    await pool.ask("DeleteTable", "Music")
    await asyncio.sleep(25)
    plan, send = await pool.ask("StatorDescribeQuorumLoss"), Coordinator._ask
    with monkeypatch.context() as stopped:
        stopped.setattr(Coordinator, "_ask", ask)
        command = asyncio.create_task(pool.ask("StatorRecoverQuorum", PlanId=plan["PlanId"]))
        await until(lambda: list(first.engine.links.hello.excluded))
        command.cancel()
        with pool.region.processes("gateway")[0].down():
            await asyncio.sleep(6)


async def check_that_recovery_completes_the_commit(pool):
    await pool.recover()
    await pool.until("'TableNames': ['Other']", "ListTables")
    assert "Item" in await pool.ask("GetItem", "Other", Key=LOCKED, ConsistentRead=True)


@pytest.mark.parametrize("misses_a_move", [False, True])
def test_a_deletion_leaves_a_decision_to_an_interrupted_recovery(
    follow, monkeypatch, misses_a_move
):
    async def story(pool):
        await lose_majority_amid_a_commit(pool, monkeypatch, misses_a_move)
        await delete_and_interrupt_recovery(
            pool, monkeypatch, lambda _, question: question != "step", pool.holders("Music")[0]
        )
        await check_that_recovery_completes_the_commit(pool)

    follow(story, 9, kept_seconds=0)


async def tell_one_node_of_a_recovery(pool, monkeypatch):
    only = next(each for each in pool.region.processes("node") if not each.replicas)
    only_id = only.engine.host.node_id
    await delete_and_interrupt_recovery(
        pool, monkeypatch, lambda to, question: question != "store" or to == only_id, only
    )
    return only


@pytest.mark.parametrize("seconds_away", [3, 8])
def test_a_deletion_waits_while_the_only_node_that_knows_of_a_recovery_is_away(
    follow, monkeypatch, seconds_away
):
    async def story(pool):
        await lose_majority_amid_a_commit(pool, monkeypatch, misses_a_move=False)
        only = await tell_one_node_of_a_recovery(pool, monkeypatch)
        with only.down():
            await asyncio.sleep(seconds_away)
        await check_that_recovery_completes_the_commit(pool)

    follow(story, 9, kept_seconds=0)


@pytest.mark.parametrize("misses_a_move", [False, True])
@pytest.mark.parametrize("loss", ["power", "node"])
def test_a_deletion_waits_for_a_second_recovery_if_the_record_of_the_first_is_lost(
    follow, monkeypatch, misses_a_move, loss
):
    """The other processes have learned who is excluded, but not that a recovery has begun."""

    async def story(pool):
        await lose_majority_amid_a_commit(pool, monkeypatch, misses_a_move)
        with monkeypatch.context() as slow_disk:
            if loss == "power":
                slow_disk.setattr(RecoveryRequests, "_write", lambda _: None)
            only = await tell_one_node_of_a_recovery(pool, monkeypatch)
        pool.allow_time()
        if loss == "power":
            with only.down(power=True):
                await asyncio.sleep(3)
        else:
            only_id = only.engine.host.node_id
            lose(pool, [only])
            await asyncio.sleep(8)
            await pool.client.command(pool.region, "remove", node=only_id)
        await asyncio.sleep(20)

        assert "`stator purge`" in str(await pool.client.command(pool.region, "status"))
        await check_that_recovery_completes_the_commit(pool)

    follow(story, 9, kept_seconds=0)


async def begin_restore(pool):
    await pool.create()
    await pool.create("Other")  # The next table then shares only one node with the control store.
    await pool.ask("RestoreTableFromBackup", TargetTableName="Copy", **await pool.back_up())
    await pool.until_held("Copy")


async def until_written(pool, name, count):
    node, state = states(pool, name)[0]
    await until(lambda: len([*node.store.cursor("items", *state.item_bounds())]) >= count)
    await asyncio.sleep(0.02)


def test_a_restore_whose_partition_has_no_survivor_begins_again(follow):
    async def story(pool):
        await begin_restore(pool)
        await until_written(pool, "Copy", len(KEYS))
        lose(pool, pool.holders("Copy"))
        await asyncio.sleep(6)

        plan = await pool.ask("StatorDescribeQuorumLoss", AcceptEmpty=True)
        await pool.ask("StatorRecoverQuorum", PlanId=plan["PlanId"], AcceptEmpty=True)

        assert SYSTEM not in str(plan)
        await pool.active("Copy")
        assert await pool.keys("Copy") == KEYS

    follow(story, 5)


def test_a_restore_that_only_its_partitions_know_as_ended_becomes_active(follow):
    async def story(pool):
        await begin_restore(pool)
        await until(lambda: all(it.table.fill is None for _, it in states(pool, "Copy")))
        with pool.region.processes("supervisor")[0].down():
            lose(pool, pool.holders("Copy")[:2])
            assert SYSTEM not in await pool.recover()

        await pool.until("'Jobs': []", "StatorDescribeArchive")
        await pool.active("Copy")
        assert await pool.keys("Copy") == KEYS

    follow(story, 5)


async def interrupt_recovery(pool, name):
    """Stop the command once it has promoted this survivor, while the supervisor goes on."""
    await asyncio.sleep(6)
    plan = {"PlanId": (await pool.ask("StatorDescribeQuorumLoss"))["PlanId"]}
    command = asyncio.create_task(pool.ask("StatorRecoverQuorum", **plan))
    await until(lambda: states(pool, name)[0][1].is_unconfirmed)
    command.cancel()
    with pool.region.processes("gateway")[0].down():
        await asyncio.sleep(8)
    await pool.until("INTERRUPTED", "StatorDescribeQuorumLoss")


def test_no_restore_ends_while_a_recovery_is_interrupted(follow, monkeypatch):
    is_indexed, asked = ClusterSink.is_indexed, []

    async def ask_late(sink, table):
        """The job has written all items, and the loss comes before its last question."""
        asked.append(table)
        await asyncio.sleep(0.1)
        return await is_indexed(sink, table)

    monkeypatch.setattr(ClusterSink, "is_indexed", ask_late)

    async def story(pool):
        await begin_restore(pool)
        with pool.missed_by_the_survivor_of("Copy"):
            await until(lambda: asked)

        await interrupt_recovery(pool, "Copy")

        await pool.recover()
        await pool.active("Copy")
        assert await pool.keys("Copy") == KEYS

    follow(story, 5)


def test_no_backfill_ends_while_a_recovery_is_interrupted(follow):
    async def story(pool):
        await pool.create("Other")
        await pool.create()
        added = {"GlobalSecondaryIndexUpdates": [{"Create": INDEX}]}
        await pool.ask("UpdateTable", "Music", AttributeDefinitions=DEFINED, **added)
        await pool.until_held("Music/by-g")
        with pool.missed_by_the_survivor_of("Music/by-g"):
            await until_written(pool, "Music/by-g", 20)

        await interrupt_recovery(pool, "Music/by-g")

        assert "CREATING" in str(await pool.ask("DescribeTable", "Music"))
        await pool.recover()
        await pool.active("Music")
        assert await pool.keys(IndexName="by-g") == KEYS

    follow(story, 5)


async def deny(pool, action):
    arn = (await pool.active("Music"))["TableArn"]
    denial = {"Effect": "Deny", "Principal": "*", "Action": f"dynamodb:{action}", "Resource": arn}
    policy = json.dumps({"Version": "2012-10-17", "Statement": [denial]})
    await pool.ask("PutResourcePolicy", ResourceArn=arn, Policy=policy)
    return arn


async def begin_pool_restore(pool):
    await pool.back_up()
    await asyncio.sleep(3)
    pool.region.is_lost = True
    for each in pool.region.processes():
        each.lose()
    pool.region = pool.replace(pool.region)
    await pool.ask("StatorRestoreAll", ClientToken="all")
    await pool.until_held("Music")


def test_a_pool_restore_that_begins_again_undoes_no_later_setting(follow):
    async def story(pool):
        def switch(is_on):
            wanted = {"Enabled": is_on, "AttributeName": "at"}
            return pool.ask("UpdateTimeToLive", "Music", TimeToLiveSpecification=wanted)

        await pool.create(**STREAM)
        await switch(True)
        await begin_pool_restore(pool)
        with pool.missed_by_the_survivor_of(SYSTEM):
            arn = await deny(pool, "Query")
            await switch(False)

        await pool.recover()

        await pool.until("'Jobs': []", "StatorDescribeArchive")
        expiry = await pool.ask("DescribeTimeToLive", "Music")
        assert "dynamodb:Query" in (await pool.ask("GetResourcePolicy", ResourceArn=arn))["Policy"]
        assert expiry["TimeToLiveDescription"] == {"TimeToLiveStatus": "DISABLED"}
        assert "time to live by at is switched off" in (await pool.notes())["Music"]

    follow(story, 3)


def test_a_table_that_a_failed_pool_restore_keeps_has_its_policy(follow):
    async def story(pool):
        await pool.create()
        arn = await deny(pool, "Query")
        await begin_pool_restore(pool)
        with pool.missed_by_the_survivor_of(SYSTEM):
            await pool.active("Music")
        pool.region.outside.store.archive.objects.clear()

        await pool.recover()

        await pool.until("'Jobs': []", "StatorDescribeArchive")
        assert (await pool.active("Music"))["DeletionProtectionEnabled"]
        assert "dynamodb:Query" in (await pool.ask("GetResourcePolicy", ResourceArn=arn))["Policy"]

    follow(story, 3)
