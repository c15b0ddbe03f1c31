"""Backups, restores and rehearsals as objects, with a real supervisor and its archive behind."""

import asyncio
from datetime import timedelta

import pytest

from real_supervisor import NAMESPACE, play
from samples.sample_backups import body_of
from stator_core.errors import ValidationException
from stator_core.model.replicas.agreement import State
from stator_node.engine.object_store.bucket import KeyMissing, StoreFailed
from stator_node.engine.storage.pool_key import PoolKey
from stator_node.features.access.accounts.account_store import AccountStore, archived_account
from stator_node.features.backups.archive.writing.pool_records import ControlRecords
from stator_operator.backups.reconcile import concerned
from stator_operator.kubernetes.conditions import condition_of
from stator_operator.kubernetes.work_queue import Key
from stator_operator.tables.adoption import TableAdoption
from support.backups.archived_pool import ArchivedPool
from support.backups.memory_store import at_once
from support.global_tables.agreements import agreement_at, replica
from support.small_cluster import CALLER
from table_specs import vector_index

pytestmark = pytest.mark.long

WEEK = {"enabled": True, "recoveryPeriodInDays": 7}
ITEM = {"Artist": {"S": "Nina"}}


async def music(kept, **spec):
    kept.put_table(**spec)
    await kept.until_rest()


def put(kept, kind, name="one", **spec):
    kept.server.put(body_of(kind, name, **spec))


async def stored(kept):
    return sorted(
        each["BackupName"] for each in (await kept.client("ListBackups"))["BackupSummaries"]
    )


def audited_reasons(kept):
    reasons = {}
    kept.cluster.tables.deletions.audit = lambda name, it: reasons.update({name: it["Reason"]})
    return reasons


async def delete(kept, kind, name):
    body = await kept.api.get(kind, NAMESPACE, name)
    await kept.api.delete(kind, NAMESPACE, name, body["metadata"]["uid"])


async def adopt(kept):
    adoption = TableAdoption(kept.observer)
    await adoption.once(NAMESPACE, "default")
    return sorted(each["spec"]["tableName"] for each in kept.server.of("Table"))


def break_store(kept, error):
    async def fail(verb, _name):
        if verb != "list" or not isinstance(error, KeyMissing):  # A listing needs no key.
            raise error

    kept.cluster.object_store.archive.before = fail if error else at_once


def test_a_backup_and_its_restore_happen_once_though_a_status_is_lost():
    async def scene(kept):
        put(kept, "Backup")
        put(kept, "Restore")
        assert condition_of(await kept.look("Backup"), "Accepted")["reason"] == "TableUnknown"
        assert condition_of(await kept.look("Restore"), "Feasible")["reason"] == "Postponed"
        await music(kept)
        await kept.cluster.execute("PutItem", TableName="Music", Item=ITEM)
        del (await kept.look("Backup"))["status"]
        await kept.until_succeeded("Backup")
        assert await stored(kept) == ["one"]

        feasible = await kept.look("Restore")
        assert condition_of(feasible, "Feasible")["status"] == "True"
        assert "Again" not in kept.cluster.catalog.tables
        await kept.look("Restore")
        assert await adopt(kept) == ["Music"]
        kept.server.put(feasible)
        status = await kept.until_succeeded("Restore")
        assert (status["percent"], status["items"]) == (100, 1)
        await kept.until_rest(status["table"])
        assert (await kept.cluster.execute("Scan", TableName="Again"))["Items"] == [ITEM]
        assert {"Feasible", "Completed"} <= {each["reason"] for each in kept.server.of("Event")}

        kept.server.asked.clear()
        for kept.supervisor.is_away in (False, True):
            await kept.look("Backup")
            await kept.look("Restore")
        assert kept.server.writes == []

    play(scene, archive=True)


