"""The folders of a cluster begin a table with one secret, and none ever replaces its own."""

import asyncio
from dataclasses import replace
from types import SimpleNamespace

import pytest

from stator_core.engine.partitions.changes import learner_body
from stator_core.model.formats.entry_format import EntryKind
from stator_node.cli.commands import parse
from stator_node.features.encryption.data_keys import DataKeySet
from stator_node.features.encryption.feature import EncryptionAtRest
from stator_node.features.encryption.first_secrets import KEPT_SECONDS, FirstSecrets
from stator_node.features.encryption.key_manager import KeyManager
from stator_node.memory import MemoryItemStore
from support import virtual_hosts
from support.encrypted_stores import Encryption
from support.encryption.sealed_pods import SealedPods
from support.engine.rebuilding import SETTINGS
from support.small_cluster import OF_TABLES, SmallCluster
from support.storage.slow_syncs import SlowSyncs
from support.table_bodies import create_body, created
from support.virtual_time import run

SECRET = bytes(range(32))
TABLE = created(create_body())


def test_a_table_has_its_own_secret_which_is_soon_forgotten():
    async def story(secrets):
        first = secrets.of(TABLE, 1)
        assert secrets.of(TABLE, 1) == first != secrets.of(TABLE, 2)
        await asyncio.sleep(KEPT_SECONDS + 1)
        assert secrets.of(TABLE, 1) != first

    run(story(FirstSecrets()))


def test_the_name_of_a_seal_is_pinned_and_follows_from_table_and_secret():
    names = [DataKeySet(*each).seal_name() for each in ((7, SECRET), (8, SECRET), (7, bytes(32)))]
    assert names[0] == "53c365c6eeb071f3779126f602dacf9a" and len(set(names)) == 3


def test_a_secret_is_stored_wrapped_and_never_replaced():
    sealing = Encryption()
    keys = KeyManager(sealing(MemoryItemStore()), sealing.keys, is_whole=True)
    keys.adopt_secret(7, SECRET.hex())
    keys.adopt_secret(7, bytes(32).hex())
    with pytest.raises(ValueError, match="32 bytes"):
        keys.adopt_secret(8, "ab")

    assert SECRET not in sealing.key_files[7].wrapped.text and 8 not in sealing.key_files
    assert sealing(MemoryItemStore()).key_sets.open[7].secret == SECRET


def test_a_table_with_a_key_of_its_own_shares_no_secret():
    sealing, with_own_key = Encryption(), TABLE.changed(key_name="own")
    keys = KeyManager(sealing(MemoryItemStore()), sealing.keys, is_whole=True)
    keys.adopt_secret(7, SECRET.hex())
    assert keys.secret_for_peer(TABLE, 7) == ""

    keys.shares_secrets = True

    assert keys.secret_for_peer(TABLE, 7) == SECRET.hex()
    assert keys.secret_for_peer(with_own_key, 7) == FirstSecrets().of(with_own_key, 7) == ""


@pytest.mark.parametrize(
    "host, tls, is_shared",
    [("127.0.0.1", None, True), ("10.0.0.1", "files", True), ("10.0.0.1", None, False)],
)
def test_a_node_sends_secrets_only_where_nobody_overhears_them(host, tls, is_shared):
    sealing, feature = Encryption(), EncryptionAtRest()
    node = SimpleNamespace(
        host=SimpleNamespace(keys_changed=None), requests=SimpleNamespace(reported={})
    )
    keys = KeyManager(sealing(MemoryItemStore()), sealing.keys, is_whole=True)
    keys.adopt_secret(7, SECRET.hex())
    feature._opened = SimpleNamespace(key_manager=keys)

    feature.prepare(
        replace(parse(["node", "--folder=data", "--zone=a", "--cluster-id=c"]), host=host, tls=tls)
    )
    feature.storage(SimpleNamespace(node=node, add_metrics=lambda _: None))

    assert bool(keys.secret_for_peer(TABLE, 7)) is is_shared


@pytest.mark.parametrize("files_from_bytes", [0, 1 << 30], ids=["by files", "by items"])
def test_the_first_replicas_and_a_later_one_have_one_secret(files_from_bytes):
    async def story():
        settings = replace(SETTINGS, snapshot_files_from_bytes=files_from_bytes)
        SealedPods(cluster := SmallCluster(4, settings=settings))
        async with cluster:
            cluster.supervisor.actions.first_secret = FirstSecrets().of
            await cluster.create_table()
            cluster.supervising.cancel()
            identifier, leader = cluster.catalog.tables["Music"].identifier, cluster.leader()
            await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "a"}})
            (later,) = (pod for pod in cluster.pods if not pod.partitions)
            leader.partitions[1].propose_change(EntryKind.CONFIGURE, learner_body(later.node_id))
            await cluster.until(lambda: later.store.cursor("items", *OF_TABLES).take(1))

            assert len({it.store.key_sets.open[identifier].secret for it in cluster.pods}) == 1

    virtual_hosts.run(story())


def test_no_key_file_is_written_to_a_disk_that_hangs_because_the_loop_would_wait_for_it():
    async def story():
        SealedPods(cluster := SmallCluster())
        async with cluster:
            cluster.supervisor.actions.first_secret = FirstSecrets().of
            syncs = SlowSyncs(hurt := cluster.pods[0])
            hurt.node.host.sync.probe(lambda: None)
            await cluster.until(lambda: cluster.view.nodes[hurt.node_id].has_hanging_disk)

            async with asyncio.timeout(5):
                await cluster.create_table()
                await cluster.execute("PutItem", TableName="Music", Item={"pk": {"S": "a"}})
            identifier = cluster.catalog.tables["Music"].identifier
            assert identifier not in hurt.store.key_sets.key_records

            syncs.seconds = 0
            await cluster.until(lambda: hurt.store.cursor("items", *OF_TABLES).take(1))
            assert len({it.store.key_sets.open[identifier].secret for it in cluster.pods}) == 1

    virtual_hosts.run(story())
