"""The own pool of a deleted Table stays for as long as it keeps the table."""

from functools import partial

import pytest

from fake_cluster import NOON, pool_body
from real_supervisor import NAMESPACE, play
from samples.sample_pool import SETTINGS
from stator_core.features.deleted_tables.undeletion import undeleted
from stator_core.features.triggers import dead_letters
from stator_core.model.evidence.purges import purge_requested
from stator_core.model.tables.replication import Replication, Strong
from stator_operator import naming
from stator_operator.kubernetes.conditions import condition_of
from stator_operator.kubernetes.errors import Conflict
from stator_operator.kubernetes.kinds import new_object
from stator_operator.kubernetes.work_queue import Key
from stator_operator.pools.reconcile import PoolReconcile
from stator_operator.quorum_recovery.observing import recovery_handover
from stator_operator.tables.adoption import TableAdoption
from support.small_cluster import CALLER, CLUSTER
from support.table_bodies import create_body

POOL = "storagepools", NAMESPACE, "music"


async def apply_table(kept):
    kept.put_table(pool=None, storage=pool_body()["spec"], deletionPolicy="Delete")
    await kept.until_rest()


def after_deletion(scene, kept_seconds=600):
    async def prepared(kept):
        kept.cluster.tables.kept_seconds = lambda _: kept_seconds
        kept.put_supervisor("music")
        await apply_table(kept)
        claim = {"name": "data-music-zone-1-0", "namespace": NAMESPACE}
        claim["labels"] = naming.labels("music", naming.STORAGE) | {naming.ZONE_LABEL: "zone-1"}
        claim["annotations"] = {naming.CLUSTER_ANNOTATION: CLUSTER}
        spec = {"resources": {"requests": {"storage": "10Gi"}}}
        kept.server.put(new_object("PersistentVolumeClaim", claim, spec=spec))
        await kept.api.delete("Table", NAMESPACE, "music", kept.object()["metadata"]["uid"])
        await kept.until(lambda: not kept.server.of("Table"))
        await scene(kept)

    play(prepared)


async def pool_stays(kept):
    parts = kept.pools, kept.reconcile.writer, kept.reconcile.status_writer, SETTINGS
    handover = partial(recovery_handover, kept.pools, lambda: NOON)
    reconcile = PoolReconcile(*parts, lambda: 0.0, lambda: NOON, handover)
    await reconcile(Key("StoragePool", NAMESPACE, "music"))
    assert (POOL in kept.server.objects) == bool(kept.server.of("PersistentVolumeClaim"))
    return POOL in kept.server.objects


def test_pool_and_volumes_go_only_when_the_supervisor_says_that_the_table_is_purged():
    async def scene(kept):
        assert await pool_stays(kept)
        (table,) = kept.cluster.catalog.kept()
        kept.cluster.tables.purge(table, purge_requested(table))
        kept.supervisor.is_away = True
        assert await pool_stays(kept)
        assert (
            "reports it empty" in condition_of(kept.server.objects[POOL], "Progressing")["message"]
        )
        kept.supervisor.is_away = False
        assert not await pool_stays(kept)

    after_deletion(scene)


@pytest.mark.parametrize(
    "name, is_protected, stays",
    [
        (dead_letters.table_name("Music"), False, False),
        (dead_letters.table_name("Music"), True, True),
        ("Music.of-0123abcd.dead-letters", False, False),
        ("Other", False, True),
    ],
)
def test_only_unprotected_dead_letters_go_with_the_pool(name, is_protected, stays):
    async def scene(kept):
        await kept.until(lambda: not kept.cluster.catalog.deleted)
        body = create_body(TableName=name, DeletionProtectionEnabled=is_protected)
        kept.cluster.tables.operations()["CreateTable"](body, CALLER)
        assert await pool_stays(kept) == stays

    after_deletion(scene, kept_seconds=0)


def test_the_claims_of_an_earlier_generation_keep_the_pool():
    async def scene(kept):
        await kept.until(lambda: not kept.cluster.catalog.deleted)
        (claim,) = kept.server.of("PersistentVolumeClaim")
        claim["metadata"]["annotations"][naming.SUCCESSOR_ANNOTATION] = "1 a1"
        assert await pool_stays(kept)

    after_deletion(scene, kept_seconds=0)


def test_a_strong_tables_witness_keeps_the_pool():
    async def scene(kept):
        table = kept.cluster.tables.new_table(create_body(TableName="Ledger"), CALLER)
        strong = Strong("0" * 16, ("eu", "us", "ap"), witness="ap")
        kept.cluster.tables.save(table.changed(replication=Replication("ap", strong=strong)))
        assert await pool_stays(kept)

    after_deletion(scene, kept_seconds=0)


def test_the_same_manifest_takes_the_pool_and_the_undeleted_table_back():
    async def scene(kept):
        (deleted,) = kept.cluster.catalog.kept()
        kept.cluster.tables.save(undeleted(deleted, "Music", "new-id", kept.cluster.clock.now()))
        await kept.cluster.until(lambda: kept.cluster.catalog.tables["Music"].status == "ACTIVE")
        await TableAdoption(kept.observer).once(NAMESPACE, "music")
        assert await pool_stays(kept)
        assert kept.server.of("Table") == []
        left = kept.server.objects[POOL]

        await apply_table(kept)
        assert kept.object()["status"]["tableId"] == "new-id"
        (owner,) = kept.server.objects[POOL]["metadata"]["ownerReferences"]
        assert owner["uid"] == kept.object()["metadata"]["uid"]
        with pytest.raises(Conflict):  # a reconcile that has seen the pool before that
            await kept.reconcile.writer.dropping(NAMESPACE, None).drop_pool(left, ())

    after_deletion(scene)


def test_the_supervisor_names_a_kept_table_whose_partitions_no_node_reports():
    async def scene(kept):
        async def unseen():
            return (await kept.supervisor.ask(None, "GET", "/v1/pool")).get("unseen_kept")

        assert not await unseen()
        for node_id in list(kept.cluster.view.nodes):
            kept.cluster.view.leave(node_id)
        assert await unseen() == ["Music"]

    after_deletion(scene)
