"""A worker reads an encrypted folder with the secrets that its node hands it, and no key file."""

import base64
import os

import pytest
import uvloop

from stator_core.engine.partitions.state import place_key
from stator_core.engine.scheduling import WorkClass
from stator_node.engine.storage.worker.range_walks import Walked
from stator_node.features.encryption.key_sources.file_key_source import FileKeySource
from stator_node.features.encryption.key_sources.key_source import KeyRefused
from stator_node.interfaces import StorageLocked
from support.storage.worker_jobs import applied_up_to, listing, reading, walker_in

ENTRIES = [(place_key(1, number) + b"key", b"value %d" % number) for number in range(300)]


@pytest.fixture
def key(tmp_path):
    key = tmp_path / "key"
    key.write_bytes(base64.b64encode(bytes(range(32))))
    key.chmod(0o600)
    return key


@pytest.mark.long
def test_a_worker_reads_plain_entries_of_an_encrypted_folder(tmp_path, key):
    async def story():
        with walker_in(tmp_path / "data", FileKeySource(key)) as walker:
            key.unlink()
            walker.store.write([applied_up_to(7), *(("items", *it) for it in ENTRIES)], sync=False)

            walk = walker.still(listing(), 1)
            later = [("items", ENTRIES[5][0], None), ("items", place_key(2, 0), b"of a new table")]
            walker.store.write(later, sync=False)

            assert await walk == Walked((True, ENTRIES), 7)

    uvloop.run(story())
    files = [each for each in tmp_path.rglob("*") if each.is_file()]
    assert not any(b"value 1" in each.read_bytes() for each in files)


@pytest.mark.long
def test_a_worker_reads_no_more_portions_with_a_key_that_its_node_lacks(tmp_path, key):
    async def story():
        with walker_in(tmp_path / "data", FileKeySource(key)) as walker:
            walker.idle_seconds = walker.view_seconds_max = 600
            walker.store.write([("items", *it) for it in ENTRIES], sync=False)
            asked = reading, walker.mark(), walker.bytes_min, WorkClass.JOBS
            pid, entries = await walker.read(*asked)
            assert pid != os.getpid() and entries == ENTRIES

            key_sets = walker.store.key_sets
            del key_sets.open[1]
            key_sets.refused[1] = KeyRefused("it is disabled")
            for forget in key_sets.on_removal:
                forget()
            with pytest.raises(StorageLocked):
                await walker.read(*asked)

    uvloop.run(story())
