"""Backups, restores and schedules whose objects come back, with a real supervisor behind."""

import asyncio
from datetime import timedelta

import pytest

from model.objects import apply_from_git, delete, lose, restore, rewind, snapshot
from real_supervisor import NAMESPACE, play
from samples.sample_backups import body_of
from stator_operator.backups.reconcile import BACKUP_KINDS
from stator_operator.backups.scheduled_plan import SCHEDULE_LABEL
from stator_operator.kubernetes.conditions import condition_of
from stator_operator.pools.supervisor_client import SupervisorRefused

pytestmark = pytest.mark.long

ITEM = {"Artist": {"S": "Nina"}}


def by_velero(kept):
    restore(kept.server, lose(kept.server, *BACKUP_KINDS))


def from_git(kept):
    lost = lose(kept.server, "StoragePool", *BACKUP_KINDS)
    apply_from_git(kept.server, [each for each in lost if "labels" not in each["metadata"]])


both_ways = pytest.mark.parametrize("bring_back", [by_velero, from_git])


async def begin(kept, *kinds, **spec):
    kept.put_table(pointInTimeRecovery={"enabled": True, "recoveryPeriodInDays": 7})
    await kept.until_rest()
    await kept.cluster.execute("PutItem", TableName="Music", Item=ITEM)
    for kind in kinds:
        kept.server.put(body_of(kind, **spec))


async def stored(kept):
    return sorted(it["BackupName"] for it in (await kept.client("ListBackups"))["BackupSummaries"])


async def arn(kept):
    return (await kept.until_succeeded("Backup"))["backupArn"]


async def reason(kept, kind, type_="Succeeded"):
    return condition_of(await kept.look(kind), type_)["reason"]


def without_room(kept):
    """The supervisor stores no records until `del kept.supervisor.ask`."""
    usual = kept.supervisor.ask

    async def ask(address, method, path, *more, **options):
        if path.startswith("/v1/objects") and method != "GET":
            raise SupervisorRefused(409, "NoRoom", path)
        return await usual(address, method, path, *more, **options)

    kept.supervisor.ask = ask


@both_ways
def test_a_restored_backup_means_the_same_data_even_before_its_table_is_back(bring_back):
    async def scene(kept):
        await begin(kept, "Backup")
        first = await arn(kept)
        await kept.cluster.execute("DeleteItem", TableName="Music", Key=ITEM)
        bring_back(kept)
        assert await arn(kept) == first
        lose(kept.server, "Table")
        bring_back(kept)
        assert await arn(kept) == first
        kept.server.put(body_of("Restore"))
        assert (await kept.until_succeeded("Restore"))["items"] == 1
        assert await stored(kept) == ["one"]

    play(scene, archive=True)


def test_only_a_backup_that_is_deleted_and_created_again_is_a_new_one():
    async def scene(kept):
        await begin(kept, "Backup")
        first = await arn(kept)
        kept.server.put(body_of("Backup"))  # `kubectl replace` drops the annotations.
        assert await arn(kept) == first
        saved = snapshot(kept.server)
        delete(kept.server, await kept.look("Backup"))
        kept.server.put(body_of("Backup"))
        assert await arn(kept) != first
        (event,) = [each for each in kept.server.of("Event") if each["reason"] == "NameReused"]
        assert first in event["note"]
        rewind(kept.server, saved)
        assert await arn(kept) == first

    play(scene, archive=True)


def test_a_backup_that_was_deleted_after_the_snapshot_is_gone_and_not_taken_again():
    async def scene(kept):
        await begin(kept, "Backup", deletionPolicy="Delete")
        saved = snapshot(kept.server)
        await arn(kept)
        by_velero(kept)
        delete(kept.server, *kept.server.of("Backup"))
        assert await kept.look("Backup") is None
        rewind(kept.server, saved)
        assert await reason(kept, "Backup") == "BackupGone"
        assert await stored(kept) == []

    play(scene, archive=True)


def test_copies_do_no_work_in_a_new_pool_and_its_archived_records_explain_them():
    saved, archived = [], {}

    async def old(kept):
        await begin(kept, "Backup", "Restore")
        await arn(kept)
        await kept.until_succeeded("Restore")
        saved.extend(snapshot(kept.server, "Backup", "Restore"))
        archived.update(kept.supervisor.objects.archived().offer())

    async def new(kept):
        await begin(kept)
        for _ in range(100):
            next(kept.server.versions)  # UIDs follow from these.
        restore(kept.server, saved)
        assert await reason(kept, "Backup") == "BackupGone"
        assert await reason(kept, "Restore", "Feasible") == "OutcomeUnknown"
        assert {"BackupGone", "OutcomeUnknown"} <= {it["reason"] for it in kept.server.of("Event")}
        kept.supervisor.objects.archived().restore(archived)
        assert await reason(kept, "Restore") == "Completed"
        await check(kept)

    async def restored(kept):
        kept.supervisor.objects.archived().restore(archived)
        await begin(kept)
        apply_from_git(kept.server, saved[::-1])
        assert await reason(kept, "Restore") == "Completed"
        await check(kept)

    async def check(kept):
        assert (await kept.look("Backup"))["status"]["backupArn"] == saved[0]["status"]["backupArn"]
        assert (await stored(kept), list(kept.cluster.catalog.tables)) == ([], ["Music"])

    for scene in (old, new, restored):
        play(scene, archive=True)


