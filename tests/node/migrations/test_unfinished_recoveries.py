"""A directory is refused while a recovery in place has left work that only its release can do."""

from contextlib import closing, contextmanager
from dataclasses import replace

import orjson
import pytest

from released.features import CLUSTER, PLAIN
from stator_core.engine.system_partition import records
from stator_core.features.global_tables.strong.log import StoredLog, prefix_of
from stator_core.model.formats import item_format, log_format
from stator_node.engine.storage.folder import FolderRefused, data_folders
from stator_node.engine.storage.log_store import read_replica, replica_operation, stored_partitions
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.tables.catalog import Catalog, descriptor_operation
from stator_node.features.encryption.encrypted_folder import open_key_sets
from stator_node.features.encryption.flags import KeySettings
from stator_node.features.encryption.opening import key_source
from stator_node.features.encryption.store import EncryptedStore
from stator_node.migrations import checks, folders, formats
from support.storage.earlier_folders import contents, recorded

KEY = b"recoveries"
NO_KEY = KeySettings(None)


@contextmanager
def opened(path, keys=NO_KEY):
    with closing(RocksItemStore(path / "rocksdb", create=False)) as store:
        if (folder := formats.unlocked(path)).is_encrypted:
            yield EncryptedStore(store, open_key_sets(folder, key_source(keys)))
        else:
            yield store


def read(store, key):
    return orjson.loads(log_format.without_checksum(key, store.get_from("meta", key)))


def write(store, key, members):
    store.write([("meta", key, log_format.with_checksum(key, orjson.dumps(members)))], sync=True)


def assert_refused(data, match, keys=NO_KEY):
    before = contents(data)
    with pytest.raises(FolderRefused, match=match):
        folders.migrate(data_folders(data), keys)
    assert contents(data) == before


def survivor(folder):
    return recorded(folder, "recovered-pool") / "zone-1"


def test_a_finished_recovery_refuses_no_directory(tmp_path):
    for file in recorded(tmp_path, "recovered-pool").rglob("FORMAT"):
        checks.check(file.parent, NO_KEY)


@pytest.mark.parametrize("behind", [1, 0], ids=["amid its steps", "before a supervisor leads"])
def test_a_recovery_that_has_not_ended(behind, tmp_path):
    with opened(node := survivor(tmp_path)) as store:
        (recovery,) = read(store, KEY)["recoveries"]
        epoch = {"epoch": recovery["epoch"] - behind}
        write(store, b"supervisors", read(store, b"supervisors") | epoch)

    assert_refused(node, "recovery is not finished.*`stator recover`")


def test_a_recovery_after_which_the_features_have_not_corrected_their_records(tmp_path):
    key = records.stored_key(KEY)
    with opened(node := survivor(tmp_path)) as store:
        record = item_format.payload_of(key, store.get(key))
        members = orjson.loads(log_format.without_checksum(KEY, record))
        members["entries"][-1][2] = False
        record = log_format.with_checksum(KEY, orjson.dumps(members))
        store.write([("items", key, records.stored_value(key, record))], sync=True)

    assert_refused(node, "recovery is not finished")


def region(folder, name):
    recorded(folder, "features")
    key = folder / name / "key"
    return folder / name / "data", KeySettings(key if key.exists() else None)


def rewound(table):
    agreed = table.replication.agreed
    facts = agreed["facts"] | {f"rewound:{agreed['own']}": [1, agreed["own"], 1]}
    return table.changed(replication=replace(table.replication, agreed=agreed | {"facts": facts}))


def rewind_catalog(store):
    tables = [rewound(Catalog(store).tables[name]) for name in ("Global", "Strong")]
    store.write(
        [descriptor_operation(b"table/" + it.name.encode(), it) for it in tables], sync=True
    )
    return tables[1]


def first_replica(store):
    for partition_id in stored_partitions(store):
        state = (replica := read_replica(store, partition_id)).state
        if state and state.table.strong and state.descriptor.range.start == 0:
            return partition_id, replica
    pytest.fail("the node lacks the strong table")


def rewind_replica(store):
    partition_id, replica = first_replica(store)
    state = replace(replica.state, table=rewound(replica.state.table))
    store.write([replica_operation(partition_id, replace(replica, state=state))], sync=True)
    return state.table


def record_loss(store):
    table = first_replica(store)[1].state.table
    recovery = {"epoch": 0, "lost_nodes": [], "losses": [{"strong_group": table.strong.group}]}
    write(store, KEY, {"version": 1, "excluded": [], "recoveries": [recovery]})
    return table


@pytest.mark.long
@pytest.mark.parametrize(
    "name, folder, rewind",
    [
        (PLAIN, "", rewind_catalog),
        (CLUSTER, "node-2", rewind_replica),
        (CLUSTER, "node-2", record_loss),
    ],
)
def test_a_strong_table_that_went_back_in_time_until_its_log_is_marked_lost(
    name, folder, rewind, tmp_path
):
    data, keys = region(tmp_path, name)
    with opened(data / folder, keys) as store:
        table = rewind(store)

    assert_refused(data, "table Strong has gone back in time.*LogLost", keys)

    with opened(data / folder, keys) as store:
        log = StoredLog(prefix_of(table), lambda key: store.get_from("transactions", key))
        store.write(log.writes(log.mark._replace(is_lost=True)), sync=True)
    folders.migrate(data_folders(data), keys)


def test_a_supervisors_copy_of_the_catalog_has_no_log_to_mark(tmp_path):
    data, keys = region(tmp_path, CLUSTER)
    with opened(data / "control", keys) as store:
        rewind_catalog(store)

    checks.check(data / "control", keys)
