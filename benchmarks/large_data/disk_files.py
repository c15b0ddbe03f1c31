"""Puts the items of `disk_table.py` into the folders of a server that has ended, as table files.

Requests would take hours for ten million. The keys, values and options of the files are made by
the product's own code, that of this working tree. Nodes link the same files, so all servers take
the disk of one. Items are spread over levels as compactions leave them: each level has about a
tenth of the next, so a get passes as many filters as in a database that was written by requests.
"""

from __future__ import annotations

import bisect
import multiprocessing
import os
import random
import time
from collections.abc import Iterable, Sequence
from functools import cached_property, partial
from pathlib import Path

import orjson
from rocksdict import Cache, IngestExternalFileOptions, Options, Rdict, SstFileWriter

from harness.workloads import SEED
from large_data.disk_table import COLLECTION, Table, key
from stator_core.clock import stamp_at
from stator_core.model.feeds import expiry
from stator_core.model.formats import item_format
from stator_core.model.keys.key_format import Layout, hash_of
from stator_core.model.tables.table import KeyAttribute
from stator_core.model.values.item import item_size
from stator_node.engine.storage import rocksdb
from stator_node.engine.storage.folder import DATABASE
from stator_node.engine.storage.memory_budget import DEFAULT_BYTES, MemoryBudget

# Of the items of a level, those that lie in the levels above it. A tenth would be compacted.
UPPER_SHARE = 0.08
STORED_BYTES = 1_270  # of an item in a table file
IDENTIFIER = 1  # of a server's first table. With another, `Table.check` would find no item.
LAYOUT = Layout(IDENTIFIER, (KeyAttribute("id", "S"),), (KeyAttribute("at", "N"),))

Partitions = Sequence[tuple[int, int]]  # the first hash and the id of each, in order


class Files:
    """The table files of one table, in `folder`. They are written when they are first needed."""

    def __init__(self, table: Table, folder: Path) -> None:
        self.table = table
        self._folder = folder

    def put_into(self, data: Path, partitions: Partitions) -> None:
        """`data` is the folder of one process or of three zones, on the same disk."""
        levels, expiries = self._item_files, sorted(_expiries(self.table, partitions))
        for database in [*data.glob(DATABASE), *data.glob(f"node-*/{DATABASE}")]:
            _ingest(database, levels, expiries)

    @cached_property
    def _item_files(self) -> list[list[Path]]:
        in_a_file = max(1, rocksdb.table_file_bytes(self._folder) // (COLLECTION * STORED_BYTES))
        collections = list(range(self.table.expiring.stop // COLLECTION))
        levels: list[list[Path]] = []
        with multiprocessing.get_context("fork").Pool() as pool:
            for level in _levels(collections, rocksdb.BASE_LEVEL_FILES * in_a_file):
                level.sort(key=lambda each: LAYOUT.key(key(each * COLLECTION)))
                files = {
                    self._folder / f"{len(levels)}-{at}.sst": level[at : at + in_a_file]
                    for at in range(0, len(level), in_a_file)
                }
                pool.starmap(partial(_write_items, self.table), files.items(), chunksize=1)
                levels.append(list(files))
        return levels


def _levels(collections: list[int], base_level: int) -> list[list[int]]:
    """From the last level up. RocksDB has none above one that fits into its base level."""
    random.Random(SEED).shuffle(collections)
    levels = []
    while len(collections) * (1 - UPPER_SHARE) > base_level:
        upper = int(len(collections) * UPPER_SHARE)
        levels.append(collections[upper:])
        collections = collections[:upper]
    return [*levels, collections]


def _write_items(table: Table, path: Path, collections: list[int]) -> None:
    chance, stored_key = random.Random(collections[0]), LAYOUT.key
    stamp = stamp_at(int(time.time() * 1000))

    def entry(number: int) -> tuple[bytes, bytes]:
        item = table.item(number, chance)
        at = stored_key(item)
        return at, item_format.encode(at, orjson.dumps(item), item_size(item), stamp)

    numbers = (each * COLLECTION + place for each in collections for place in range(COLLECTION))
    _write(path, map(entry, numbers))


def _expiries(table: Table, partitions: Partitions) -> Iterable[tuple[bytes, bytes]]:
    starts = [start for start, _ in partitions]
    for number in table.expiring:
        at = LAYOUT.key(key(number))
        _, partition_id = partitions[bisect.bisect_right(starts, hash_of(at)) - 1]
        _, entry_key, value = expiry.entry(partition_id, table.expires_at, at)
        assert value is not None
        yield entry_key, value


def _options(path: Path) -> Options:
    budget = MemoryBudget.of(DEFAULT_BYTES)
    return rocksdb.family_options(Cache(budget.cache_bytes), budget, rocksdb.table_file_bytes(path))


def _write(path: Path, entries: Iterable[tuple[bytes, bytes]]) -> None:
    writer = SstFileWriter(_options(path))
    writer.open(str(path))
    for at, value in entries:
        writer[at] = value
    writer.finish()


def _ingest(path: Path, levels: list[list[Path]], expiries: list[tuple[bytes, bytes]]) -> None:
    """RocksDB puts files into the last level that has none of their range."""
    own = rocksdb.database_options(create=False, strict_log=True, buffered_log=False)
    families = {str(name): _options(path) for name in rocksdb.COLUMNS}
    database, moving = Rdict(str(path), own, families), IngestExternalFileOptions()
    moving.set_move_files(True)
    try:
        for files in levels:
            links = [each.with_suffix(".link") for each in files]
            for file, link in zip(files, links, strict=True):
                os.link(file, link)
            database.get_column_family("items").ingest_external_file([*map(str, links)], moving)
        family = database.get_column_family("expiries")
        for at, value in expiries:
            family[at] = value
        family.flush()
        del family  # It would keep the database open.
    finally:
        database.close()