def test_a_copy_that_only_veleros_label_gives_away_takes_no_backup():
    async def scene(kept):
        await begin(kept, "Backup", "Restore")
        kept.server.of("Backup")[0]["metadata"]["labels"] = {"velero.io/restore-name": "monday"}
        assert await reason(kept, "Backup") == "BackupGone"
        assert await reason(kept, "Restore", "Feasible") == "BackupUnknown"
        assert await stored(kept) == []

    play(scene, archive=True)


@both_ways
def test_a_running_restore_goes_on_and_a_finished_one_never_runs_again(bring_back):
    async def scene(kept):
        tables = kept.cluster.catalog.tables
        await begin(kept, "Backup", "Restore")
        await arn(kept)
        saved = snapshot(kept.server)
        await kept.look("Restore")
        assert await reason(kept, "Restore") == "Restoring"
        bring_back(kept)
        name = (await kept.until_succeeded("Restore"))["table"]
        await kept.api.merge("Table", NAMESPACE, name, {"spec": {"deletionPolicy": "Delete"}})
        await kept.until_rest(name)
        delete(kept.server, kept.object(name))
        await kept.until(lambda: "Again" not in tables, name)
        for forget in (bring_back, lambda _: rewind(kept.server, saved)):
            forget(kept)
            assert await reason(kept, "Restore") == "Completed"
        assert list(tables) == ["Music"]

    play(scene, archive=True)


async def run_schedule(kept, days=1):
    kept.now += timedelta(days=days)
    await kept.look("ScheduledBackup")
    for name in sorted((it["metadata"]["name"] for it in kept.server.of("Backup")), reverse=True):
        await kept.until_succeeded("Backup", name)
    await kept.look("ScheduledBackup")
    await kept.observer.records.sweep(NAMESPACE, "default")
    await asyncio.sleep(1)
    return [int(name[10:12]) for name in await stored(kept)]


@pytest.mark.parametrize("bring_back", [by_velero, from_git, None])
def test_a_schedule_repeats_no_run_and_still_prunes_its_oldest_backup(bring_back):
    async def scene(kept):
        await begin(kept, "ScheduledBackup", immediate=True)
        await run_schedule(kept)
        saved = snapshot(kept.server)
        assert await run_schedule(kept) == [21, 22]
        bring_back(kept) if bring_back else rewind(kept.server, saved)
        assert await run_schedule(kept, days=0) == [21, 22]
        assert await run_schedule(kept) == [22, 23]
        kept.server.remove("backups", NAMESPACE, "one-20261122030000")  # to keep its backup
        assert await run_schedule(kept) == [22, 23, 24]

    play(scene, archive=True)


@both_ways
def test_a_rehearsal_keeps_its_result_and_a_status_that_is_further_counts(bring_back):
    async def scene(kept):
        await begin(kept, "Rehearsal", immediate=True)
        await kept.until_succeeded("Rehearsal")
        without_room(kept)
        kept.now += timedelta(days=1)
        while (before := (await kept.look("Rehearsal"))["status"])["running"]:  # noqa: ASYNC110
            await asyncio.sleep(0.5)
        del kept.supervisor.ask
        assert (await kept.look("Rehearsal"))["status"] == before
        bring_back(kept)
        status = (await kept.look("Rehearsal"))["status"]
        assert status | {"conditions": []} == before | {"conditions": []}
        assert await reason(kept, "Rehearsal") == "Passed"

    play(scene, archive=True)


def test_a_backup_without_a_record_is_taken_over():
    async def scene(kept):
        without_room(kept)
        await begin(kept, "Backup")
        first = await arn(kept)
        del kept.supervisor.ask, kept.server.of("Backup")[0]["metadata"]["annotations"]
        assert await arn(kept) == first
        from_git(kept)
        assert await arn(kept) == first

    play(scene, archive=True)


def notes(kept, reason):
    return [each["note"] for each in kept.server.of("Event") if each["reason"] == reason]


@pytest.mark.parametrize("label", ["velero.io/restore-name", "stator.dev/scheduled-backup", "app"])
def test_a_backup_that_was_lost_before_it_had_a_record_is_found_by_its_name(label):
    async def scene(kept):
        without_room(kept)
        await begin(kept, "Backup")
        first = await arn(kept)
        del kept.supervisor.ask
        apply_from_git(kept.server, lose(kept.server, "Backup"))
        kept.server.of("Backup")[0]["metadata"]["labels"] = {label: "monday"}
        assert (await arn(kept) == first) == (label != "app")
        assert any(first in each for each in notes(kept, "NameReused")) == (label == "app")

    play(scene, archive=True)


