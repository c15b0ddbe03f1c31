"""`stator verify` on the folders of a cluster: it counts what a node holds, and names damage."""

from __future__ import annotations

import asyncio
import io
from dataclasses import replace

import pytest

from stator_core.model.formats.log_format import entry_key, record_key
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.storage.log_store import read_replica, replica_operation
from stator_node.processes.verify import run
from support import virtual_hosts
from support.one_node import item, key, table_body
from support.small_cluster import OF_TABLES, SmallCluster
from support.storage.stored_folders import entries, lay
from support.table_bodies import index


@pytest.fixture(scope="module")
def cluster():
    """Twenty items that end, in two partitions and two indexes; and one that was deleted."""

    async def story():
        async with SmallCluster() as cluster:
            local, other = [index("by-a", "pk", "a")], [index("of-a", "a")]
            await cluster.create_table(
                **table_body(LocalSecondaryIndexes=local, GlobalSecondaryIndexes=other)
            )
            ttl = {"Enabled": True, "AttributeName": "ends"}
            await cluster.execute(
                "UpdateTimeToLive", TableName="Music", TimeToLiveSpecification=ttl
            )
            for number in range(21):
                content = item(f"{number}", a=f"{number}", ends=4_000_000_000)
                await cluster.execute("PutItem", TableName="Music", Item=content)
            await cluster.execute("DeleteItem", TableName="Music", Key=key("0"))
            await asyncio.sleep(1)
            split = {"at_hash": f"{1 << 63:017x}", "child_id": 9}
            await cluster.ask(cluster.leader().node_id, 1, OperationCode.SPLIT, split)
            await cluster.until(lambda: cluster.has_leader(9))
            await asyncio.sleep(1)
            cluster.pods[0].store.sync()
            return cluster

    return virtual_hosts.run(story())


def said(path, code):
    output = io.StringIO()
    assert run(path, output) == code, output.getvalue()
    return output.getvalue()


def test_every_folder_of_a_cluster_is_read_and_what_is_not_compared_is_said(cluster, tmp_path):
    lay(cluster.store, tmp_path / "control")
    lay(cluster.pods[0].store, tmp_path / "node-1")
    whose, control, uncompared, node = said(tmp_path, 0).splitlines()

    assert "a supervisor's directory" in whose
    assert control == f"{tmp_path}/control: 1 tables, 0 items, 0 index entries; sound"
    assert "not compared with the items" in uncompared
    assert node == f"{tmp_path}/node-1: 1 tables, 20 items, 40 index entries; sound"


def test_damage_of_every_kind_is_named(cluster, tmp_path):
    store = cluster.pods[0].store
    hit = {
        "table Music, item {": next(it for it in entries(store, "items") if it[1] >= OF_TABLES[0]),
        "table Music, index of-a, item {": entries(store, "items")[-1],
        "a tombstone whose checksum": entries(store, "indexes")[-1],
        "table Music, time to live": entries(store, "expiries")[-1],
        "the list of nodes": ("meta", b"members", store.get_from("meta", b"members")),
    }
    bent = [(family, at, value[:-1] + bytes([value[-1] ^ 1])) for family, at, value in hit.values()]
    lay(store, tmp_path, *bent, ("log", entry_key(1, 20), None))
    text = said(tmp_path, 1)

    assert [words for words in (*hit, "entry 20 is missing") if words not in text] == []


def test_replicas_that_cannot_be_checked_are_named(cluster, tmp_path):
    store = cluster.pods[0].store
    rebuilding = replica_operation(9, replace(read_replica(store, 9), needs_snapshot=99))
    lay(store, tmp_path, rebuilding, ("log", record_key(1, b"R"), b"nonsense"))
    text = said(tmp_path, 1)

    assert "note: partition 9 waits for a copy" in text
    assert "damaged: partition 1, whose items cannot be checked" in text
