"""A deleted or lost table's Denies hold for its stream and for a restore by its name."""

import asyncio
import json
from contextlib import closing, suppress

import pytest
from botocore.exceptions import ClientError

from stator_core.errors import ServiceUnavailable, ValidationException
from stator_core.features.backups.archive.objects import RETAINED_POINTS
from stator_node.engine.object_store.bucket import StoreFailed
from stator_node.engine.object_store.keyring import make_keys
from support import blackbox
from support.access.access_policies import allow, deny, document
from support.backups.archived_pool import ArchivedPool, in_virtual_time
from support.blackbox import Connection, boto3_client, surely, wait_for, wait_until_active
from support.service_clients import client_of
from support.table_bodies import create_body
from support.variants import thorough_but

DENIED = "AccessDeniedException"
STREAM = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "NEW_IMAGE"}}
LATEST = {"SourceTableName": "Music", "UseLatestRestorableTime": True, "TargetTableName": "Copy"}


def new_user(server, name, *statements):
    iam = client_of("iam", server.url, "query")
    arn = iam.create_user(UserName=name)["User"]["Arn"]
    iam.put_user_policy(
        UserName=name, PolicyName="p", PolicyDocument=document(allow(), *statements)
    )
    made = iam.create_access_key(UserName=name)["AccessKey"]
    return arn, (made["AccessKeyId"], made["SecretAccessKey"])


@pytest.mark.long
@pytest.mark.parametrize("zones", thorough_but(1, [1, 3]))
def test_denies_outlive_their_table_a_restart_and_a_new_table_of_its_name(start_stator, zones):
    server = start_stator(f"--zones={zones}")
    client, tagged = boto3_client(server.url), {"StringEquals": {"aws:ResourceTag/team": "a"}}
    named, by_policy = new_user(server, "ann")
    (_, by_tag), (_, free) = (
        new_user(server, "bob", deny(Condition=tagged)),
        new_user(server, "eve"),
    )
    body = create_body(Tags=[{"Key": "team", "Value": "a"}], **STREAM)
    table = client.create_table(**body)["TableDescription"]
    wait_until_active(client, "Music")
    stream, on = table["LatestStreamArn"], {"PointInTimeRecoveryEnabled": True}
    client.update_continuous_backups(TableName="Music", PointInTimeRecoverySpecification=on)
    of_all = deny("dynamodb:DescribeStream", Principal="*")
    for arn, statement in ((stream, of_all), (table["TableArn"], deny(Principal={"AWS": named}))):
        client.put_resource_policy(ResourceArn=arn, Policy=document(statement))

    def check(**choice):
        for key in ((), free):
            with pytest.raises(ClientError, match="explicit deny"):
                surely(blackbox.boto3_streams(server.url, *key).describe_stream, StreamArn=stream)
        for key in (by_policy, by_tag, free):
            with closing(Connection(server.url, key)) as connection:
                answer = connection.surely("StatorRestore", LATEST | choice | {"DryRun": True})
            assert answer.error == (None if key is free else "AccessDeniedException")

    client.delete_table(TableName="Music")
    wait_for(lambda: not client.list_tables()["TableNames"] or None, "the deletion")
    check()
    server.stop()
    client = boto3_client(server.start().url)
    check()
    new = surely(client.create_table, **create_body(**STREAM))["TableDescription"]
    check(SourceTableId=table["TableId"])
    earlier = LATEST | {"UseLatestRestorableTime": False, "RestoreDateTime": 1}
    with closing(Connection(server.url, by_policy)) as connection:
        assert connection.surely("StatorRestore", earlier).error == "AccessDeniedException"
    surely(blackbox.boto3_streams(server.url).describe_stream, StreamArn=new["LatestStreamArn"])


def error_of(server, key, operation, body):
    with closing(Connection(server.url, key)) as connection:
        return connection.surely(operation, body).error


