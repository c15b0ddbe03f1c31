"""A whole pool's restore in virtual time. With real processes: features/test_pool_restore.py."""

import asyncio
import secrets
from types import SimpleNamespace

import pytest

from stator_core.model.keys import keys
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.features.backups.archive.writing import archiver
from stator_node.features.encryption.key_sources.key_source import KeyUnavailable, KeyUnknown
from stator_node.features.encryption.table_keys import TableKeys
from stator_node.features.vectors.rows import entry_of
from stator_node.roles.archived_records import ArchivedRecords
from support import virtual_hosts
from support.access.access_policies import allow, deny, document
from support.backups.archived_pool import ArchivedPool, in_virtual_time
from support.backups.memory_store import at_once
from support.one_node import CALLER, item
from support.vectors import vector, vector_index


async def lost_pool(old_key=None, **options):
    old = await ArchivedPool(key=old_key).make("Ann", "Bob")
    old.iam("CreateUser", UserName="teller")
    return await old.lose(**options)


def table_ids(pool):
    return {name: each.table_id for name, each in pool.tables.items()}


@virtual_hosts.in_virtual_time
async def test_a_transaction_of_which_one_table_is_archived_is_in_neither(monkeypatch):
    monkeypatch.setattr(archiver, "PART_BYTES", 200_000)
    old = await ArchivedPool().make("Ann", "Bob")

    async def both(key):
        large = {"v": {"S": "x" * 300_000}}  # for a segment, and not the bundle that has Ann's
        items = {"Ann": item(key), "Bob": item(key) | large}
        puts = [{"Put": {"TableName": name, "Item": each}} for name, each in items.items()]
        await old.call("TransactWriteItems", TransactItems=puts)

    async def hold_bob(verb, name):
        if verb == "create" and old.tables["Bob"].archive_timeline in name:
            await asyncio.Event().wait()

    await both("whole")
    await asyncio.sleep(8)
    old.archive.before = hold_bob
    await both("torn")
    pool = await old.lose()
    pool.archive.before = at_once

    assert (await pool.restore_all())["Status"] == "COMPLETED"
    assert await pool.keys("Ann") == await pool.keys("Bob") == ["first", "whole"]
    source = {"SourceTableName": "Ann", "SourceTableId": old.tables["Ann"].table_id}
    await pool.restore("Alone", UseLatestRestorableTime=True, **source)
    await pool.ended()
    assert "torn" in await pool.keys("Alone")


@in_virtual_time
async def test_a_vector_index_comes_back_with_its_entries():
    old = await ArchivedPool().make("Ann", VectorIndexes=[vector_index(hash_="sk")])
    await old.call("PutItem", TableName="Ann", Item=item("near") | {"v": vector(1, 2, 3)})
    pool = await old.lose()

    assert (await pool.restore_all())["Status"] == "COMPLETED"
    table = pool.tables["Ann"]
    (had,), (has,) = old.tables["Ann"].vector_indexes, table.vector_indexes
    assert (has.name, has.vector, has.status) == (had.name, had.vector, "ACTIVE")
    ((start, end),) = keys.scan_bounds(table, has, 0, 1)
    entries = [entry_of(*each) for each in pool.process.store.cursor("items", start, end)]
    assert entries == [item("near", v="1,2,3")]


