"""Table objects around an undeletion: nothing deletes the table again, and nothing is lost."""

import asyncio

import pytest

from real_supervisor import NAMESPACE, POOL, play
from shared_pool import Namespace, with_two_teams
from stator_core.errors import ResourceInUseException
from stator_core.features.deleted_tables.undeletion import undeleted
from stator_core.features.operator_api.specs.desired_table import body_of
from stator_core.features.operator_api.specs.table_objects import spec_of_body
from stator_operator.kubernetes.work_queue import Key
from stator_operator.tables.adoption import TableAdoption
from stator_operator.tables.plan import DeleteTable, plan
from stator_operator.tables.writing import carry_out
from support.access.access_policies import deny, document
from support.table_bodies import attributes, create_body, index

MUSIC = Key("Table", NAMESPACE, "music")
PLAIN = spec_of_body(create_body())
FULL = spec_of_body(
    create_body(
        AttributeDefinitions=attributes(pk="S", a="S"),
        GlobalSecondaryIndexes=[index("by-a", "a")],
        Tags=[{"Key": "class", "Value": "secret"}],
    )
)
POLICY = document(deny(["dynamodb:Scan"], "*", Principal="*"))


def keep_deleted_tables(kept):
    kept.cluster.tables.kept_seconds = lambda _: 600


def story(scene):
    """Music has an index, a tag and a policy, and its object has just been deleted."""

    async def prepared(kept):
        keep_deleted_tables(kept)
        kept.put_table(**FULL, resourcePolicy=POLICY, deletionPolicy="Delete")
        await kept.until_rest()
        before = body_of(kept.cluster.catalog.tables["Music"])
        await kept.api.delete("Table", NAMESPACE, "music", kept.object()["metadata"]["uid"])
        await scene(kept, before)

    return lambda: play(prepared)


async def undelete(kept, name="Music"):
    oldest = kept.cluster.catalog.kept()[0]
    table = undeleted(oldest, name, "new-id", kept.cluster.clock.now())
    kept.supervisor.wanted.before_undeletion(oldest, table)
    kept.cluster.tables.save(table)
    await kept.cluster.until(lambda: kept.cluster.catalog.tables[name].status == "ACTIVE")


async def until_objects_are_gone(kept):
    await kept.until(lambda: not kept.server.of("Table"))


async def adopt(kept):
    await TableAdoption(kept.observer).once(NAMESPACE, POOL)
    return kept.server.of("Table")


async def music_later(kept):
    await asyncio.sleep(1)
    table = kept.cluster.catalog.tables["Music"]
    assert (table.status, table.undeletions) == ("ACTIVE", 1)
    return body_of(table)


@story
async def test_neither_a_recorded_deletion_nor_a_late_request_deletes_it_again(kept, before):
    found = await kept.observer.table(MUSIC)
    late = plan(found.observed)
    assert list(map(type, late.actions)) == [DeleteTable]
    await kept.reconcile(MUSIC)
    while not kept.cluster.catalog.kept():  # noqa: ASYNC110  # before the specs' next look
        await asyncio.sleep(0.001)
    assert kept.supervisor.wanted.object_of("Music").deleting

    await undelete(kept)
    await carry_out(kept.reconcile.writer, kept.observer.sharing, MUSIC, late, found)

    await until_objects_are_gone(kept)
    assert await music_later(kept) == before


@story
async def test_its_placeholder_drops_nothing_and_gives_way_to_the_manifest(kept, before):
    await until_objects_are_gone(kept)
    await undelete(kept)
    (placeholder,) = await adopt(kept)
    await kept.until_rest(placeholder["metadata"]["name"])

    kept.put_table(**FULL, deletionPolicy="Delete")
    await kept.until_rest()

    assert kept.server.of("Table") == [kept.object()]
    assert await music_later(kept) == before


@story
async def test_a_placeholder_that_somebody_has_applied_over_stays(kept, before):
    await until_objects_are_gone(kept)
    await undelete(kept)
    (placeholder,) = await adopt(kept)
    placeholder["metadata"]["labels"]["kustomize.toolkit.fluxcd.io/name"] = "shop"
    await kept.until_rest(placeholder["metadata"]["name"])

    kept.put_table(**FULL)
    await kept.reconcile(MUSIC)

    assert kept.condition("Accepted")[1] == "NameInUse"


@story
async def test_a_manifest_that_lacks_an_index_or_tag_is_told_so_and_drops_none(kept, before):
    await until_objects_are_gone(kept)
    await undelete(kept)

    kept.put_table(**PLAIN)
    await kept.reconcile(MUSIC)
    assert "would drop its index by-a, tag class" in kept.condition("Accepted")[2]
    assert await music_later(kept) == before

    for spec in (FULL, PLAIN):
        kept.put_table(**spec)
        await kept.until_rest()
    assert "Tags" not in await music_later(kept)


@story
async def test_a_client_may_remove_a_tag_before_there_is_an_object(kept, before):
    await until_objects_are_gone(kept)
    await undelete(kept)
    arn = kept.cluster.catalog.tables["Music"].arn

    answer = kept.client("UntagResource", ResourceArn=arn, TagKeys=["class"])
    await asyncio.gather(answer, kept.listener.once(NAMESPACE, POOL))

    assert "Tags" not in await music_later(kept)


@story
async def test_an_empty_namesake_is_deleted_first(kept, before):
    await until_objects_are_gone(kept)
    kept.put_table(**FULL)
    await kept.until_rest()

    answer = kept.client("DeleteTable", TableName="Music")
    await asyncio.gather(answer, kept.listener.once(NAMESPACE, POOL))
    await until_objects_are_gone(kept)
    await undelete(kept)
    kept.put_table(**FULL)
    await kept.until_rest()

    assert await music_later(kept) == before


@story
async def test_a_name_whose_creation_waits_for_the_operator_is_taken(kept, before):
    await until_objects_are_gone(kept)
    creation = kept.client("CreateTable", **create_body())
    await asyncio.sleep(0)

    with pytest.raises(ResourceInUseException, match="waits for the operator"):
        await undelete(kept)

    await asyncio.gather(creation, kept.listener.once(NAMESPACE, POOL))


@with_two_teams
async def test_only_its_team_gets_an_object_for_it(kept, red, blue):
    keep_deleted_tables(kept)
    await red.table("red.one", deletionPolicy="Delete")
    await red.delete("Table", "red.one")
    await undelete(kept, "red.one")

    assert await adopt(kept) == []
    assert await Namespace(kept, NAMESPACE).apply("Table", "red.one") == "NameInUse"
    assert await blue.apply("Table", "red.one") == "PrefixMismatch"
    await red.table("red.one")
    assert kept.cluster.catalog.tables["red.one"].undeletions == 1
