"""A Table older than its table destroys nothing, and one without it does not start empty."""

import asyncio

import pytest

from fake_api import refusal
from model.objects import apply_from_git, delete, lose, restore, rewind, snapshot
from real_supervisor import NAMESPACE, play
from samples.sample_table import a_table, an_entry, observed, table_body
from shared_pool import Namespace
from stator_core.errors import ResourceInUseException
from stator_core.features.operator_api.specs.holder import Holder
from stator_core.features.operator_api.specs.table_objects import spec_of_body
from stator_operator.kubernetes.errors import ApiError, Conflict
from stator_operator.kubernetes.work_queue import Key
from stator_operator.tables.plan import plan
from stator_operator.tables.writing import carry_out
from support.access.access_policies import deny, document
from support.small_cluster import CALLER
from support.table_bodies import UNITS, attributes, create_body, index
from table_stories import (
    DELETE,
    annotate_as_told,
    applied,
    asked,
    event,
    look,
    music,
    prune,
    story,
    undelete,
)

pytestmark = pytest.mark.long

PLAIN = spec_of_body(create_body())
INDEXED = spec_of_body(
    create_body(
        AttributeDefinitions=attributes(pk="S", a="S"), GlobalSecondaryIndexes=[index("by-a", "a")]
    )
)
EXPIRING = {"timeToLive": {"attributeName": "ends", "enabled": True}}
RECOVERY = {"pointInTimeRecovery": {"enabled": True, "recoveryPeriodInDays": 35}}
STREAM = {"streamSpecification": {"streamEnabled": True, "streamViewType": "NEW_IMAGE"}}
OLD = PLAIN | EXPIRING | {"pointInTimeRecovery": {"enabled": False}}
NEW = INDEXED | STREAM | RECOVERY


def tagged(value):
    return {"tags": [{"key": "edit", "value": str(value)}]}


def parts(kept):
    table = music(kept)
    indexes = [each.name for each in table.global_indexes if each.status == "ACTIVE"]
    return indexes, table.stream_view, table.recovery_days, table.expires_by


def go_back(kept, saved, how):
    lose(kept.server, "Table")
    how(kept.server, saved)


@pytest.mark.parametrize("later_edits", [1, 3])
@story
async def test_edits_take_effect_after_a_rewind(kept, later_edits):
    await applied(kept, **EXPIRING)
    saved = snapshot(kept.server)
    for number in range(later_edits):
        await applied(kept, **EXPIRING, **tagged(number))
    rewind(kept.server, saved)

    await applied(kept, **RECOVERY, deletionProtectionEnabled=True)

    assert (parts(kept), music(kept).deletion_protection) == (([], None, 35, None), True)


@pytest.mark.parametrize("how", [rewind, restore, apply_from_git])
@story
async def test_an_old_spec_destroys_nothing_however_often_it_is_edited(kept, how):
    await applied(kept, **OLD)
    saved = snapshot(kept.server)
    await applied(kept, **NEW)
    before = parts(kept)
    go_back(kept, saved, how)
    kept.put_table(**OLD, **tagged(0))  # With the next edit, it passes the pool's generation.

    for number in "12":
        kept.put_table(**OLD, **tagged(number))
        assert await look(kept) == "ChangesWithheld"
        assert (parts(kept), music(kept).tags) == (before, (("edit", number),))
    assert "delete index by-a, end the stream" in event(kept, "ChangesWithheld")
    assert kept.condition("Ready")[0] == "True"

    await applied(kept, **NEW)
    assert parts(kept) == before


@pytest.mark.parametrize(
    "billing", [{}, {"BillingMode": "PROVISIONED", "ProvisionedThroughput": UNITS}]
)
@story
async def test_a_loss_is_accepted_only_once(kept, billing):
    await applied(kept, **spec_of_body(create_body(**billing)))
    for _ in range(2):
        saved = snapshot(kept.server)
        await applied(kept, **INDEXED)
        rewind(kept.server, saved)
        assert (await look(kept), parts(kept)[0]) == ("ChangesWithheld", ["by-a"])
        annotate_as_told(kept.object(), kept.condition("Accepted")[2])
        await kept.until_rest()
        assert not music(kept).global_indexes


def test_an_accepted_loss_that_stays_in_git_does_not_count_in_another_pool():
    in_git = {"metadata": {}}

    async def scene(kept):
        await applied(kept, **NEW | {"pointInTimeRecovery": {"enabled": False}})
        go_back(kept, [], apply_from_git)
        kept.put_table(**PLAIN)["metadata"].update(in_git["metadata"])
        for _ in range(3):
            assert await look(kept) == "ChangesWithheld"
        assert parts(kept)[:2] == (["by-a"], "NEW_IMAGE")
        annotate_as_told(in_git, event(kept, "ChangesWithheld"))
        kept.object()["metadata"]["annotations"] |= in_git["metadata"]["annotations"]
        await kept.until_rest()
        assert parts(kept)[:2] == ([], None)

    play(scene, archive=True)
    play(scene, archive=True)


