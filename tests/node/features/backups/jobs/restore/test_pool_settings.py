"""A restored pool has the settings of its items' time, and every later revocation."""

import asyncio
import json
from dataclasses import replace

import pytest

from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.features.backups.archive.management.record import Home
from stator_node.features.backups.archive.writing import archiver
from stator_node.features.backups.jobs.restore import pool_settings
from support.access.access_policies import allow, deny, document
from support.backups.archived_pool import ArchivedPool
from support.backups.memory_store import at_once
from support.one_node import ACCOUNT, item
from support.virtual_hosts import in_virtual_time, run

DENIAL = deny("dynamodb:Scan", Principal="*")
EXPIRING = {"Enabled": True, "AttributeName": "until"}
OLDER_ACCOUNT = {"secret": {"secret": "00" * 32}}  # Something was declared, but what is unknown.


def to(name):
    return allow("dynamodb:Scan", Principal={"AWS": f"arn:aws:iam::{ACCOUNT}:user/{name}"})


def statements(pool, name="Pay"):
    text = pool.tables[name].policy_text(None)
    return json.loads(text)["Statement"] if text else []


def effects(pool):
    return [each["Effect"] for each in statements(pool)]


async def guard(pool, *wanted):
    arn = pool.tables["Pay"].arn
    if wanted:
        text = document(*(each | {"Resource": arn} for each in wanted))
        await pool.call("PutResourcePolicy", ResourceArn=arn, Policy=text)
    else:
        await pool.call("DeleteResourcePolicy", ResourceArn=arn)


async def remove_salaries_and_loosen(old):
    await old.call("DeleteItem", TableName="Pay", Key=item("first"))
    await guard(old)
    await old.call("UpdateTimeToLive", TableName="Pay", TimeToLiveSpecification=EXPIRING)


async def only_records(verb, name):
    if verb in ("put", "create") and not name.startswith("records/"):
        raise StoreFailed("the store does not answer")


async def restored(old, **members):
    pool = await old.lose()
    pool.archive.before = at_once
    shown = await pool.restore_all(**members)
    assert shown["Status"] == "COMPLETED"
    return pool, " ".join(shown["Warnings"])


def test_the_settings_are_opened_in_a_thread_for_the_request_and_for_its_job(monkeypatch):
    tasks, revoke = [], pool_settings._revoke

    def noted(*arguments):
        tasks.append(asyncio.current_task())  # Work of a virtual thread has no task.
        return revoke(*arguments)

    async def story():
        old = await ArchivedPool().make("Pay")
        await asyncio.sleep(20)
        await restored(old)

    monkeypatch.setattr(pool_settings, "_revoke", noted)
    run(story())

    assert tasks == [None, None]


@in_virtual_time
async def test_settings_that_reach_the_store_before_their_items_are_not_restored():
    old = await ArchivedPool().make("Pay")
    await guard(old, DENIAL)
    await asyncio.sleep(20)
    old.archive.before = only_records
    await remove_salaries_and_loosen(old)

    pool, _ = await restored(old)

    assert (await pool.keys("Pay"), effects(pool)) == (["first"], ["Deny"])
    assert pool.tables["Pay"].expires_by is None


@in_virtual_time
async def test_a_backup_is_guarded_as_when_it_was_taken_and_meets_no_later_time_to_live():
    old = await ArchivedPool().make("Pay", recovery=False)
    await guard(old, DENIAL)
    await old.call("CreateBackup", TableName="Pay", BackupName="salaries")
    await asyncio.sleep(20)
    await remove_salaries_and_loosen(old)
    await guard(old, to("everybody"))

    pool, warnings = await restored(old)

    assert (await pool.keys("Pay"), effects(pool)) == (["first"], ["Deny"])
    assert pool.tables["Pay"].expires_by is None
    assert "The policies of Pay" in warnings and "Time to live is off in Pay" in warnings


@in_virtual_time
async def test_a_stuck_table_brings_back_one_that_was_deleted_since_and_names_a_new_one(
    monkeypatch,
):
    monkeypatch.setattr(archiver, "PART_BYTES", 200_000)
    old = await ArchivedPool().make("Stuck", "Pay")
    await asyncio.sleep(20)

    async def hold(verb, name):
        if verb == "create" and old.tables["Stuck"].archive_timeline in name:
            await asyncio.Event().wait()

    old.archive.before = hold
    for key in "ab":  # too much for a bundle
        await old.call("PutItem", TableName="Stuck", Item=item(key) | {"v": {"S": "x" * 300_000}})
    await asyncio.sleep(20)
    await old.put("Pay", "later")
    await guard(old, DENIAL)
    await old.call("DeleteTable", TableName="Pay")
    await old.until(lambda: "Pay" not in old.tables)
    await old.make("New")

    pool, warnings = await restored(old)

    assert (sorted(pool.tables), await pool.keys("Pay")) == (["Pay", "Stuck"], ["first"])
    assert effects(pool) == ["Deny"]
    assert "did not have them at that time: New." in warnings


