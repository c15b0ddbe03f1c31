"""A data folder with all that a store in memory holds."""

from contextlib import closing

from stator_node.engine.storage.folder import DataFolder
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.interfaces import FAMILIES


def entries(store, family):
    return [(family, *entry) for entry in store.cursor(family, b"", b"\xff")]


def lay(source, path, *changes):
    with (
        DataFolder(path, create=True, now=1.0) as folder,
        closing(RocksItemStore(folder.database_path)) as store,
    ):
        everything = [each for family in FAMILIES for each in entries(source, family)]
        store.write([*everything, *changes], sync=False)
