"""Which locks of transactions make a write from another Region wait."""

from types import SimpleNamespace

import pytest

from stator_core.model.formats.transaction_format import Lock
from stator_node.engine.commit.open_records import ItemsLocked
from stator_node.features.global_tables.node_requests import _check_older_locks

LOCKS = {key: Lock(key, None, 100, None) for key in (b"a", b"b", b"c")}  # prepared at stamp 100
EXECUTOR = SimpleNamespace(write_view=lambda: SimpleNamespace(lock=LOCKS.get))


def test_a_write_waits_only_for_a_transaction_that_was_prepared_no_later_than_it():
    passing = {b"a": 99, b"not locked": 200}
    _check_older_locks(EXECUTOR, passing)

    with pytest.raises(ItemsLocked) as raised:
        _check_older_locks(EXECUTOR, passing | {b"b": 100, b"c": 101})

    assert raised.value.locks == [LOCKS[b"b"], LOCKS[b"c"]]
