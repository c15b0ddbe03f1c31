"""Users, keys and policies are there from a new pool's first request."""

import asyncio
import contextlib
import json

import pytest

from simulation.product.client import AccessKey, NotDone, Refused, Unknown
from simulation.product.stories import SYSTEM
from simulation.quorum_recovery.losing import POOL
from stator_node.features.backups.jobs.restore.pool_sources import PoolSources
from stator_node.features.quorum_recovery.job.former_pool import FormerRecords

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


async def new_key(pool, name):
    user, allow = {"UserName": name}, policy("Allow", "*")
    await pool.ask("iam:CreateUser", **user)
    await pool.ask("iam:PutUserPolicy", **user, PolicyName="all", PolicyDocument=allow)
    made = await pool.ask("iam:CreateAccessKey", **user)
    return AccessKey(made["AccessKeyId"], made["SecretAccessKey"])


async def scanned(pool, key, name="Music"):
    """Return the number of items, or the name of the refusal."""
    try:
        body = {"TableName": name, "ConsistentRead": True}
        return (await pool.client.once(pool.region, "Scan", body, key=key))["Count"]
    except Refused as error:
        return str(error).partition(":")[0]


def test_revocations_that_only_the_archive_has_hold(follow):
    async def story(pool):
        await pool.create()
        secret = (await pool.create("Secret"))["TableArn"]
        ann, bob, eve = [await new_key(pool, name) for name in ("ann", "bob", "eve")]
        deny = policy("Deny", secret, Principal="*", Action="dynamodb:Scan")
        await asyncio.sleep(3)
        with pool.missed_by_the_survivor_of(SYSTEM):
            await pool.ask("iam:DeleteAccessKey", UserName="eve", AccessKeyId=eve.access_key_id)
            await pool.ask("iam:DeleteUserPolicy", UserName="bob", PolicyName="all")
            await pool.ask("PutResourcePolicy", ResourceArn=secret, Policy=deny)
            await asyncio.sleep(3)

        notes = " ".join((await pool.recover())["Notes"])

        assert await scanned(pool, eve) == "UnrecognizedClientException"
        assert await scanned(pool, bob) == "AccessDeniedException"
        assert await scanned(pool, ann, "Secret") == "AccessDeniedException"
        assert await scanned(pool, ann) == 50
        assert "users/bob" in notes and "The policies of Secret" in notes

    follow(story, POOL)


@pytest.mark.parametrize("is_store_back", [True, False])
def test_an_archive_that_is_behind_or_away_takes_no_key(follow, is_store_back):
    async def story(pool):
        await pool.create()
        await new_key(pool, "ann")
        await asyncio.sleep(3)
        cut_off = pool.region.outside.without_store
        cut_off += pool.region.processes("supervisor")
        bob = await new_key(pool, "bob")
        await asyncio.sleep(3)
        pool.lose(pool.region.processes("node")[1:])
        plan_id = await pool.confirm()
        if is_store_back:
            cut_off.clear()

        result = await pool.until_state(plan_id, "RECOVERED")
        await pool.until_joined()

        assert await scanned(pool, bob) == 50
        assert ("The archive cannot be read" in str(result["Notes"])) != is_store_back
        cut_off.clear()

    follow(story, POOL)


class Interruption:
    """Holds the first attempt after it has restored the records, until the supervisors restart."""

    def __init__(self, monkeypatch):
        self._is_held = False
        finish = FormerRecords.finish

        async def held_once(former):
            if not self._is_held:
                self._is_held = True
                await asyncio.Event().wait()
            await finish(former)

        monkeypatch.setattr(FormerRecords, "finish", held_once)

    async def reached(self, pool):
        for process in pool.region.processes("gateway", "supervisor"):
            process.may_end = True
        while not self._is_held:  # noqa: ASYNC110  # It is set in another process.
            await asyncio.sleep(0.1)
        await asyncio.sleep(2)

    async def restart(self, pool, plan_id):
        """Return the notes of the result."""
        for process in pool.region.processes("supervisor"):
            process.crash()
        result = await pool.until_state(plan_id, "RECOVERED")
        await pool.until_joined()
        return " ".join(result["Notes"])


@pytest.mark.parametrize("answers_first", [True, False])
def test_a_restart_keeps_what_the_first_attempt_has_decided(follow, monkeypatch, answers_first):
    interruption, history, answers = Interruption(monkeypatch), PoolSources.history, answers_first

    async def history_or_silence(*arguments):
        if not answers:
            await asyncio.Event().wait()
        return await history(*arguments)

    monkeypatch.setattr(PoolSources, "history", history_or_silence)

    async def story(pool):
        nonlocal answers
        await pool.create()
        secret = (await pool.create("Secret"))["TableArn"]
        ann, eve = [await new_key(pool, name) for name in ("ann", "eve")]
        deny = policy("Deny", secret, Principal="*", Action="dynamodb:Scan")
        await asyncio.sleep(3)
        with pool.missed_by_the_survivor_of(SYSTEM):
            await pool.ask("iam:DeleteAccessKey", UserName="eve", AccessKeyId=eve.access_key_id)
            await pool.ask("PutResourcePolicy", ResourceArn=secret, Policy=deny)
            await asyncio.sleep(3)
        plan_id = await pool.confirm()
        await interruption.reached(pool)
        answers = not answers_first

        notes = await interruption.restart(pool, plan_id)

        refusals = ["UnrecognizedClientException", "AccessDeniedException"]
        seen = [await scanned(pool, eve), await scanned(pool, ann, "Secret")]
        assert seen == (refusals if answers_first else [50, 50])
        assert ("and stay so" in notes) == ("The policies of Secret" in notes) == answers_first
        assert ("The archive cannot be read" in notes) != answers_first
        assert await scanned(pool, ann) == 50

    follow(story, POOL)