def test_a_backup_waits_for_a_fill_and_says_if_its_source_was_lost_meanwhile():
    async def scene(kept):
        await music(kept)
        tables, table = kept.cluster.catalog.tables, kept.cluster.catalog.tables["Music"]
        agreement = agreement_at("east", table, east=State.FILLING)
        kept.cluster.tables.save(replica(agreement, table))
        put(kept, "Backup")
        put(kept, "Restore")
        for _ in range(3):
            waiting = condition_of(await kept.look("Backup"), "Succeeded")
            await asyncio.sleep(3)
        assert (waiting["status"], await stored(kept)) == ("Unknown", [])
        assert "being filled from west" in waiting["message"]

        agreement.move("west", State.GONE)
        kept.cluster.tables.save(replica(agreement, tables["Music"]))

        for kind in ("Backup", "Restore"):
            ended = condition_of({"status": await kept.until_succeeded(kind)}, "Succeeded")
            assert ended["reason"] == "Incomplete" and "west" in ended["message"]
        events = [each for each in kept.server.of("Event") if each["reason"] == "Incomplete"]
        assert [each["type"] for each in events] == ["Warning", "Warning"]

    play(scene, archive=True)


def test_a_restore_that_cannot_be_says_why_and_makes_nothing():
    async def scene(kept):
        await music(kept, pointInTimeRecovery=WEEK)
        await asyncio.sleep(6)
        latest = {"tableName": "Music"}
        for words, spec in {
            "no Backup one": {},
            "no StoragePool other": {"pool": "other"},
            "Table music has the tableName": {"source": latest, "tableName": "Music"},
            "InvalidRestoreTime": {"source": latest | {"time": "2001-01-01T00:00:00+01:00"}},
            "Must override Prov": {"source": latest, "overrides": {"billingMode": "PROVISIONED"}},
            "no key 1f": {"source": latest},
        }.items():
            break_store(kept, KeyMissing(words) if words == "no key 1f" else None)
            put(kept, "Restore", **spec)
            feasible = condition_of(await kept.look("Restore"), "Feasible")
            assert words in feasible["message"]
            assert feasible["status"] == "False"
        assert list(kept.cluster.catalog.tables) == ["Music"]
        break_store(kept, None)
        await kept.until_succeeded("Restore")

    play(scene, archive=True)


@pytest.mark.parametrize("indexes", [0, 1])
def test_the_overrides_of_a_restore_end_in_its_table_object(indexes):
    units = {"provisionedThroughput": {"readCapacityUnits": 3, "writeCapacityUnits": 4}}
    keys = [{"attributeName": "Artist", "keyType": "HASH"}]
    index = {"indexName": "one", "keySchema": keys, "projection": {"projectionType": "ALL"}}
    wanted = {"billingMode": "PROVISIONED", "globalSecondaryIndexes": [index | units] * indexes}

    async def scene(kept):
        await music(kept, globalSecondaryIndexes=[index, index | {"indexName": "two"}])
        put(kept, "Backup")
        put(kept, "Restore", overrides=wanted | units)
        await kept.until_succeeded("Backup")
        status = await kept.until_succeeded("Restore")
        spec = (await kept.api.get("Table", NAMESPACE, status["table"]))["spec"]
        assert {name: spec.get(name, []) for name in wanted | units} == wanted | units

    play(scene, archive=True)


@pytest.mark.parametrize("count", [None, 0, 1])
def test_a_restored_tables_object_has_the_vector_indexes_that_were_kept(count):
    indexes = [vector_index("one", Artist="HASH"), vector_index("two")]
    overrides = {} if count is None else {"overrides": {"vectorIndexes": indexes[:count]}}

    async def scene(kept):
        await music(kept, vectorIndexes=indexes)
        put(kept, "Backup")
        put(kept, "Restore", **overrides)
        await kept.until_succeeded("Backup")
        status = await kept.until_succeeded("Restore")
        spec = (await kept.api.get("Table", NAMESPACE, status["table"]))["spec"]
        assert spec.get("vectorIndexes", []) == indexes[:count]

    play(scene, archive=True)


