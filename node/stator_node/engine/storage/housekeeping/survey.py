"""Describes the database's files and write buffers for `stator_core.engine.housekeeping`."""

from __future__ import annotations

from dataclasses import replace
from functools import lru_cache, partial
from typing import Final, NamedTuple

from stator_core.engine.housekeeping import Column, TableFile, WriteBuffer, merged
from stator_node.engine.storage import table_files
from stator_node.engine.storage.log_files import log_sizes
from stator_node.engine.storage.rocksdb import LiveFile, RocksItemStore
from stator_node.interfaces import Family

REMEMBERED_KEYS: Final = 1_024
REMEMBERED_INDEXES: Final = 16


class Survey(NamedTuple):
    columns: dict[Family, Column]
    log_sizes: list[int]


class Surveyor:
    """Remembers what it has read from table files, since they never change."""

    def __init__(self, database: RocksItemStore) -> None:
        self._database = database
        self._files: dict[str, TableFile] = {}
        self._index = lru_cache(REMEMBERED_INDEXES)(table_files.read_index)
        self._share_below = lru_cache(REMEMBERED_KEYS)(self._read_share_below)

    def survey(self) -> Survey:
        """This reads the disk, so call it in a thread. Raises StorageFailed."""
        columns = {
            name: Column(map(self._file, files), self._buffer(name))
            for name, files in self._database.files_by_column().items()
        }
        self._files = {file.name: file for each in columns.values() for file in each.files}
        return Survey(columns, list(log_sizes(self._database.path).values()))

    def _buffer(self, column: Family) -> WriteBuffer:
        figure, backlog = partial(self._database.figure, column), self._database.backlog
        if not (entries := figure("num-entries-active-mem-table")):
            return WriteBuffer()
        return WriteBuffer(
            figure("cur-size-active-mem-table"),
            entries,
            figure("num-deletes-active-mem-table"),
            backlog.keys[column].copy(),
            backlog.ranges[column].copy(),
        )

    def _file(self, live: LiveFile) -> TableFile:
        if (known := self._files.get(live.name)) is not None:
            return known if known.level == live.level else replace(known, level=live.level)
        path = str(self._database.path / live.name)
        ranges = table_files.deleted_ranges(path) if live.deletions else []
        return TableFile(
            live.name,
            live.level,
            live.first_key,
            live.last_key,
            live.size,
            values=live.entries - live.deletions,
            tombstones=max(0, live.deletions - len(ranges)),
            deleted_ranges=merged(ranges),
            share_below=partial(self._share_below, path),
        )

    def _read_share_below(self, path: str, key: bytes) -> float:
        index = self._index(path)
        share = None if index is None else index.share_below(path, key)
        return 0.5 if share is None else share  # The file is gone, or its index is one block.
