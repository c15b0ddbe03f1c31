"""A worker reads an encrypted folder with the secrets that its node hands it, and no key file."""

import base64

import pytest
import uvloop

from stator_core.engine.partitions.state import place_key
from stator_node.engine.storage.range_walks import Walked
from stator_node.features.encryption.file_key_source import FileKeySource
from support.worker_jobs import applied_up_to, listing, walker_in

ENTRIES = [(place_key(1, number) + b"key", b"value %d" % number) for number in range(300)]


@pytest.mark.long
def test_a_worker_reads_plain_entries_of_an_encrypted_folder(tmp_path):
    key = tmp_path / "key"
    key.write_bytes(base64.b64encode(bytes(range(32))))
    key.chmod(0o600)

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
