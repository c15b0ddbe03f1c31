"""Whatever refuses a migration names its step, and leaves every directory as it was."""

import os
import shutil
from contextlib import closing
from types import SimpleNamespace

import pytest

from released.releases import SECOND, THIRD, WITHOUT_SYSTEM_PARTITION
from stator_core.model.formats import item_format
from stator_node.engine.object_store.keyring import make_keys
from stator_node.engine.storage.folder import FolderRefused, data_folders, locked
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.tables.catalog import Catalog
from stator_node.features.encryption.flags import KeySettings
from stator_node.migrations import folders
from stator_node.processes.damaged_files import damage_in
from support import forked
from support.storage.catalogs import catalog_of
from support.storage.damaged_files import flip
from support.storage.earlier_folders import change_format, contents, recorded


def refusal(data, key=None, cluster_id=None):
    before = contents(data)
    with pytest.raises(FolderRefused) as refused:
        folders.migrate(data_folders(data), KeySettings(key), cluster_id)
    assert contents(data) == before
    return refused.value


def test_a_missing_key_and_a_wrong_one(tmp_path):
    data = recorded(tmp_path, "kept-one-process-encrypted")
    make_keys(tmp_path / "other")

    assert "is encrypted: name its key with --encryption-key" in str(refusal(data))
    assert "cannot be opened with this key" in str(refusal(data, tmp_path / "other"))
    assert "cannot be opened with this key" in str(refusal(data, tmp_path / "absent"))
    folders.migrate([data], KeySettings(tmp_path / "key"))
    assert not folders.is_due(data)


@pytest.mark.parametrize("newer", [{"format": 6}, {"format": 5, "level": 5}])
def test_one_directory_of_a_newer_version_keeps_all_from_changing(newer, tmp_path):
    data = recorded(tmp_path, "three-zones")
    change_format(data / "node-3", **newer)

    assert "Use the version that wrote it, or a newer one" in str(refusal(data))


@pytest.mark.parametrize("pattern", ["FORMAT", "NODE", "rocksdb/MANIFEST-*", "rocksdb/*.log"])
def test_damage_in_one_directory_keeps_all_from_changing(pattern, tmp_path):
    data = recorded(tmp_path, "three-zones")
    file = max((data / "node-3").glob(pattern), key=lambda path: path.stat().st_size)
    flip(file, 20)

    refused = refusal(data)
    assert file.name in str(refused) and damage_in(refused)


@pytest.mark.parametrize("key", [b"table/Songs1", b"stream/1"])
def test_a_record_that_the_start_could_not_read(key, tmp_path):
    with closing(RocksItemStore((data := recorded(tmp_path)) / "rocksdb")) as store:
        store.write([("meta", key, item_format.encode_record(key, b"{}"))], sync=True)

    assert "cannot be migrated, and is unchanged" in str(refusal(data))


def test_a_database_that_is_gone(tmp_path):
    shutil.rmtree((data := recorded(tmp_path)) / "rocksdb")

    assert "CURRENT: it is missing" in str(refusal(data))


def test_a_full_volume(tmp_path, monkeypatch):
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=1 << 20))

    assert "of room to be migrated, and has 1: make room" in str(refusal(recorded(tmp_path)))


def test_a_read_only_directory(tmp_path, monkeypatch):
    data = recorded(tmp_path)
    monkeypatch.setattr(os, "access", lambda path, _: path != data)  # Root ignores the mode.

    assert "is read-only" in str(refusal(data))


def test_a_directory_whose_process_still_runs(tmp_path):
    with locked((data := recorded(tmp_path, "three-zones")) / "node-2"):
        assert "node-2 is in use by process 1; stop that process" in str(refusal(data))


def test_the_volume_of_another_cluster(tmp_path):
    node = recorded(tmp_path, "three-zones") / "node-1"

    assert "this is cluster other: it is not migrated" in str(refusal(node, cluster_id="other"))


@pytest.mark.parametrize("release", WITHOUT_SYSTEM_PARTITION)
def test_nodes_whose_only_control_store_is_lost_stay_as_they_are(release, tmp_path):
    data = recorded(tmp_path, "three-zones", release)
    nodes = sorted(data.glob("node-*"))
    (data / "control").rename(tmp_path / "control")
    before = contents(data)

    with pytest.raises(FolderRefused, match=r"Put the newest back, or run 0\.5\.0 once"):
        folders.migrate([data / "control", *nodes], KeySettings(None))
    assert forked.run("upgrade", "check", f"--folder={data}").returncode == 1
    assert contents(data) == before

    (tmp_path / "control").rename(data / "control")
    folders.migrate([data / "control", *nodes], KeySettings(None))


def test_nodes_whose_only_control_store_is_an_old_copy_stay_as_they_are(tmp_path):
    data = recorded(tmp_path, "three-zones", SECOND)
    with closing(RocksItemStore(data / "control/rocksdb", create=False)) as store:
        store.write(
            [
                *(("meta", b"table/" + name.encode(), None) for name in Catalog(store).tables),
                *catalog_of((), (), 2),
            ],
            sync=True,
        )

    assert "lacks tables that the nodes hold" in str(refusal(data))


def test_nodes_with_a_system_partition_need_no_control_directory(tmp_path):
    data = recorded(tmp_path, "three-zones", THIRD)
    shutil.rmtree(data / "control")

    folders.migrate([data / "control", *data.glob("node-*")], KeySettings(None))
    assert not folders.is_due(data / "node-1")
