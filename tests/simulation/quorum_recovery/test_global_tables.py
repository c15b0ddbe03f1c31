"""A recovery in one Region of a global table, and what the other Regions make of it."""

import asyncio
import contextlib
import json

import pytest

from simulation.product.client import AccessKey, Refused
from simulation.product.plan import Plan
from simulation.product.run import outcome_of, undisturbed
from simulation.product.steps.regions import updates
from simulation.product.stories import DEFINITION, KEYS, item_of
from simulation.quorum_recovery.losing import POOL, TABLES, LosingPool, both_scopes
from stator_core.errors import ServiceUnavailable
from stator_node.features.global_tables.feature import GlobalTables
from stator_node.features.global_tables.internal_operations import RECEIVE
from stator_node.interfaces import Caller

pytestmark = pytest.mark.long

MUSIC = {"TableName": "Music"}


class RegionPool(LosingPool):
    """The first Region is the pool that loses its quorum. `there` asks the second."""

    def there(self, operation, **body):
        return self.client.call(self.regions[1], operation, **MUSIC, **body)

    async def until_there(self, text, operation):
        while text not in str(shown := await self.there(operation)):
            await self.client.wait(f"no {text} in {shown}")
        return str(shown)

    async def keys_there(self):
        found = await self.there("Scan", ConsistentRead=True)
        return sorted(item["pk"]["S"] for item in found["Items"])

    async def add_replica(self):
        await self.ask("UpdateTable", "Music", ReplicaUpdates=updates("Create", self.regions[1]))
        await self.active("Music")

    async def refill(self):
        await self.there("UpdateTable", ReplicaUpdates=updates("Create", self.region))
        await self.until("'Music'", "ListTables")
        await self.active("Music")

    async def lose_quorum(self):
        await asyncio.sleep(2)
        self.lose(self.holders("Music")[1:])

    async def names(self):
        return (await self.ask("ListTables"))["TableNames"]


@pytest.fixture
def follow(tmp_path):
    def run(story, nodes, other_regions=1):
        with undisturbed():
            pool = RegionPool(Plan(1, (nodes, *[1] * other_regions)), tmp_path, False)
            pool.story = story
            outcome = outcome_of(pool)
        assert not outcome.failure, "\n".join([*outcome.journal, outcome.failure])

    return run


@both_scopes
def test_the_copy_stays_aside_and_one_request_refills_the_replica(follow, nodes):
    async def story(pool):
        await pool.create()
        await pool.add_replica()
        await pool.lose_quorum()
        await pool.there("PutItem", Item=item_of("later"))
        await pool.there("DeleteItem", Key={"pk": {"S": KEYS[0]}})

        result = await pool.recover()

        copy, command = (
            f"Music-recovered-{result['PlanId']}",
            f"Create={{RegionName={pool.region.name}}}",
        )
        assert command in str(result["Notes"])
        assert command in await pool.until_there("ReplicaMissing", "StatorDescribeReplication")
        await asyncio.sleep(10)
        assert await pool.names() == [copy]

        await pool.refill()

        assert await pool.keys() == await pool.keys_there() == [*KEYS[1:], "later"]
        assert await pool.keys(copy) == KEYS
        await pool.ask("PutItem", "Music", Item=item_of("refilled"))
        await pool.until_there("refilled", "Scan")
        assert "Trouble" not in str(await pool.there("StatorDescribeReplication"))

    follow(story, nodes)


@both_scopes
def test_nothing_answers_as_a_strong_table_that_goes_on_elsewhere(follow, nodes):
    async def story(pool):
        _, second, witness = pool.regions
        await pool.ask("CreateTable", "Music", **DEFINITION)
        await pool.active("Music")
        members = {
            "ReplicaUpdates": updates("Create", second),
            "GlobalTableWitnessUpdates": updates("Create", witness),
        }
        await pool.ask("UpdateTable", "Music", MultiRegionConsistency="STRONG", **members)
        await pool.active("Music")
        await pool.ask("PutItem", "Music", Item=item_of("before"))
        await pool.lose_quorum()

        result = await pool.recover()

        copy = f"Music-recovered-{result['PlanId']}"
        await pool.there("PutItem", Item=item_of("later"))
        assert await pool.keys_there() == ["before", "later"]
        assert "give-up" in await pool.until_there("ReplicaMissing", "StatorDescribeReplication")
        assert (await pool.names(), await pool.keys(copy)) == ([copy], ["before"])
        with pytest.raises(Refused, match="ResourceNotFound"):
            await pool.ask("Scan", "Music")
        await pool.ask("DeleteTable", copy)
        await pool.until(copy, "StatorListDeletedTables")
        with pytest.raises(Refused, match="outdated copy"):
            await pool.ask("StatorUndeleteTable", copy, TargetTableName="Music")

    follow(story, nodes, other_regions=2)


