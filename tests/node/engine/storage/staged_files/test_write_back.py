"""No large file reaches the disk all at once, where the log's syncs would wait behind it."""

import asyncio
import errno
import os
import random
from contextlib import closing
from itertools import pairwise

import pytest

from stator_core.engine.partitions.state import place_key
from stator_node.engine.ingestion.spilled_items import SpilledItems, bucketed
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.staged_files.folder_staging import FolderPlace
from stator_node.interfaces import StorageFailed

MIB = 1 << 20


def entries():
    """10 MiB, spread over all hashes."""
    chance = random.Random(1)
    return [(place_key(9, at << 56), chance.randbytes(40 << 10)) for at in range(256)]


def write_table_file(path):
    writer = FolderPlace(path.parent, None).table_writer(path.name, "items")
    for entry in entries():
        writer.add([entry])
    writer.finish()


def write_scratch_file(path):
    with closing(SpilledItems(9, lambda: path.open("w+b"), None)) as spilled:
        spilled.add_encoded(bucketed((*entry, 1) for entry in entries()))
        assert asyncio.run(spilled.spill_if_due())


@pytest.mark.parametrize("write", [write_table_file, write_scratch_file])
def test_a_file_is_synced_as_it_grows(tmp_path, monkeypatch, write):
    sizes = []
    monkeypatch.setattr(os, "fsync", lambda file: sizes.append(os.fstat(file).st_size))
    write(tmp_path / "file")

    steps = pairwise([0, *sizes, (tmp_path / "file").stat().st_size])
    assert max(size - before for before, size in steps) <= 3 * MIB
    assert len(sizes) <= 5  # Each one costs the writer a wait.


@pytest.mark.parametrize(
    "write, error", [(write_table_file, StorageFailed), (write_scratch_file, OSError)]
)
def test_a_failed_sync_fails_the_file(tmp_path, monkeypatch, write, error):
    def refuse(_):
        raise OSError(errno.ENOSPC, "No space left")

    monkeypatch.setattr(os, "fsync", refuse)
    with pytest.raises(error, match="No space left"):
        write(tmp_path / "file")


@pytest.mark.parametrize("buffered_log", [False, True])
def test_flushes_and_compactions_wait_for_the_disk(tmp_path, buffered_log):
    with closing(RocksItemStore(tmp_path, buffered_log=buffered_log)):
        in_force = set(max(tmp_path.glob("OPTIONS-*")).read_text().split())

    assert {"strict_bytes_per_sync=true", f"bytes_per_sync={MIB}"} <= in_force
    assert "wal_bytes_per_sync=0" in in_force  # Otherwise a write to the log would wait too.
