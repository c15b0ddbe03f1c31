"""Users, keys and policies are there from a new pool's first request."""

import asyncio
import contextlib
import json

import pytest

from simulation.product.client import AccessKey, NotDone, Refused, Unknown
from simulation.quorum_recovery.losing import POOL

pytestmark = pytest.mark.long


def policy(effect, resource, **more):
    statement = {"Effect": effect, "Action": "dynamodb:*", "Resource": resource, **more}
    return json.dumps({"Version": "2012-10-17", "Statement": [statement]})


def test_a_user_gets_503_until_the_first_answer_which_follows_the_policies(follow):
    async def story(pool):
        await pool.create()
        secret = (await pool.create("Secret"))["TableArn"]
        user = {"UserName": "ann"}
        principal = {"AWS": (await pool.ask("iam:CreateUser", **user))["Arn"]}
        allow, deny = policy("Allow", "*"), policy("Deny", secret, Principal=principal)
        await pool.ask("iam:PutUserPolicy", **user, PolicyName="all", PolicyDocument=allow)
        await pool.ask("PutResourcePolicy", ResourceArn=secret, Policy=deny)
        made = await pool.ask("iam:CreateAccessKey", **user)
        key, answers = AccessKey(made["AccessKeyId"], made["SecretAccessKey"]), set()
        await asyncio.sleep(3)
        pool.lose(pool.region.processes("node")[1:])

        async def scan(name):
            while True:
                await asyncio.sleep(0.05)
                try:
                    with contextlib.suppress(NotDone, Unknown):
                        body = {"TableName": name, "ConsistentRead": True}
                        page = await pool.client.once(pool.region, "Scan", body, key=key)
                        answers.add((name, page["Count"]))
                except Refused as error:
                    answers.add((name, str(error).partition(":")[0]))

        scans = [asyncio.create_task(scan(name)) for name in ("Music", "Secret")]
        await pool.recover()
        await asyncio.sleep(3)
        for task in scans:
            task.cancel()

        assert answers == {("Music", 50), ("Secret", "AccessDeniedException")}

    follow(story, POOL)