def test_a_restore_that_waits_for_the_store_says_so_and_can_be_cancelled():
    async def scene(kept):
        await music(kept)
        put(kept, "Backup")
        put(kept, "Restore")
        await kept.until_succeeded("Backup")
        await kept.look("Restore")
        break_store(kept, StoreFailed("no answer"))
        await kept.look("Restore")
        await asyncio.sleep(3)
        waiting = await kept.look("Restore")
        assert "no answer" in condition_of(waiting, "Succeeded")["message"]
        waiting["spec"]["cancel"] = True
        await kept.look("Restore")
        await asyncio.sleep(3)
        assert condition_of(await kept.look("Restore"), "Succeeded")["status"] == "False"
        assert list(kept.cluster.catalog.tables) == await adopt(kept) == ["Music"]

    play(scene, archive=True)


def test_one_restore_brings_a_whole_pool_back_and_its_tables_keep_their_settings():
    stream = {"StreamSpecification": {"StreamEnabled": True, "StreamViewType": "KEYS_ONLY"}}

    async def scene(kept):
        cluster = kept.cluster
        account = AccountStore(cluster.store, print, cluster.clock, CALLER.account)
        kinds = {"account": archived_account(account)}
        cluster.backups.restore_pools(ControlRecords(kinds, PoolKey(), CALLER.account, "new"))
        restore = body_of("Restore") | {"spec": {"all": True, "pool": "default"}}
        kept.server.put(restore)
        assert "no other pool" in condition_of(await kept.look("Restore"), "Feasible")["message"]

        old = ArchivedPool(cluster.object_store, account=CALLER.account)
        await old.make("Music", DeletionProtectionEnabled=True, **stream)
        await old.make("Cache", recovery=False)
        old.iam("CreateUser", UserName="teller")
        await old.lose()
        unasked = condition_of(await kept.look("Restore"), "Feasible")
        assert (unasked["status"], "spec.allowEmpty" in unasked["message"]) == ("False", True)
        kept.server.put(restore | {"spec": restore["spec"] | {"allowEmpty": True}})
        kept.put_table(pool="other")
        assert condition_of(await kept.look("Restore"), "Feasible")["reason"] == "NameInUse"
        kept.server.remove("tables", NAMESPACE, "music")
        feasible = await kept.look("Restore")
        assert "Cache: it has neither" in condition_of(feasible, "Feasible")["message"]
        assert cluster.catalog.tables == {}

        await kept.look("Restore")
        kept.server.put(feasible)  # Its status is lost.
        for _ in range(100):
            await adopt(kept)  # Whenever it comes, it must see all settings.
            await asyncio.sleep(0.02)
        status = await kept.until_succeeded("Restore")
        assert (status["percent"], status["items"], status["tables"]) == (100, 1, 2)
        assert (status["owner"], "users/teller" in account.archived()) == (old.owner, True)
        for each in kept.server.of("Table"):
            await kept.until_rest(each["metadata"]["name"])
        table = cluster.catalog.tables["Music"]
        assert (table.stream_view, table.deletion_protection) == ("KEYS_ONLY", True)
        assert (table.recovery_days, len(kept.server.of("Table"))) == (35, 2)

    play(scene, archive=True)


def test_only_the_policy_delete_takes_a_backup_along_and_a_lost_pool_holds_nothing_up():
    async def scene(kept):
        await music(kept)
        for name, policy in {"kept": "Retain", "x": "Delete", "late": "Delete"}.items():
            put(kept, "Backup", name, deletionPolicy=policy)
            await kept.until_succeeded("Backup", name)
            await delete(kept, "Backup", name)
        assert len(kept.server.of("Backup")) == 2
        assert await kept.look("Backup", "x") is None
        kept.supervisor.is_away = True
        assert (
            condition_of(await kept.look("Backup", "late"), "Accepted")["reason"]
            == "SupervisorAway"
        )
        kept.server.remove("storagepools", NAMESPACE, "default")
        assert await kept.look("Backup", "late") is None
        assert await stored(kept) == ["kept", "late"]

    play(scene, archive=True)