@pytest.mark.long
@pytest.mark.parametrize("zones", thorough_but(1, [1, 3]))
def test_denies_outlive_their_pool(start_stator, tmp_path, zones):
    make_keys(tmp_path / "keys")
    flags = f"--archive=file://{tmp_path}/archive", f"--archive-keys={tmp_path}/keys"
    client = boto3_client((lost := start_stator(*flags)).url)
    body = create_body(Tags=[{"Key": "team", "Value": "a"}], **STREAM)
    table = client.create_table(**body)["TableDescription"]
    named, by_policy = new_user(lost, "ann")
    _, by_tag = new_user(lost, "bob", deny(Condition={"Null": {"aws:ResourceTag/team": "false"}}))
    _, by_stream = new_user(lost, "eve", deny(resource=table["LatestStreamArn"]))
    policy, on = document(deny(Principal={"AWS": named})), {"PointInTimeRecoveryEnabled": True}
    client.put_resource_policy(ResourceArn=table["TableArn"], Policy=policy)
    client.update_continuous_backups(TableName="Music", PointInTimeRecoverySpecification=on)
    server = start_stator(*flags, f"--zones={zones}", data=tmp_path / "new")
    with closing(Connection(server.url)) as connection:
        restore = lambda **body: (
            connection.surely("StatorRestoreAll", body | {"AllowEmpty": True}).text
        )
        is_archived = lambda plan: b'"RECOVERY"' in plan and b'"keys":3' in plan
        wait_for(lambda: is_archived(restore(DryRun=True)) or None, "the archive")
        lost.stop()
        wait_for(lambda: b'"EndTime"' in restore(ClientToken="one") or None, "the restore")

    client, users = boto3_client(server.url), (by_policy, by_tag, by_stream)
    stream = client.describe_table(TableName="Music")["Table"]["LatestStreamArn"]
    reads = []
    for key in users:
        try:
            surely(blackbox.boto3_streams(server.url, *key).describe_stream, StreamArn=stream)
            reads.append(None)
        except ClientError as error:
            reads.append(error.response["Error"]["Code"])
    client.delete_table(TableName="Music")
    wait_for(lambda: not client.list_tables()["TableNames"] or None, "the deletion")
    asked = LATEST | {"SourceTableId": table["TableId"], "DryRun": True}
    restores = [error_of(server, key, "StatorRestore", asked) for key in users]

    assert (reads, restores) == ([None, None, DENIED], [DENIED, DENIED, None])


async def judged(pool, seconds=None, table_id="", token=""):
    source = json.dumps(["Music", seconds, table_id, token])
    return [(it.tags, it.policy) for it in await pool.process.backups.archived_tables(source)]


async def guard(pool):
    """Give the table a policy, and return what a restore of it must be judged by."""
    text = document(deny("dynamodb:RestoreTableToPointInTime", Principal="*"))
    await pool.call("PutResourcePolicy", ResourceArn=pool.tables["Music"].arn, Policy=text)
    return [((), pool.tables["Music"].policy_text(None))]


async def end_window(pool):
    await asyncio.sleep(8)
    table = pool.give_up_timeline()
    off = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": False}}
    await pool.call("UpdateContinuousBackups", TableName="Music", **off)
    await asyncio.sleep(8)
    return table


@in_virtual_time
async def test_a_window_without_a_system_backup_has_the_last_policy_and_tags():
    pool = await ArchivedPool().make("Music")
    table = await end_window(pool)
    await guard(pool)
    await pool.call("TagResource", ResourceArn=table.arn, Tags=[{"Key": "team", "Value": "a"}])
    last = pool.tables["Music"]
    assert not await judged(pool, table_id=last.table_id)
    await pool.call("DeleteTable", TableName="Music")
    await pool.until(lambda: not pool.tables)
    await pool.restart()

    answer = await pool.call("StatorRestore", **LATEST, DryRun=True)
    assert answer["Restore"]["Status"] == "FEASIBLE"
    assert await judged(pool) == [(last.tags, last.policy_text(None))]


