"""Dead letters keep their source, its key and its policy through lost zones and recoveries."""

import asyncio
import contextlib
import json

import pytest

from simulation.product.client import AccessKey, NotDone, Refused, Unknown
from simulation.product.outside import FUNCTIONS, TABLE_KEY
from simulation.product.stories import STREAM, item_of
from simulation.quorum_recovery import losing
from simulation.quorum_recovery.losing import POOL
from stator_core.features.triggers import dead_letters

pytestmark = pytest.mark.long
follow = losing.follow

LETTERS = dead_letters.table_name("Music")
OWN_KEY = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": f"alias/{TABLE_KEY}"}


def policy(effect, resource, **more):
    statement = {"Effect": effect, "Action": "dynamodb:*", "Resource": resource, **more}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


async def make_user(pool, name):
    """Return the ARN and the access key of a user who may do everything with tables."""
    arn = (await pool.ask("iam:CreateUser", UserName=name))["Arn"]
    allow = {"PolicyName": "all", "PolicyDocument": policy("Allow", "*")}
    await pool.ask("iam:PutUserPolicy", UserName=name, **allow)
    made = await pool.ask("iam:CreateAccessKey", UserName=name)
    return arn, AccessKey(made["AccessKeyId"], made["SecretAccessKey"])


async def guarded_music(pool):
    """Return the UUID of a failing mapping, and the keys of Ann, who is denied, and of Bob."""
    table = await pool.create(**STREAM, SSESpecification=OWN_KEY)
    (ann_arn, ann), (_, bob) = await make_user(pool, "ann"), await make_user(pool, "bob")
    deny = policy("Deny", table["TableArn"], Principal={"AWS": ann_arn})
    await pool.ask("PutResourcePolicy", ResourceArn=table["TableArn"], Policy=deny)
    source = {"EventSourceArn": table["LatestStreamArn"], "StartingPosition": "LATEST"}
    made = await pool.ask(
        "lambda:POST", FunctionName=FUNCTIONS[0], MaximumRetryAttempts=0, **source
    )
    pool.region.outside.failing["functions"] = 1
    return made["UUID"], ann, bob


async def give_up_on(pool, uuid, key):
    await pool.ask(f"lambda:PUT {uuid}", Enabled=True)
    await pool.ask("PutItem", "Music", Item=item_of(key))
    await pool.until(key, "StatorListDeadLetters", UUID=uuid)


async def scanned(pool, key):
    """Return how many letters a user reads, or why none."""
    while True:
        await asyncio.sleep(0.2)
        try:
            with contextlib.suppress(NotDone, Unknown):
                body = {"TableName": LETTERS, "ConsistentRead": True}
                return (await pool.client.once(pool.region, "Scan", body, key=key))["Count"]
        except Refused as error:
            return str(error).partition(":")[0]


@contextlib.contextmanager
def answers_to(pool, key):
    async def scan():
        while True:
            answers.add(await scanned(pool, key))

    answers, task = set(), asyncio.create_task(scan())
    yield answers
    task.cancel()


async def check_letters(pool, uuid, bob, count):
    assert len((await pool.ask("StatorListDeadLetters", UUID=uuid))["DeadLetters"]) == count
    assert await scanned(pool, bob) == count
    assert (await pool.ask("ListTables"))["TableNames"] == ["Music", LETTERS]
    assert TABLE_KEY in str((await pool.active(LETTERS))["SSEDescription"])


def test_they_come_through_a_lost_zone_a_recovery_and_one_that_gives_that_up(follow):
    async def story(pool):
        uuid, ann, bob = await guarded_music(pool)
        _, second, third = pool.holders("Music")
        pool.lose([third])
        await give_up_on(pool, uuid, "without a zone")
        await check_letters(pool, uuid, bob, 1)

        with answers_to(pool, ann) as answers:
            pool.lose([second])
            assert f"{LETTERS}: time to live by expires is off" in str(await pool.recover())
            await give_up_on(pool, uuid, "lost with the first result")
            await check_letters(pool, uuid, bob, 2)

            pool.lose(pool.region.processes("node")[1:])
            for process in pool.region.processes("gateway", "supervisor"):
                process.crash()
            await pool.recover(AcceptOutdated=True)
            await check_letters(pool, uuid, bob, 1)
            await give_up_on(pool, uuid, "in the second result")
            await check_letters(pool, uuid, bob, 2)
        assert answers == {"AccessDeniedException"}

    follow(story, POOL, ("encryption", "kms"))