async def a_time(old):
    await asyncio.sleep(5)
    then = old.now()
    await asyncio.sleep(2)
    return {"RestoreDateTime": then}


@in_virtual_time
async def test_a_table_s_later_revocations_hold_and_its_later_grants_do_not():
    old = await ArchivedPool().make("Pay")
    for name in ("stays", "leaves", "comes"):
        old.iam("CreateUser", UserName=name)
    await guard(old, to("stays"), to("leaves"))
    then = await a_time(old)
    await guard(old, to("stays"), to("comes"), deny("dynamodb:Query", Principal="*"))

    pool, _ = await restored(old, **then)

    assert [each["Principal"] for each in statements(pool)] == [to("stays")["Principal"], "*"]


@pytest.mark.parametrize("damaged", [0, 1])
@in_virtual_time
async def test_a_time_revives_no_key_and_no_user(damaged):
    old = await ArchivedPool().make("Pay")
    for name in ("stays", "leaves"):
        old.iam("CreateUser", UserName=name)
    ids = [old.iam("CreateAccessKey", UserName="stays")["AccessKey"]["AccessKeyId"] for _ in "ab"]
    then = await a_time(old)
    old.iam("DeleteAccessKey", UserName="stays", AccessKeyId=ids[0])
    old.iam("UpdateAccessKey", UserName="stays", AccessKeyId=ids[1], Status="Inactive")
    old.iam("DeleteUser", UserName="leaves")
    await asyncio.sleep(5)
    old.iam("CreateUser", UserName="leaves")
    await asyncio.sleep(5)
    if damaged:
        old.archive.objects[old.names("records/")[-1]] = b"damaged"

    pool, warnings = await restored(old, **then)

    keys = pool.iam("ListAccessKeys", UserName="stays")["AccessKeyMetadata"]
    assert [(each["AccessKeyId"], each["Status"]) for each in keys] == [(ids[1], "Inactive")]
    assert pool.users == ["stays"]
    assert ("users/leaves" in warnings, "Repeat the last" in warnings) == (True, bool(damaged))


@in_virtual_time
async def test_a_tag_that_a_policy_reads_is_not_put_back_in_force():
    old = await ArchivedPool().make("Pay", Tags=[{"Key": "open", "Value": "yes"}])
    old.iam("CreateUser", UserName="ann")
    text = document(allow(Condition={"StringEquals": {"aws:ResourceTag/open": "yes"}}))
    old.iam("PutUserPolicy", UserName="ann", PolicyName="tagged", PolicyDocument=text)
    then = await a_time(old)
    await old.call("UntagResource", ResourceArn=old.tables["Pay"].arn, TagKeys=["open"])

    pool, _ = await restored(old, **then)

    assert effects(pool) == ["Deny"]


@pytest.mark.parametrize(
    "operation, change",
    [
        ("UpdateUser", {"NewUserName": "anna"}),
        ("UpdateUser", {"NewPath": "/left/"}),
        ("UntagUser", {"TagKeys": ["oncall"]}),
    ],
)
@in_virtual_time
async def test_a_user_whose_arn_or_tags_have_changed_is_refused_and_named(operation, change):
    old = await ArchivedPool().make("Pay")
    old.iam("CreateUser", UserName="ann", Tags=[{"Key": "oncall", "Value": "yes"}])
    then = await a_time(old)
    old.iam(operation, UserName="ann", **change)

    pool, warnings = await restored(old, **then)

    assert "users/ann" in warnings
    assert "Deny" in str(pool.iam("GetUserPolicy", UserName="ann", PolicyName="Restored"))


def reading(tag):
    return document(allow(Condition={"StringEquals": {f"aws:ResourceTag/{tag}": "yes"}}))


def made_user(old, tag):
    old.iam("CreateUser", UserName="ann")
    old.iam("PutUserPolicy", UserName="ann", PolicyName="tagged", PolicyDocument=reading(tag))