def test_a_schedule_keeps_its_history_and_is_overdue_while_the_store_is_away():
    async def scene(kept):
        await music(kept)
        put(kept, "ScheduledBackup")
        reasons = audited_reasons(kept)
        names = [f"one-202611{day}030000" for day in (20, 22, 24)]
        break_store(kept, StoreFailed("away"))
        await kept.look("ScheduledBackup")
        first = await kept.look("Backup", names[0])
        assert Key("ScheduledBackup", NAMESPACE, "one") in concerned(first)
        kept.now += timedelta(days=1)
        assert condition_of(await kept.look("ScheduledBackup"), "Succeeded")["reason"] == "Overdue"
        break_store(kept, None)
        await kept.until_succeeded("Backup", names[0])
        for days, name in enumerate(names[1:], 1):
            kept.now += timedelta(days=days)
            await kept.look("ScheduledBackup")
            await kept.until_succeeded("Backup", name)
        assert (await kept.until_succeeded("ScheduledBackup"))["lastBackup"] == names[2]
        assert [each["metadata"]["name"] for each in kept.server.of("Backup")] == names[1:]
        assert await stored(kept) == names[1:]
        assert reasons["StatorBackupDropped"].endswith("that are available (BeyondHistory)")

    play(scene, archive=True)


def test_a_newer_backup_that_only_its_status_vouches_for_pushes_no_backup_out():
    async def scene(kept):
        await music(kept)
        put(kept, "ScheduledBackup")
        names = [f"one-202611{day}030000" for day in (20, 21, 22)]
        for name in names:
            kept.now += timedelta(days=name != names[0])
            await kept.look("ScheduledBackup")
            status = await kept.until_succeeded("Backup", name)
        await kept.client("DeleteBackup", BackupArn=status["backupArn"])
        await kept.look("ScheduledBackup")
        assert await stored(kept) == names[:2]

    play(scene, archive=True)


def test_every_object_that_waits_for_the_store_gives_the_cause_itself():
    async def scene(kept):
        await music(kept, pointInTimeRecovery=WEEK)
        await asyncio.sleep(3)
        break_store(kept, StoreFailed("packets are dropped"))
        await kept.cluster.execute("PutItem", TableName="Music", Item=ITEM)
        kinds = "Backup", "Restore", "ScheduledBackup", "Rehearsal"
        for kind in kinds:
            put(kept, kind)
        for _ in range(4):
            for each in kept.server.of("Backup"):
                await kept.look("Backup", each["metadata"]["name"])
            said = {kind: condition_of(await kept.look(kind), "Succeeded") for kind in kinds}
            await asyncio.sleep(2)
        for kind, condition in said.items():
            assert condition["status"] == "Unknown", kind
            assert "packets are dropped" in condition["message"], kind
        assert said["Backup"]["reason"] == "StoreAway"

        kept.now += timedelta(days=8)
        for kind in ("ScheduledBackup", "Rehearsal"):
            overdue = condition_of(await kept.look(kind), "Succeeded")
            assert overdue["reason"] == "Overdue"
            assert "packets are dropped" in overdue["message"]

    play(scene, archive=True)


def test_objects_that_wait_for_their_pool_repeat_what_it_says():
    async def scene(kept):
        await music(kept)
        put(kept, "Backup")
        ready = {"type": "Ready", "status": "False", "message": "its image is missing"}
        kept.server.objects["storagepools", NAMESPACE, "default"]["status"] = {
            "conditions": [ready]
        }
        kept.supervisor.is_away = True
        await kept.until(lambda: True)
        backup = condition_of(await kept.look("Backup"), "Succeeded")
        for message in (kept.condition("Ready")[2], backup["message"]):
            assert message.endswith("(StoragePool default: its image is missing)")

    play(scene, archive=True)