def test_a_backup_whose_finalizer_never_ran_was_not_deleted():
    async def scene(kept):
        await begin(kept, "Backup", deletionPolicy="Delete")
        first, saved = await arn(kept), lose(kept.server, "Backup")
        await kept.observer.records.sweep(NAMESPACE, "default")
        apply_from_git(kept.server, saved)
        assert await arn(kept) == first
        assert notes(kept, "EarlierResult")

        await kept.api.merge("Backup", NAMESPACE, "one", {"spec": {"deletionPolicy": "Retain"}})
        delete(kept.server, *kept.server.of("Backup"))
        assert await kept.look("Backup") is None
        apply_from_git(kept.server, saved)
        assert await arn(kept) != first

    play(scene, archive=True)


@both_ways
def test_a_manifest_that_may_have_meant_new_work_says_that_none_was_done(bring_back):
    async def scene(kept):
        await begin(kept, "Backup", "Restore")
        for _ in range(2):
            await arn(kept)
            await kept.until_succeeded("Restore")
            bring_back(kept)
        assert len(notes(kept, "EarlierResult")) == (2 if bring_back is from_git else 0)

    play(scene, archive=True)


def test_a_restore_that_is_exported_edited_and_created_again_runs():
    async def scene(kept):
        await begin(kept, "Backup")
        await arn(kept)
        kept.server.put(body_of("Restore", tableName="Music"))
        assert await reason(kept, "Restore", "Feasible") == "NameInUse"
        (exported,) = lose(kept.server, "Restore")
        restore(kept.server, [exported | {"spec": body_of("Restore")["spec"]}])
        assert await reason(kept, "Restore", "Feasible") == "Feasible"

    play(scene, archive=True)


@pytest.mark.parametrize("is_rewound", [True, False])
def test_a_shorter_history_that_comes_back_deletes_no_more_until_it_is_edited(is_rewound):
    async def set_history(kept, history):
        await kept.api.merge("ScheduledBackup", NAMESPACE, "one", {"spec": {"history": history}})

    async def scene(kept):
        await begin(kept, "ScheduledBackup", immediate=True, history=1)
        await run_schedule(kept)
        saved = snapshot(kept.server)
        await set_history(kept, 3)
        assert await run_schedule(kept) == [21, 22]
        lose(kept.server, "ScheduledBackup")
        (rewind if is_rewound else restore)(kept.server, saved)
        assert await run_schedule(kept) == [21, 22, 23]
        assert await run_schedule(kept) == [22, 23, 24]
        assert await reason(kept, "ScheduledBackup", "Accepted") == "ChangesWithheld"
        await set_history(kept, 2)
        assert await run_schedule(kept, days=0) == [23, 24]
        assert await reason(kept, "ScheduledBackup", "Accepted") == "Accepted"

    play(scene, archive=True)


@pytest.mark.parametrize("how", [rewind, restore])
@pytest.mark.parametrize("is_object_deleted", [False, True])
def test_a_backup_that_was_taken_out_of_its_schedule_stays_when_its_label_comes_back(
    how, is_object_deleted
):
    async def scene(kept):
        await begin(kept, "ScheduledBackup", immediate=True, history=1)
        await run_schedule(kept)
        saved, name = snapshot(kept.server), "one-20261121030000"
        unlabelled = {"metadata": {"labels": {SCHEDULE_LABEL: None}}}
        await kept.api.merge("Backup", NAMESPACE, name, unlabelled)
        assert await run_schedule(kept) == [21, 22]
        if is_object_deleted:
            kept.server.remove("backups", NAMESPACE, name)
            await kept.observer.records.sweep(NAMESPACE, "default")
        newer = [it for it in lose(kept.server, "Backup") if it["metadata"]["name"] != name]
        how(kept.server, saved + newer)

        assert await run_schedule(kept, days=0) == [21, 22]
        assert await run_schedule(kept) == [21, 23]
        assert SCHEDULE_LABEL not in (await kept.look("Backup", name))["metadata"]["labels"]

    play(scene, archive=True)


@pytest.mark.parametrize("how", [rewind, restore])
@pytest.mark.parametrize("then", ["pruned at once", "pruned", "edited"])
def test_a_policy_of_delete_that_comes_back_counts_only_once_it_is_edited(how, then):
    async def set_policy(kept, policy):
        await kept.api.merge("Backup", NAMESPACE, "one", {"spec": {"deletionPolicy": policy}})
        return await reason(kept, "Backup", "Accepted")

    async def scene(kept):
        await begin(kept, "Backup", deletionPolicy="Delete")
        await arn(kept)
        saved = snapshot(kept.server)
        await set_policy(kept, "Retain")
        delete(kept.server, *kept.server.of("Backup"))
        await kept.observer.records.sweep(NAMESPACE, "default")
        how(kept.server, saved)
        said = [] if then == "pruned at once" else [await reason(kept, "Backup", "Accepted")]
        if then == "edited":
            assert [await set_policy(kept, it) for it in ("Retain", "Delete")] == ["Accepted"] * 2

        delete(kept.server, *kept.server.of("Backup"))

        assert await kept.look("Backup") is None
        assert await stored(kept) == ([] if then == "edited" else ["one"])
        assert set(said) <= {"ChangesWithheld"}

    play(scene, archive=True)
