"""The supervisor's store takes writes again after a failure, without a restart."""

from __future__ import annotations

import resource
from contextlib import closing

import pytest

from stator_node.engine.storage.control_store import ControlStore
from stator_node.interfaces import StorageFailed


@pytest.mark.long
@pytest.mark.parametrize("refused", [ControlStore.write, ControlStore.offer])
def test_the_write_after_one_that_the_disk_refused_is_taken(tmp_path, refused):
    with closing(ControlStore(tmp_path / "rocksdb")) as store:
        store.write([("meta", b"before", b"1")], sync=True)
        limits = resource.getrlimit(resource.RLIMIT_FSIZE)
        resource.setrlimit(resource.RLIMIT_FSIZE, (1_000_000, limits[1]))
        try:
            with pytest.raises(StorageFailed, match="too large"):
                refused(store, [("meta", b"refused", b"x" * 2_000_000)], sync=True)
        finally:
            resource.setrlimit(resource.RLIMIT_FSIZE, limits)
        store.write([("meta", b"after", b"2")], sync=True)

        assert dict(store.cursor("meta", b"", b"\xff")) == {b"before": b"1", b"after": b"2"}


def test_its_cache_is_small_however_much_memory_the_machine_has(tmp_path):
    with closing(ControlStore(tmp_path / "rocksdb")) as store:
        assert store.figure("items", "block-cache-capacity") == 8 << 20