@story
async def test_a_clients_change_does_not_carry_out_an_old_spec(kept):
    await applied(kept, **PLAIN)
    saved = snapshot(kept.server)
    await applied(kept, **INDEXED)
    rewind(kept.server, saved)

    await asked(kept, "UpdateTable", TableName="Music", DeletionProtectionEnabled=True)

    assert (await look(kept), parts(kept)[0]) == ("ChangesWithheld", ["by-a"])
    drop = [{"Delete": {"IndexName": "by-a"}}]
    await asked(kept, "UpdateTable", TableName="Music", GlobalSecondaryIndexUpdates=drop)
    await kept.until_rest()
    assert not music(kept).global_indexes


@story
async def test_a_spec_that_a_client_has_overtaken_is_not_taken_for_a_rewound_one(kept):
    await applied(kept)
    key, old = Key("Table", NAMESPACE, "music"), snapshot(kept.server)
    await asked(kept, "UpdateTable", TableName="Music", DeletionProtectionEnabled=True)
    new = snapshot(kept.server)
    rewind(kept.server, old)
    found = await kept.observer.table(key)
    rewind(kept.server, new)

    with pytest.raises(Conflict):
        await carry_out(
            kept.reconcile.writer, kept.observer.sharing, key, plan(found.observed), found
        )


@story
async def test_an_edit_stays_an_edit_when_the_operator_stopped_before_the_last_status(kept):
    await applied(kept, **STREAM)
    kept.put_table(**STREAM, **tagged(1))
    specs = kept.supervisor.wanted
    kept.server.answers = lambda _: (
        refusal(503, "Killed") if specs.object_of("Music").generation == 2 else None
    )
    with pytest.raises(ApiError):
        await look(kept)
    kept.server.answers = lambda _: None

    await applied(kept)

    assert music(kept).stream_view is None


@pytest.mark.parametrize("later", ["Retain", "Delete"])
@story
async def test_an_old_deletion_takes_neither_a_retained_nor_a_newer_table(kept, later):
    await applied(kept, **DELETE)
    delete(kept.server, kept.object())
    saved = snapshot(kept.server)
    kept.put_table(deletionPolicy=later)
    await kept.until(lambda: not kept.server.of("Table"))
    if later == "Delete":
        await applied(kept)
    table = music(kept)
    rewind(kept.server, saved)

    assert (await look(kept), music(kept)) == (None, table)
    assert "DeleteTable deletes it" in event(kept, "TableRetained")
    assert await applied(kept) == table.table_id


@pytest.mark.parametrize("how", [rewind, restore])
@story
async def test_a_table_that_was_deleted_since_is_awaited_until_it_is_undeleted(kept, how):
    await applied(kept, **DELETE)
    saved = snapshot(kept.server)
    await prune(kept)
    go_back(kept, saved, how)

    assert [await look(kept), await look(kept), music(kept)] == [*["TableMissing"] * 2, None]
    assert kept.condition("Ready")[0] == "False"
    with pytest.raises(ResourceInUseException, match="waits for its missing table"):
        await asked(kept, "CreateTable", **create_body())
    await undelete(kept)
    assert await applied(kept) == "new-id"


@story
async def test_the_pool_itself_remembers_a_table_that_has_vanished(kept):
    await applied(kept)
    kept.cluster.tables.operations()["DeleteTable"]({"TableName": "Music"}, CALLER)
    kept.supervisor.wanted._look_again("Music")  # as a new supervisor does
    await asyncio.sleep(3)
    apply_from_git(kept.server, lose(kept.server, "Table"))

    assert (await look(kept), music(kept)) == ("TableMissing", None)
    annotate_as_told(kept.object(), event(kept, "TableMissing"))
    await kept.until_rest()


def test_in_a_new_pool_a_copy_waits_until_a_client_creates_its_own_table_again():
    saved = []

    async def first(kept):
        await asked(kept, "CreateTable", **create_body(TableName="music"))
        await kept.until_rest()
        saved.extend(snapshot(kept.server, "Table"))

    async def second(kept):
        restore(kept.server, saved)
        assert (await look(kept), kept.cluster.catalog.tables) == ("TableMissing", {})
        await asked(kept, "CreateTable", **create_body(TableName="music"))
        await kept.until_rest()

    play(first)
    play(second)