@in_virtual_time
async def test_a_time_gives_the_items_settings_and_users_of_then():
    old = await ArchivedPool().make("Ann", Tags=[{"Key": "was", "Value": "then"}])
    old.iam("CreateUser", UserName="teller")
    await asyncio.sleep(5)
    then = old.now()
    await asyncio.sleep(1)
    old.iam("CreateUser", UserName="later")
    await old.call("UntagResource", ResourceArn=old.tables["Ann"].arn, TagKeys=["was"])
    await old.put("Ann", "later")
    await old.make("Bob")
    pool = await old.lose()

    late = await pool.refusal("StatorRestoreAll", RestoreDateTime=then + 3600)
    assert late.startswith("InvalidRestoreTimeException: The pool can be restored up to")
    assert "nothing of" in await pool.refusal("StatorRestoreAll", RestoreDateTime=then - 3600)
    await pool.restore_all(RestoreDateTime=then)
    assert (list(pool.tables), await pool.keys("Ann"), pool.users) == (
        ["Ann"],
        ["first"],
        ["teller"],
    )
    assert pool.tables["Ann"].tags == (("was", "then"),)
    other = await pool.refusal("StatorRestoreAll", RestoreDateTime=then + 1)
    assert "has been restored as of" in other

    await pool.call("DeleteTable", TableName="Ann")
    await pool.until(lambda: not pool.tables)
    await pool.restore_all("two")
    assert (sorted(pool.tables), await pool.keys("Ann")) == (["Ann", "Bob"], ["first", "later"])


@pytest.mark.long
@in_virtual_time
async def test_it_goes_on_after_a_crash_at_each_write_and_makes_nothing_twice():
    first = await lost_pool()
    objects = dict(first.archive.objects)
    await first.lose(0)
    for writes in range(1, 100):
        pool = ArchivedPool()
        pool.archive.objects = dict(objects)
        write, left, is_due = pool.process.store.write, [writes], asyncio.Event()

        def counted(*given, write=write, left=left, is_due=is_due, **named):
            write(*given, **named)
            left[0] -= named.get("sync", False)
            if not left[0]:
                is_due.set()

        pool.process.store.write = counted
        begun = await pool.ask()
        await asyncio.wait([waiting := asyncio.create_task(is_due.wait())], timeout=30)
        waiting.cancel()
        made, has_ended = table_ids(pool), not pool.process.backups.jobs.running()
        await pool.restart()
        ended = await pool.restore_all()

        assert (ended["Status"], ended["Items"], pool.users) == ("COMPLETED", 2, ["teller"]), writes
        assert ended["RestoreDateTime"] == begun["RestoreDateTime"]
        assert made.items() <= table_ids(pool).items()
        assert [each.recovery_days for each in pool.tables.values()] == [35, 35]
        await pool.lose(0)
        if has_ended:
            break
    assert 10 < writes < 99


@in_virtual_time
async def test_a_failed_table_is_taken_up_at_the_same_instant_though_the_source_goes_on():
    old = await ArchivedPool().make("Ann", "Bob")
    old.iam("CreateUser", UserName="teller")
    await asyncio.sleep(8)
    pool = ArchivedPool(old.process.object_store)
    begun = await pool.ask(ClientToken="one")
    [name] = old.names(f"{old.tables['Bob'].archive_timeline}/slices/")
    content = old.archive.objects.pop(name)
    failed = await pool.restore_all()
    assert (failed["Status"], list(pool.tables)) == ("FAILED", ["Ann"])
    assert failed["Message"] == f"not restored: Bob. Bob: {name} is not in the store"

    made, old.archive.objects[name] = table_ids(pool), content
    pool.iam("DeleteUser", UserName="teller")
    await old.put("Bob", "later")
    await asyncio.sleep(8)
    assert (await pool.restore_all())["Status"] == "FAILED"  # The same request only looks.
    ended = await pool.restore_all("two")
    assert (ended["Status"], ended["RestoreDateTime"]) == ("COMPLETED", begun["RestoreDateTime"])
    assert (await pool.keys("Bob"), pool.users) == (["first"], [])
    assert made.items() < table_ids(pool).items()


