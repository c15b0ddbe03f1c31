"""A kill amid a flush or compaction brings back nothing deleted, also after a rollback."""

import subprocess
import sys
import time
from contextlib import closing

import pytest

from stator_core.engine.housekeeping import Mode
from stator_node.engine.storage.housekeeping.housekeeper import Housekeeper
from stator_node.engine.storage.rocksdb import RocksItemStore
from support import virtual_hosts
from support.storage.garbage import disk_bytes, key, put

pytestmark = pytest.mark.long

ITEMS, ITEM_BYTES = 1_000, 8_000
KEPT = [key(1, each) for each in range(1, ITEMS, 2)]
DELETE_AND_KEEP_HOUSE = f"""
import asyncio, pathlib, sys
from stator_core.engine.housekeeping import Mode
from stator_node.engine.storage.housekeeping.housekeeper import Housekeeper
from stator_node.engine.storage.rocksdb import RocksItemStore

store = RocksItemStore(pathlib.Path(sys.argv[1]), buffered_log=True)
keys = [bytes([1]) + each.to_bytes(4, "big") for each in range(0, {ITEMS}, 2)]
store.write([("items", each, None) for each in keys], sync=False)
store.offer_deletion("items", bytes([2]), bytes([3]))
store.sync()
asyncio.run(Housekeeper(store).round(Mode.CALM))
sys.stdin.read()
"""
PRINT_KEYS = """
import pathlib, sys
from stator_node.engine.storage.rocksdb import RocksItemStore

store = RocksItemStore(pathlib.Path(sys.argv[1]))
print(*(key.hex() for key, _ in store.cursor("items", b"", b"z")))
store.close()
"""
MOMENTS = {
    "the flush writes its file": lambda old, now: now - old,
    "the compaction writes its file": lambda old, now: len(now - old) > 1 or old - now,
    "the old files are deleted": lambda old, now: old - now,
}


@pytest.mark.parametrize("moment", MOMENTS)
def test_nothing_deleted_returns_and_the_next_start_finishes_the_work(tmp_path, moment):
    with closing(RocksItemStore(tmp_path)) as store:
        for settle in (lambda: store.compact(b"", b"z"), store.flush):  # two values of each key
            put(store, 1, range(ITEMS), ITEM_BYTES)
            put(store, 2, range(ITEMS), ITEM_BYTES)
            settle()
    old, deadline = set(tmp_path.glob("*.sst")), time.monotonic() + 60

    command = [sys.executable, "-c", DELETE_AND_KEEP_HOUSE, tmp_path]
    with subprocess.Popen(command, stdin=subprocess.PIPE) as process:
        while not MOMENTS[moment](old, set(tmp_path.glob("*.sst"))):
            assert process.poll() is None and time.monotonic() < deadline
            time.sleep(0.001)
        process.kill()

    printed = subprocess.check_output([sys.executable, "-c", PRINT_KEYS, tmp_path], text=True)
    assert printed.split() == [each.hex() for each in KEPT]
    with closing(RocksItemStore(tmp_path)) as store:
        virtual_hosts.run(Housekeeper(store).round(Mode.CALM))
        assert [each for each, _ in store.cursor("items", b"", b"z")] == KEPT
    assert disk_bytes(store) < 1.1 * len(KEPT) * ITEM_BYTES
