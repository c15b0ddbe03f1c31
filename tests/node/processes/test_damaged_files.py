"""A damaged file is named with advice, by a node that goes on and by one that ends."""

import asyncio
from pathlib import Path

import pytest

from stator_core.problems import Cause, Problem
from stator_node.engine.storage import node_identity
from stator_node.engine.storage.folder import DataFolder, FolderRefused
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.interfaces import StorageDamaged, StorageFailed, StorageLocked
from stator_node.problems import Problems
from stator_node.processes import damaged_files, storage
from stator_node.processes.damaged_files import (
    QUIET_SECONDS,
    DamageWatch,
    damage_in,
    explained,
    node_id_in,
    tell_peers,
)
from stator_node.processes.local_zones import is_dispensable
from stator_node.roles.control import ClusterData
from stator_node.roles.role import CannotStart
from stator_node.roles.settings import NodeSettings
from support.engine.scripted_links import LoopClock
from support.small_cluster import CLUSTER, Pod, SmallCluster
from support.storage.damaged_files import flip
from support.virtual_hosts import run


@pytest.mark.parametrize(
    "error, file",
    [
        (StorageFailed("Corruption: checksum in /d/rocksdb/12.sst offset 0"), "rocksdb/12.sst"),
        (StorageDamaged("file 000004.log: the length of the record"), "rocksdb/000004.log"),
        (StorageDamaged("the file keys/7 is missing"), "keys/7"),
        (StorageFailed("IO error: No space left on device: /d/rocksdb/12.sst"), None),
        (StorageLocked("the key is away"), None),
        (FolderRefused("/d is of another cluster"), None),
    ],
)
def test_only_damage_counts_and_its_file_is_named(error, file):
    outer = CannotStart("it does not start")
    outer.__cause__ = error

    assert damage_in(outer) is (error if file else None)
    if file:
        detail = explained(error, Path("/d"), "Do this.").detail
        assert detail.startswith(f"the file /d/{file} is damaged. Do this. (")


def damaged_table_file(tmp_path):
    store = RocksItemStore(tmp_path / "rocksdb")
    store.write([("items", b"%05d" % n, b"%d" % n**9) for n in range(2_000)], sync=False)
    store.flush()
    (name,) = store.table_files()
    store.close()
    flip(tmp_path / "rocksdb" / name, 100)
    return name


def test_a_write_that_is_refused_after_a_compaction_met_damage_names_the_file(tmp_path):
    name, store = damaged_table_file(tmp_path), RocksItemStore(tmp_path / "rocksdb")
    store.write([("items", b"00001", b"newer")], sync=False)
    store.compact(b"", b"\xff")
    with pytest.raises(StorageFailed) as refused:
        store.write([("items", b"00002", b"newer")], sync=True)
    store.close()

    assert f"{name} is damaged" in explained(damage_in(refused.value), tmp_path, "").detail


def test_a_read_names_the_file_until_the_replica_is_rebuilt(tmp_path):
    name = damaged_table_file(tmp_path)

    async def story():
        store, problems, mended = RocksItemStore(tmp_path / "rocksdb"), Problems(), []
        store.failures.on_damage = DamageWatch(problems, tmp_path, "", lambda: bool(mended)).met
        with pytest.raises(StorageDamaged):
            store.get(b"00000")
        store.close()
        await asyncio.sleep(2.5 * QUIET_SECONDS)
        (problem,) = problems
        assert f"{tmp_path}/rocksdb/{name} is damaged" in problem.detail
        mended.append(True)
        await asyncio.sleep(QUIET_SECONDS)
        assert not list(problems)

    run(story())


def last_words_of_a_node(folder):
    settings = NodeSettings(folder, 0, CLUSTER, "z1", False, 1.0, host="127.0.0.1")
    with pytest.raises(CannotStart) as ended:
        asyncio.run(storage._serve(settings, lambda _: None))
    return str(ended.value)


@pytest.mark.long
def test_a_start_names_a_damaged_table_file_only_because_damage_is_told_apart(
    tmp_path, monkeypatch
):
    """The simulator has no files, so this mend is taken out here."""
    DataFolder(tmp_path, create=True, now=0.0).close()
    file = tmp_path / "rocksdb" / damaged_table_file(tmp_path)
    flip(file, -1)  # RocksDB reads a file's end when it opens it.
    named = f"FileDamaged: the file {file} is damaged. {damaged_files.OF_ENDED_NODE}"
    assert last_words_of_a_node(tmp_path).startswith(named)

    monkeypatch.setattr(damaged_files, "damage_in", lambda _: None)
    said = last_words_of_a_node(tmp_path)
    assert "Corruption" in said and "FileDamaged" not in said


def test_a_node_that_ends_tells_a_peer_why(tmp_path):
    with DataFolder(tmp_path, create=True, now=0.0) as folder:
        node_id = folder.folder_id
        node_identity.take(tmp_path, node_identity.NodeIdentity(CLUSTER, "z1", node_id))
    flip(tmp_path / "FORMAT", 20)
    with pytest.raises(FolderRefused) as refused:
        DataFolder(tmp_path, create=True, now=0.0)
    assert damage_in(refused.value) and node_id_in(tmp_path) == node_id

    async def story():
        await (pod := Pod("n0", "z0", LoopClock())).start()
        seeds = (("127.0.0.1", pod.port),)
        settings = NodeSettings(tmp_path, 0, CLUSTER, "z1", False, 1.0, host="", seeds=seeds)
        await tell_peers(settings, Problem(Cause.FILE_DAMAGED, "FORMAT"))
        notes = pod.node.requests.report()["notes"]
        await pod.kill()
        return notes

    (told,) = asyncio.run(story())[node_id]
    assert (told["node_id"], told["cause"], told["detail"]) == (node_id, "FileDamaged", "FORMAT")


def test_a_folder_is_set_aside_only_beside_a_majority():
    async def story():
        async with SmallCluster() as cluster:
            await cluster.create_table()
            data = ClusterData(cluster.view, cluster.partition_calls, cluster.supervisor, set)
            await cluster.pods[0].kill()
            assert not is_dispensable(data, "n0")  # Others may have ended with it.
            await asyncio.sleep(6)
            assert is_dispensable(data, "n0")

            others = cluster.pods[1].node.host.problems
            others.set(Cause.FILE_DAMAGED, "there too")
            await asyncio.sleep(1)
            assert not is_dispensable(data, "n0")
            await cluster.pods[1].kill()
            await asyncio.sleep(6)
            assert not is_dispensable(data, "n0") and not is_dispensable(data, "n1")

    run(story())