@in_virtual_time
async def test_one_that_is_cancelled_before_a_table_serves_is_thrown_away_whole():
    pool = await lost_pool()
    assert "has begun" in await pool.refusal("StatorRestoreAll", Cancel=True)
    objects = dict(pool.archive.objects)
    owner = (await pool.ask(ClientToken="one"))["Owner"]
    free = pool.hold_slices()
    await pool.until(lambda: len(pool.tables) == 2)
    jobs = (await pool.call("StatorDescribeArchive"))["Jobs"]
    assert ("pool-restore", owner) in [(each["Kind"], each["Id"]) for each in jobs]
    await pool.ask(Cancel=True)

    assert ((await pool.restore_all())["Message"], pool.tables) == ("it was cancelled", {})
    await asyncio.sleep(8)
    assert (pool.users, pool.archive.objects) == ([], objects)
    free.set()
    assert (await pool.restore_all("two"))["Status"] == "COMPLETED"
    await asyncio.sleep(8)
    assert pool.owner not in ("", owner)
    assert objects.items() < pool.archive.objects.items()


@in_virtual_time
async def test_one_whose_tables_all_fail_is_thrown_away_whole():
    pool = await lost_pool()
    await pool.ask(ClientToken="one")
    for name in pool.names("/slices/"):
        del pool.archive.objects[name]

    assert (await pool.restore_all())["Message"].startswith("not restored: Ann, Bob.")
    assert (pool.tables, pool.users) == ({}, [])


@in_virtual_time
async def test_a_missing_pool_key_is_named_and_a_lost_one_gives_up_the_account_alone(tmp_path):
    keys, own = tmp_path / "old", tmp_path / "new"
    for each in (keys, own):
        each.write_text(secrets.token_hex(32) + "\n")
    fingerprint = PoolKey(keys).seal(b"", b"")[1:9].hex()
    pool = await lost_pool(PoolKey(keys), key=PoolKey(own))
    assert not any(b"teller" in each for each in pool.archive.objects.values())

    assert f"sealed by the pool key {fingerprint}" in await pool.refusal("StatorRestoreAll")
    assert (pool.tables, pool.process.backups.jobs.running()) == ({}, [])
    first = own.read_text()
    own.write_text(f"{first}lost {fingerprint}")
    assert "declared lost" in (await pool.ask(DryRun=True))["Warnings"][0]
    own.write_text(first + keys.read_text())
    pool.key.reload()
    await pool.restore_all()
    assert pool.users == ["teller"]


@in_virtual_time
async def test_what_is_in_its_way_is_named_before_anything_is_made():
    pool = await lost_pool(account="999999999999")
    assert "account is 123456789012" in await pool.refusal("StatorRestoreAll")
    pool = await pool.lose(0)
    pool.iam("CreateUser", UserName="other")
    assert "its own users/other" in await pool.refusal("StatorRestoreAll")
    pool.iam("DeleteUser", UserName="other")
    await pool.make("Own", recovery=False)
    refusal = await pool.refusal("StatorRestoreAll")
    assert "this one has Own. Nothing was changed. Take an empty pool" in refusal
    assert (list(pool.tables), pool.users, pool.process.backups.jobs.any()) == (["Own"], [], False)
    for body in ({"Owner": "../x"}, {"Owner": 1}, {"DryRun": True, "Cancel": True}):
        refusal = await pool.refusal("StatorRestoreAll", **body)
        assert refusal.startswith(("ValidationException", "SerializationException"))


async def lost_pool_with_a_key():
    old = await ArchivedPool().make("Ann", "Bob")
    sse = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "alias/payroll"}
    old.process.life.save(old.tables["Bob"].changed(sse=sse, key_name="payroll"))
    return await old.lose()


@in_virtual_time
async def test_a_table_s_missing_key_is_named_before_anything_is_made():
    pool = await lost_pool_with_a_key()

    assert "Bob needs the encryption key payroll" in await pool.refusal("StatorRestoreAll")
    pool.process.life.keys = TableKeys(
        NoKeys(), pool.process.catalog, {}, pool.process.clock, None, dict
    )
    refusal = await pool.refusal("StatorRestoreAll")
    assert ("Table Bob: KMS" in refusal, "alias/payroll is not found" in refusal) == (True, True)
    assert pool.tables == {}