@both_scopes
def test_a_survivor_that_missed_the_addition_of_a_replica(follow, nodes):
    """With its system partition the pool still knows of the replica, and otherwise it does not."""

    async def story(pool):
        await pool.create()
        await asyncio.sleep(2)
        with pool.missed_by_the_survivor_of("Music"):
            await pool.add_replica()
            await pool.there("PutItem", Item=item_of("later"))

        result = await pool.recover()

        report = await pool.until_there("ReplicaMissing", "StatorDescribeReplication")
        if nodes == POOL:
            await pool.until("NotReplicated", "StatorDescribeReplication", "Music")
            await pool.ask("PutItem", "Music", Item=item_of("apart"))
            await asyncio.sleep(10)
            assert await pool.keys() == ["apart", *KEYS]
            assert "delete it, and run `aws dynamodb update-table" in report
            await pool.ask("DeleteTable", "Music")
            await pool.until("[]", "ListTables")
        else:
            assert await pool.names() == [f"Music-recovered-{result['PlanId']}"]
        await pool.refill()
        assert await pool.keys() == await pool.keys_there() == [*KEYS, "later"]

    follow(story, nodes)


@both_scopes
def test_a_cancelled_recovery_leaves_the_replica_as_it_was(follow, nodes):
    async def story(pool):
        await pool.create()
        await pool.add_replica()
        await asyncio.sleep(2)
        table_id = (await pool.active("Music"))["TableId"]
        with contextlib.ExitStack() as away:
            for node in pool.holders("Music")[1:]:
                away.enter_context(node.down())
            plan_id = await pool.confirm(zones=())
            await pool.there("PutItem", Item=item_of("later"))
            if nodes == POOL:  # It waits for empty nodes.
                await asyncio.sleep(20)
            assert "ReplicaMissing" not in str(await pool.there("StatorDescribeReplication"))

            await pool.wish(plan_id, "CANCEL")
            await pool.until("CANCELLED", "StatorRecoverQuorum", PlanId=plan_id, Action="CANCEL")

        await pool.until("later", "Scan", "Music")
        await pool.ask("PutItem", "Music", Item=item_of("resumed"))
        await pool.until_there("resumed", "Scan")
        assert (await pool.active("Music"))["TableId"] == table_id
        assert await pool.names() == ["Music"]

    follow(story, nodes)


def test_a_provisional_pool_tells_no_region_that_it_lacks_a_table(follow, monkeypatch):
    """Only a gateway in its supervisor's process reaches it, so the test asks in its place."""
    refusals, add_control = [], GlobalTables.cluster_control

    def add_and_ask(feature, role, data):
        add_control(feature, role, data)
        if data.view.links.hello.incarnation.is_provisional:
            try:
                role.internal[RECEIVE]({"look": ["Music"]}, Caller("", "", "another"))
            except ServiceUnavailable as error:
                refusals.append(str(error))

    async def story(pool):
        await pool.create()
        await pool.add_replica()
        await pool.lose_quorum()
        await pool.recover()

    monkeypatch.setattr(GlobalTables, "cluster_control", add_and_ask)
    follow(story, POOL)

    assert set(refusals) == {"Its pool does not serve yet"}


def test_a_user_who_is_denied_a_global_table_is_denied_its_copy(follow):
    async def story(pool):
        arn, user = (await pool.create())["TableArn"], {"UserName": "ann"}
        await pool.create("Other")
        await pool.add_replica()
        statements = [
            {"Effect": effect, "Action": "dynamodb:*", "Resource": resource}
            for effect, resource in (("Allow", "*"), ("Deny", arn))
        ]
        document = json.dumps({"Version": "2012-10-17", "Statement": statements})
        await pool.ask("iam:CreateUser", **user)
        await pool.ask("iam:PutUserPolicy", **user, PolicyName="own", PolicyDocument=document)
        made = await pool.ask("iam:CreateAccessKey", **user)
        key = AccessKey(made["AccessKeyId"], made["SecretAccessKey"])
        await pool.lose_quorum()

        copy = f"Music-recovered-{(await pool.recover())['PlanId']}"

        def scan(name):
            return pool.client.once(pool.region, "Scan", {"TableName": name}, key=key)

        assert (await scan("Other"))["Count"] == len(await pool.keys(copy)) == len(KEYS)
        with pytest.raises(Refused, match="AccessDenied"):
            await scan(copy)
        await pool.ask("DeleteResourcePolicy", ResourceArn=arn.replace("Music", copy))
        await asyncio.sleep(3)
        assert (await scan(copy))["Count"] == len(KEYS)

    follow(story, POOL)


def test_the_copy_stays_aside_though_its_region_is_given_up_meanwhile(follow):
    async def story(pool):
        await pool.create()
        await pool.add_replica()
        await pool.lose_quorum()
        survivor, plan_id = pool.holders("Music")[0], await pool.confirm()
        await pool.until_held(f"stator-recovery.{plan_id}.1")
        with survivor.down():
            given_up = {"RegionName": pool.region.name, "Action": "GIVE_UP"}
            await pool.there("StatorUpdateReplication", **given_up)
            await asyncio.sleep(20)
            pool.allow_time()

        await pool.until_state(plan_id, "RECOVERED")

        copy = f"Music-recovered-{plan_id}"
        assert (await pool.active(copy))["TableArn"].endswith(f"/{copy}")

    follow(story, TABLES)