def test_a_table_takes_its_own_backups_along_where_it_says_so():
    async def scene(kept):
        reasons = audited_reasons(kept)
        for name, spec in {"first": {}, "second": {"backupsDeletionPolicy": "Delete"}}.items():
            await music(kept, deletionPolicy="Delete", **spec)
            put(kept, "Backup", name)
            await kept.until_succeeded("Backup", name)
            await delete(kept, "Table", "music")
            await kept.until(lambda: not kept.server.of("Table"))
        assert await stored(kept) == ["first"]
        assert reasons["StatorBackupDropped"].endswith("Policy Delete (BackupsFollowTable)")
        assert (
            condition_of(await kept.look("Backup", "second"), "Succeeded")["reason"] == "BackupGone"
        )

    play(scene, archive=True)


def test_a_table_that_a_client_restores_right_after_its_deletion_stays_and_gets_an_object():
    async def scene(kept):
        tables = kept.cluster.catalog.tables
        await music(kept, deletionPolicy="Delete")
        put(kept, "Backup")
        arn = (await kept.until_succeeded("Backup"))["backupArn"]
        await delete(kept, "Table", "music")
        await kept.until(lambda: True)
        await kept.cluster.until(lambda: not tables)
        await kept.client("RestoreTableFromBackup", TargetTableName="Music", BackupArn=arn)
        assert kept.supervisor.wanted.object_of("Music").deleting
        await kept.until(lambda: not kept.server.of("Table"))
        assert list(tables) == ["Music"]
        await kept.cluster.active()
        assert await adopt(kept) == ["Music"]

    play(scene, archive=True)


def test_recovery_is_the_clients_until_the_object_says_it():
    async def scene(kept):
        def table():
            return kept.cluster.catalog.tables["Music"]

        async def update(name, days):
            wanted = {"PointInTimeRecoveryEnabled": True, "RecoveryPeriodInDays": days}
            await kept.client(
                "UpdateContinuousBackups", TableName=name, PointInTimeRecoverySpecification=wanted
            )

        await music(kept)
        await update("Music", 3)
        await music(kept, deletionProtectionEnabled=True)
        assert kept.cluster.archive_manager.window(table()).days == 3
        await music(kept, pointInTimeRecovery=WEEK)
        for name in ("Music", table().arn):
            with pytest.raises(ValidationException, match=r"spec\.pointInTimeRecovery"):
                await update(name, 3)
        assert kept.cluster.archive_manager.window(table()).days == 7
        await update("Music", 7)
        await music(kept, pointInTimeRecovery=WEEK | {"enabled": False})
        assert kept.cluster.archive_manager.window(table()) is None

    play(scene, archive=True)


def test_a_rehearsal_passes_and_its_scratch_table_gets_no_object():
    async def scene(kept):
        await music(kept, pointInTimeRecovery=WEEK)
        await kept.cluster.execute("PutItem", TableName="Music", Item=ITEM)
        put(kept, "Rehearsal")
        status = await kept.until_succeeded("Rehearsal")
        assert (status["items"], status["restoredDigest"]) == (1, status["sourceDigest"])
        assert not (await kept.look("Rehearsal"))["status"]["running"]

        kept.now += timedelta(days=1)
        await kept.look("Rehearsal")
        await kept.look("Rehearsal")
        tables = kept.cluster.catalog.tables
        await kept.cluster.until(lambda: [e.status for e in tables.values()] == ["ACTIVE"] * 2)
        assert await adopt(kept) == ["Music"]

    play(scene, archive=True)


def test_a_pool_without_an_archive_is_named_and_its_table_serves():
    async def scene(kept):
        kept.put_table(pointInTimeRecovery=WEEK)
        await kept.until(lambda: kept.condition("Progressing")[1] == "StepRefused")
        assert "spec.archive" in kept.condition("Progressing")[2]
        assert kept.condition("Ready")[0] == "True"
        for kind in ("Backup", "ScheduledBackup", "Rehearsal"):
            put(kept, kind)
            assert condition_of(await kept.look(kind), "Accepted")["reason"] == "NoArchive"

    play(scene)
