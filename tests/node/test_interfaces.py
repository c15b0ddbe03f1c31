"""A cursor that stops after a large value is not taken to have ended."""

import pytest

from stator_core.model.sizes import LARGE_VALUE_BYTES
from stator_node.engine.storage.rocksdb import RocksItemStore
from stator_node.engine.storage.worker.range_walks import slices
from support.encrypted_stores import Encryption
from support.storage.stored_keys import END


@pytest.mark.parametrize("is_encrypted", [False, True])
def test_a_scan_of_the_store_holds_one_large_value_at_a_time_and_misses_none(
    is_encrypted, tmp_path
):
    below = RocksItemStore(tmp_path / "store")
    store = Encryption()(below) if is_encrypted else below
    sizes = [1, LARGE_VALUE_BYTES + 1, LARGE_VALUE_BYTES + 1, 1, LARGE_VALUE_BYTES - 1, 1]
    stored_keys = [bytes(11) + b"%dkey\0\1" % number for number in range(len(sizes))]
    for family in ("items", "changes"):
        store.write(
            [(family, *it) for it in zip(stored_keys, map(bytes, sizes), strict=True)], sync=False
        )
        found = [[len(value) for _, value in each] for each in slices(store, (family, b"", END))]
        assert found[:2] == [sizes[:2], sizes[2:3]]
        assert [size for each in found for size in each] == sizes
    below.close()