@in_virtual_time
async def test_another_pools_ended_window_has_the_policy_of_that_pools_record():
    old = await ArchivedPool().make("Music")
    await end_window(old)
    guarded, pool = await guard(old), await old.lose()
    assert await judged(pool) == guarded

    pool.archive.objects[pool.names(f"records/{old.owner}")[-1]] = b"damaged"
    with pytest.raises(ValidationException, match="as an administrator"):
        await judged(pool)


@in_virtual_time
async def test_an_older_record_does_not_hide_a_windows_policy():
    old = await ArchivedPool().make("Music")
    await asyncio.sleep(8)
    await old.make("Other", recovery=False)  # So one record is newer than the window's beginning.
    await asyncio.sleep(8)
    stored = old.names(f"records/{old.owner}")
    guarded, pool = await guard(old), await old.lose()
    for name in set(pool.names(f"records/{old.owner}")) - set(stored):
        del pool.archive.objects[name]

    assert stored and await judged(pool) == guarded


@in_virtual_time
async def test_a_table_that_another_pool_has_deleted_keeps_its_policy():
    old = await ArchivedPool().make("Music")
    await asyncio.sleep(8)
    guarded = await guard(old)
    await old.call("DeleteTable", TableName="Music")

    assert await judged(await old.lose(after=60)) == guarded


@in_virtual_time
async def test_a_namesake_hides_another_pools_policy_only_for_the_times_that_it_has():
    other = await ArchivedPool().make("Music")
    guarded, pool = await guard(other), ArchivedPool(other.process.object_store)
    await pool.make("Music", recovery=False)
    await asyncio.sleep(20)
    assert await judged(pool, before := pool.now() - 10) == guarded

    on = {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}}
    await pool.call("UpdateContinuousBackups", TableName="Music", **on)
    await asyncio.sleep(20)
    assert [await judged(pool, it) for it in (before, pool.now() - 10, None)] == [guarded, [], []]


@in_virtual_time
async def test_without_the_store_only_the_progress_of_a_restore_is_told():
    pool = await (await ArchivedPool().make("Music")).lose()
    await pool.call("StatorRestore", **LATEST, ClientToken="begun")

    async def fail(*_):
        raise StoreFailed("it is away")

    pool.archive.before = fail
    assert await judged(pool, token="begun") == []
    with pytest.raises(ServiceUnavailable):
        await judged(pool, token="new")


@in_virtual_time
async def test_a_restored_pool_names_the_policies_that_now_withhold_the_new_stream():
    old = await ArchivedPool().make("Music", **STREAM)
    table = old.tables["Music"]
    text = document(deny(resource=f"{table.arn}/stream/{table.latest_stream_label}"))
    old.iam("CreateUser", UserName="ann")
    old.iam("CreateGroup", GroupName="all")
    old.iam("PutGroupPolicy", GroupName="all", PolicyName="p", PolicyDocument=text)
    made = old.iam("CreatePolicy", PolicyName="shared", PolicyDocument=document(allow()))
    old.iam("CreatePolicyVersion", PolicyArn=made["Policy"]["Arn"], PolicyDocument=text)
    pool = await old.lose()

    (warning,) = (await pool.restore_all())["Warnings"]

    assert "of groups/all, policies/shared withheld" in warning
    assert str(pool.account.archived()).count(f"{table.arn}/stream/*") == 2


@in_virtual_time
async def test_a_restore_begins_however_long_its_policies_take_to_read():
    old = await ArchivedPool().make("Music")
    moment, pool = old.now() + 1, await old.lose(after=20)
    body = {"SourceTableName": "Music", "RestoreDateTime": moment, "TargetTableName": "Copy"}
    for number in range(150):  # Reading them takes longer than a source that was found is kept.
        pool.archive.objects[f"{RETAINED_POINTS}another/{number}"] = b""
    pool.archive.before = lambda *_: asyncio.sleep(1)

    async with asyncio.timeout(1_000):
        while "Copy" not in pool.tables:
            with suppress(ServiceUnavailable):
                await judged(pool, moment)
                await pool.call("StatorRestore", **body)