def declared_user(old, tag):
    old.account.declare({"users": {"ann": {"inline": {"tagged": reading(tag)}}}})


def account_policy(old, tag):
    old.account.declare({"account_policies": {"tagged": {"document": reading(tag)}}})


def declared_role(old, _):
    trust = document({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": ACCOUNT}})
    old.account.declare({"roles": {"reader": {"trust": trust}}})


@pytest.mark.parametrize("recovery", [True, False], ids=["after the instant", "after its backup"])
@pytest.mark.parametrize(
    "give, tag, is_closed",
    [
        (lambda *_: None, "", False),
        (made_user, "opener", False),
        (made_user, "OPEN", True),
        (declared_user, "team", False),
        (declared_user, "open", True),
        (account_policy, "open", True),
        (declared_role, "a session's policy may read any", True),
    ],
)
@in_virtual_time
async def test_a_retagged_table_is_closed_if_a_policy_may_read_the_tag(
    give, tag, is_closed, recovery
):
    tags = [{"Key": "Open", "Value": "yes"}]
    old = await ArchivedPool().make("Pay", "Same", recovery=recovery, Tags=tags)
    for name in () if recovery else old.tables:
        await old.call("CreateBackup", TableName=name, BackupName="nightly")
    then = await a_time(old)
    give(old, tag)
    await old.call("UntagResource", ResourceArn=old.tables["Pay"].arn, TagKeys=["Open"])

    pool, warnings = await restored(old, **(then if recovery else {}))

    assert (effects(pool), statements(pool, "Same")) == (["Deny"] * is_closed, [])
    assert ("Closed by a Deny: Pay. Tags" in warnings) is is_closed
    assert ("DeleteResourcePolicy" in warnings) is is_closed and "withhold" not in warnings


@pytest.mark.parametrize("lack", ["an older record", "a damaged record"])
@in_virtual_time
async def test_a_retagged_table_is_closed_if_the_archive_cannot_tell_what_policies_read(lack):
    old = await ArchivedPool().make("Pay", Tags=[{"Key": "open", "Value": "yes"}])
    if lack == "an older record":
        old.kinds["account"] = replace(old.kinds["account"], offer=lambda: OLDER_ACCOUNT)
    then = await a_time(old)
    await old.call("UntagResource", ResourceArn=old.tables["Pay"].arn, TagKeys=["open"])
    await asyncio.sleep(5)
    if lack == "a damaged record":
        declared_user(old, "open")
        await asyncio.sleep(5)
        old.archive.objects[old.names("records/")[-1]] = b"damaged"

    pool, _ = await restored(old, **then)

    assert effects(pool) == ["Deny"]


@in_virtual_time
async def test_records_that_a_wrong_clock_has_dated_ahead_are_restored():
    old = await ArchivedPool().make("Pay")
    shared = old.process.archive_manager.shared
    shared.now, now = lambda: now() + (1 << 50), shared.now
    old.iam("CreateUser", UserName="ann")
    await asyncio.sleep(2)
    del shared.now
    old.iam("CreateUser", UserName="bob")

    pool, _ = await restored(old)

    assert pool.users == ["ann", "bob"]


@pytest.mark.parametrize("recovery", [True, False])
@in_virtual_time
async def test_a_table_that_was_deleted_since_keeps_its_last_revocations(recovery):
    old = await ArchivedPool().make("Pay", recovery=recovery)
    await old.call("CreateBackup", TableName="Pay", BackupName="salaries")
    then = await a_time(old)
    await guard(old, DENIAL)
    await asyncio.sleep(5)
    await old.call("DeleteTable", TableName="Pay")
    for name in ("ann", "bob", "eve"):
        await asyncio.sleep(5)
        old.iam("CreateUser", UserName=name)

    pool, _ = await restored(old, **then)

    assert (await pool.keys("Pay"), effects(pool)) == (["first"], ["Deny"])


@in_virtual_time
async def test_a_server_that_waits_for_a_take_over_is_restored_with_its_last_items():
    old = await ArchivedPool().make("Pay", "Idle")
    await asyncio.sleep(20)
    claims = old.process.archive_manager.shared.claims
    for directory in ("here", "moved"):
        claims.home = Home(directory, "archive")
        await claims.is_alone()
    await asyncio.sleep(600)
    await old.put("Pay", "later")

    pool, warnings = await restored(old)

    assert (await pool.keys("Pay"), warnings) == (["first", "later"], "")
