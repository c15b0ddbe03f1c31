"""A batch has its operations in their order, and the readers hear of them."""

import threading

from rocksdict import Options, Rdict

from stator_node.engine.storage.rocks_cursor import ColumnReader
from stator_node.engine.storage.write_batches import batch_of


def test_a_batch_reports_its_deletes_and_shortens_the_empty_ranges_that_it_puts_into(tmp_path):
    database = Rdict(str(tmp_path), Options(raw_mode=True))
    reader = ColumnReader(database, None, threading.Lock(), None)
    reader.empty.extend(b"a", b"z")
    operations = [("items", b"m", b"1"), ("items", b"n", b"2"), ("items", b"m", None)]
    handles = {"items": database.get_column_family_handle("default")}

    batch, deleted = batch_of(operations, handles, {"items": reader})
    database.write(batch)

    assert list(database.items()) == [(b"n", b"2")]
    assert deleted == {"items": [b"m"]}
    assert reader.empty.end_from(b"a") == b"m"