class NoKeys:
    def check(self, name):
        raise KeyUnknown(name)


@in_virtual_time
async def test_a_restore_waits_for_a_key_that_fails_before_its_table_is_created():
    def check(_name):
        if is_down and pool.process.backups.jobs.running():
            raise KeyUnavailable("the KMS is down")

    pool, is_down = await lost_pool_with_a_key(), True
    pool.process.life.keys = TableKeys(
        SimpleNamespace(check=check), pool.process.catalog, {}, pool.process.clock, None, dict
    )
    await pool.ask(ClientToken="one")
    await asyncio.sleep(10)

    shown = await pool.ask(ClientToken="one")
    assert (shown["Status"], shown["Message"][:21]) == ("IN_PROGRESS", "Bob: KMS key disabled")
    is_down = False
    assert (await pool.restore_all())["Status"] == "COMPLETED"
    assert await pool.keys("Bob") == ["first"]


@in_virtual_time
async def test_a_new_try_takes_up_the_tables_that_were_filled_when_it_was_cancelled():
    pool = await lost_pool()
    await pool.ask(ClientToken="one")
    await pool.until(lambda: sum(not it.is_being_filled for it in pool.tables.values()) == 2)
    await pool.ask(Cancel=True)
    assert (await pool.restore_all())["Message"] == "it was cancelled"
    made = table_ids(pool)

    assert (await pool.restore_all("two"))["Status"] == "COMPLETED"
    assert (table_ids(pool), await pool.keys("Bob")) == (made, ["first"])
    assert all(each.recovery_days for each in pool.tables.values())


@in_virtual_time
async def test_another_region_is_refused_only_if_a_deny_would_lapse_there():
    old = await ArchivedPool().make("Ann")
    arn = old.tables["Ann"].arn
    old.iam("CreateUser", UserName="teller")
    old.iam("PutUserPolicy", UserName="teller", PolicyName="a", PolicyDocument=document(allow()))
    await asyncio.sleep(5)
    trial = ArchivedPool(old.process.object_store, region="elsewhere")
    assert (await trial.ask(DryRun=True))["Status"] == "FEASIBLE"
    before, text = old.now(), document(deny(resource=arn))
    await asyncio.sleep(1)
    old.iam("PutUserPolicy", UserName="teller", PolicyName="b", PolicyDocument=text)
    old.iam("CreatePolicy", PolicyName="shared", PolicyDocument=text)
    text = document(deny("dynamodb:Scan", arn, Principal="*"))
    await old.call("PutResourcePolicy", ResourceArn=arn, Policy=text)
    pool = await old.lose(region="elsewhere")

    refusal = await pool.refusal("StatorRestoreAll", ClientToken="one")
    assert "policies/shared, table Ann, users/teller" in refusal
    assert not (pool.tables or pool.users)
    assert "table Ann" in await pool.refusal("StatorRestoreAll", RestoreDateTime=before)
    pool = await pool.lose(region=CALLER.region)
    assert (await pool.restore_all())["Status"] == "COMPLETED"


@in_virtual_time
async def test_records_are_back_just_before_the_first_table_serves():
    def restore(_):
        tables_then.append({name: it.is_served for name, it in pool.tables.items()})

    old, tables_then = await ArchivedPool().make("Ann"), []
    kind = ArchivedRecords(lambda: {"one": {}}, restore, lambda _: {})
    old.kinds["objects"] = kind
    pool = await old.lose()
    pool.kinds["objects"] = kind

    assert (await pool.restore_all())["Status"] == "COMPLETED"
    assert tables_then == [{"Ann": False}]