@story
async def test_a_table_that_must_exist_waits_for_its_restore(kept):
    home = Namespace(kept, NAMESPACE)
    await home.table("source")
    await home.backup("source")
    assert await home.apply("Table", "copy", adoptionPolicy="Adopt") == "TableMissing"

    home.put("Restore", "copy", source={"backup": "source"})
    await home.until("Restore", "copy", "Succeeded", "Completed")

    await home.until("Table", "copy", "Progressing", "AsWanted")


def test_an_object_without_the_annotation_has_had_a_table_if_its_status_says_so():
    body, empty = (
        table_body() | {"status": {"tableId": "id-1"}},
        an_entry(description=None, object=None),
    )
    assert plan(observed(body, entry=empty)).waiting.reason == "TableMissing"


@story
async def test_a_rewound_spec_is_not_carried_out_where_the_pool_knows_only_its_generation(kept):
    await applied(kept, **PLAIN)
    await applied(kept, **OLD)
    del kept.object()["metadata"]["annotations"]
    saved = snapshot(kept.server)
    await applied(kept, **NEW, deletionProtectionEnabled=True)
    before = parts(kept)
    kept.supervisor.wanted.holders.save("music", Holder(uid=kept.object()["metadata"]["uid"]))
    rewind(kept.server, saved)

    said = await look(kept)
    await asyncio.sleep(10)
    assert (parts(kept), music(kept).deletion_protection, said) == (before, True, "ChangesWithheld")


@pytest.mark.parametrize(
    "since, how",
    [("retained", rewind), ("released", restore), ("protected", rewind), ("recreated", restore)],
)
@story
async def test_pruning_an_old_copy_deletes_no_table_that_was_to_stay(kept, since, how):
    await applied(kept, **DELETE)
    saved = snapshot(kept.server)
    if since == "retained":
        await applied(kept)
    elif since == "released":
        kept.put_table()
        await prune(kept)
    elif since == "protected":
        await applied(kept, **DELETE, deletionProtectionEnabled=True)
    else:
        await prune(kept)
        await asked(kept, "CreateTable", **a_table().body)
        await kept.until_rest(kept.server.of("Table")[0]["metadata"]["name"])
    table = music(kept)
    go_back(kept, saved, how)
    first = await look(kept)
    kept.put_table(**DELETE, adoptionPolicy="Adopt")
    await look(kept)
    restore(kept.server, lose(kept.server, "Table"))
    second = await look(kept)

    await prune(kept)

    assert music(kept) == table
    assert first == second == "ChangesWithheld"


@pytest.mark.parametrize("later", [{"deletionProtectionEnabled": True}, DELETE | tagged(1)])
@story
async def test_an_old_copy_deletes_its_table_if_the_pool_or_a_person_agrees(kept, later):
    await applied(kept, **DELETE)
    saved = snapshot(kept.server)
    await applied(kept, **later)
    rewind(kept.server, saved)
    await look(kept)
    if "deletionPolicy" not in later:
        annotate_as_told(kept.object(), event(kept, "ChangesWithheld"))
    await kept.until_rest()

    await prune(kept)

    assert music(kept) is None


async def backups(kept):
    return len((await kept.client("ListBackups", BackupType="USER"))["BackupSummaries"])


async def with_backup(kept):
    await applied(kept, **DELETE, backupsDeletionPolicy="Delete")
    await kept.client("CreateBackup", TableName="Music", BackupName="one")
    await asyncio.sleep(5)


@pytest.mark.parametrize("is_deleted", [False, True])
@story
async def test_pruning_an_old_copy_deletes_no_backup_that_was_to_stay(kept, is_deleted):
    await with_backup(kept)
    saved = snapshot(kept.server)
    await applied(kept, **DELETE)
    if is_deleted:
        await prune(kept)
    rewind(kept.server, saved)
    if not is_deleted:
        await look(kept)

    await prune(kept)

    assert await backups(kept) == 1


@story
async def test_backups_follow_a_table_that_a_client_deletes(kept):
    await with_backup(kept)
    await asked(kept, "DeleteTable", TableName="Music")
    await asyncio.sleep(5)
    await kept.until(lambda: not kept.server.of("Table"))

    assert await backups(kept) == 0


@pytest.mark.parametrize("how", [rewind, restore])
@story
async def test_an_old_copy_lifts_no_later_deny(kept, how):
    await applied(kept, resourcePolicy={})
    saved = snapshot(kept.server)
    await applied(kept, resourcePolicy=document(deny("dynamodb:Scan", Principal="*")))
    policy = music(kept).policy_text(None)

    go_back(kept, saved, how)

    assert await look(kept) == "ChangesWithheld"
    assert music(kept).policy_text(None) == policy
    assert "change the resource policy" in event(kept, "ChangesWithheld")
