"""Backups, triggers, scaling and alarms through a recovery."""

import asyncio

import pytest

from simulation.product.client import Refused
from simulation.product.outside import FUNCTIONS
from simulation.product.stories import KEYS, STREAM, item_of
from simulation.quorum_recovery import losing
from simulation.quorum_recovery.losing import POOL, both_scopes
from stator_core.features.triggers import dead_letters

pytestmark = pytest.mark.long
follow = losing.follow

RECOVERY = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
KINESIS = "arn:aws:kinesis:us-east-1:000000000000:stream/changes"
SCALED = {"ServiceNamespace": "dynamodb"}


async def statuses_of_backups(pool):
    listed = await pool.ask("ListBackups", BackupType="ALL")
    return [each["BackupStatus"] for each in listed["BackupSummaries"]]


def stored(pool, part=""):
    return {name for name in pool.region.outside.store.archive.objects if part in name}


@both_scopes
def test_backups_and_the_old_window_restore_and_a_new_window_begins(follow, nodes):
    async def story(pool):
        old = await pool.create()
        await pool.ask("UpdateContinuousBackups", "Music", **RECOVERY)
        arn = await pool.back_up()
        await pool.ask("PutItem", "Music", Item=item_of("last"))
        await asyncio.sleep(8)
        pool.lose(pool.holders("Music")[1:])

        assert (await pool.planned())["Tables"][0]["ArchivedUntil"]
        result = await pool.recover()

        assert await statuses_of_backups(pool) == ["AVAILABLE"]
        await pool.ask("RestoreTableFromBackup", TargetTableName="Backup", **arn)
        latest = {"SourceTableName": "Music", "UseLatestRestorableTime": True}
        await pool.ask(
            "StatorRestore", TargetTableName="Window", SourceTableId=old["TableId"], **latest
        )
        for name, keys in (("Backup", KEYS), ("Window", [*KEYS, "last"])):
            await pool.active(name)
            assert await pool.keys(name) == keys
        await pool.until("LatestRestorableDateTime", "DescribeContinuousBackups", "Music")
        if nodes != POOL:
            [kept] = (await pool.region.kept_tables()).values()
            assert kept["KeptUntilDateTime"] is None
            with pytest.raises(Refused, match="ResourceInUse"):
                await pool.ask("StatorUndeleteTable", "Music", TargetTableName="Back")

        await asyncio.sleep(15)
        [copy] = stored(pool, "pins/")
        await pool.ask("DeleteBackup", **arn)
        await asyncio.sleep(10)
        assert (copy in stored(pool)) == (nodes == POOL)
        await pool.wish(result["PlanId"], "ACCEPT")
        await asyncio.sleep(15)
        assert not stored(pool, "pins/") and await statuses_of_backups(pool) == []

    follow(story, nodes)


def test_a_backup_that_the_survivor_has_missed_is_listed_once_the_store_is_back(follow):
    async def story(pool):
        await pool.create()
        await pool.back_up()
        await asyncio.sleep(2)
        with pool.missed_by_the_survivor_of("Music"):
            await pool.back_up()
            before, failing = stored(pool), pool.region.outside.failing
            failing["store"] = 1

        await pool.recover()

        assert await pool.keys() == KEYS
        asking = asyncio.create_task(statuses_of_backups(pool))
        await asyncio.sleep(3)
        assert not asking.done()
        failing["store"] = 0
        assert await asking == ["AVAILABLE", "AVAILABLE"]
        assert {name for name in before if not name.startswith("probes/")} <= stored(pool)

    follow(story, POOL)


@both_scopes
def test_nothing_sends_until_it_is_enabled_while_scaling_and_alarms_go_on(follow, nodes):
    async def story(pool):
        outside, letters = pool.region.outside, dead_letters.table_name("Music")
        units = {"ReadCapacityUnits": 100, "WriteCapacityUnits": 100}
        old = await pool.create(**STREAM, BillingMode="PROVISIONED", ProvisionedThroughput=units)
        source = {"EventSourceArn": old["LatestStreamArn"], "StartingPosition": "LATEST"}
        made = await pool.ask(
            "lambda:POST", FunctionName=FUNCTIONS[0], MaximumRetryAttempts=0, **source
        )
        uuid, outside.failing["functions"] = made["UUID"], 1
        await pool.ask("PutItem", "Music", Item=item_of("given up"))
        await pool.until("given up", "StatorListDeadLetters", UUID=uuid)
        outside.failing["functions"] = 0
        await pool.ask("EnableKinesisStreamingDestination", "Music", StreamArn=KINESIS)
        await pool.until("'ACTIVE'", "DescribeKinesisStreamingDestination", "Music")
        target = SCALED | {
            "ResourceId": "table/Music",
            "ScalableDimension": "dynamodb:table:WriteCapacityUnits",
        }
        scale = "application-autoscaling:RegisterScalableTarget"
        await pool.ask(scale, MinCapacity=100, MaxCapacity=500, **target)
        metric = {"Namespace": "AWS/DynamoDB", "MetricName": "SystemErrors", "Statistic": "Sum"}
        rule = {"Threshold": 1, "ComparisonOperator": "GreaterThanThreshold"}
        periods = {"Period": 60, "EvaluationPeriods": 1}
        await pool.ask("monitoring:PutMetricAlarm", AlarmName="errors", **metric | rule | periods)
        await asyncio.sleep(2)
        pool.lose(pool.holders("Music")[1:])

        await pool.recover()
        outside.records.clear()
        await pool.ask("PutItem", "Music", Item=item_of("later"))
        await asyncio.sleep(5)

        assert not any(outside.records.values())
        assert (await pool.ask(f"lambda:GET {uuid}"))["State"] == "Disabled"
        assert "'DISABLED'" in str(await pool.ask("DescribeKinesisStreamingDestination", "Music"))
        assert "given up" in str(await pool.ask("StatorListDeadLetters", UUID=uuid))
        assert letters in (await pool.ask("ListTables"))["TableNames"]
        await pool.ask(f"lambda:PUT {uuid}", Enabled=True)
        while "later" not in str(outside.records[uuid]):
            await pool.client.wait("the mapping sends nothing")
        assert "errors" in str(await pool.ask("monitoring:DescribeAlarms"))
        await pool.ask(scale, MinCapacity=200, **target)
        await pool.until("'WriteCapacityUnits': 200", "DescribeTable", "Music")

    follow(story, nodes)