@in_virtual_time
async def test_a_table_gets_the_owner_of_its_description_or_of_the_records_before_its_prefixs():
    old = await ArchivedPool().make("Ann", "Bob", "Cat")
    old.process.life.save(old.tables["Ann"].changed(owner="own"))
    held = {name: {"namespace": "held"} for name in ("Ann", "Bob")}

    def with_owner(records, table):
        return table.changed(owner=table.owner or records.get(table.name, {}).get("namespace"))

    kind = ArchivedRecords(lambda: held, len, lambda _: {}, completed=with_owner)
    old.kinds["holders"] = kind
    pool = await old.lose()
    pool.kinds["holders"], pool.process.life.owner_of_new = kind, lambda _: "prefix"

    assert (await pool.restore_all())["Status"] == "COMPLETED"
    owners = {name: table.owner for name, table in pool.tables.items()}
    assert owners == {"Ann": "own", "Bob": "held", "Cat": "prefix"}


@in_virtual_time
async def test_no_table_serves_if_the_records_cannot_be_restored():
    pool, obstacles = await lost_pool(), []
    pool.kinds["teams"] = ArchivedRecords(dict, print, dict, lambda _: next(iter(obstacles), None))
    await pool.ask(ClientToken="one")
    obstacles.append("a team has come")

    assert (await pool.restore_all())["Message"] == "a team has come"
    assert (pool.tables, pool.users) == ({}, [])
    obstacles.clear()
    assert (await pool.restore_all("two"))["Status"] == "COMPLETED"


async def cancelled_after_ann(*, then):
    """Return a new pool that has restored only Ann. `then` asks for a time before `later`."""
    old = await ArchivedPool().make("Ann", "Bob")
    await asyncio.sleep(5)
    members = {"RestoreDateTime": old.now()} if then else {}
    await asyncio.sleep(1)
    await old.put("Bob", "later")
    pool, of_bob = await old.lose(), f"{old.tables['Bob'].archive_timeline}/slices/"

    async def hold_bob(_verb, name):
        if of_bob in name:
            await asyncio.Event().wait()

    await pool.ask(ClientToken="one", **members)
    pool.archive.before = hold_bob
    await asyncio.sleep(3)
    await pool.ask(Cancel=True)
    assert (await pool.restore_all())["Message"] == "it was cancelled"
    assert list(pool.tables) == ["Ann"]
    pool.archive.before = at_once
    return pool


@pytest.mark.parametrize("then", [True, False])
@virtual_hosts.in_virtual_time
async def test_after_a_cancellation_and_the_deletion_of_its_tables_all_is_restored_anew(then):
    pool = await cancelled_after_ann(then=then)
    await pool.call("DeleteTable", TableName="Ann")
    await pool.until(lambda: not pool.tables)

    assert (await pool.restore_all("two"))["Status"] == "COMPLETED"
    assert (sorted(pool.tables), await pool.keys("Bob")) == (["Ann", "Bob"], ["first", "later"])


@in_virtual_time
async def test_a_finished_table_that_was_deleted_is_not_shown_as_restored_in_silence():
    pool = await lost_pool()
    await pool.restore_all()
    await pool.call("DeleteTable", TableName="Ann")

    shown = (await pool.restore_all("two"))["Tables"]
    assert [each.get("Warning") for each in shown] == ["it has been deleted since", None]


@in_virtual_time
async def test_another_instant_is_refused_while_a_key_of_the_first_is_left():
    old = await ArchivedPool().make("Ann")
    old.iam("CreateUser", UserName="teller")
    await asyncio.sleep(5)
    then = old.now()
    await asyncio.sleep(1)
    key = old.iam("CreateAccessKey", UserName="teller")["AccessKey"]["AccessKeyId"]
    pool = await old.lose()
    await pool.restore_all()
    await pool.call("DeleteTable", TableName="Ann")
    await pool.until(lambda: not pool.tables)

    assert key in await pool.refusal("StatorRestoreAll", RestoreDateTime=then)
    pool.iam("DeleteAccessKey", UserName="teller", AccessKeyId=key)
    assert (await pool.restore_all("two", RestoreDateTime=then))["Status"] == "COMPLETED"
