"""Portions that were made one by one, as if by other processes, form one file of gzip."""

import json
import pickle
import zlib
from functools import partial

import orjson

from stator_core.engine.scheduling import WorkClass
from stator_core.model.keys.keys import item_key
from stator_core.model.tables.table import to_json
from stator_core.model.values.item import item_size
from stator_node.engine.storage.worker.range_walks import steps_in_slices
from stator_node.features.backups.files.export_lines import Asked, of_items
from stator_node.features.backups.files.writing import DataFile
from stator_node.memory import MemoryItemStore
from support import virtual_time
from support.engine.scripted_links import music


def test_a_filter_may_keep_all_some_or_nothing_of_a_portion():
    table, file, read = music(), DataFile(), 0
    items = [{"pk": {"S": "a"}, "sk": {"S": f"{n}"}, "n": {"N": f"{n}"}} for n in range(40)]
    rows = [(item_key(table, each), orjson.dumps(each), 0) for each in items]
    kept = {
        "FilterExpression": "n < :low OR n > :high",
        "ExpressionAttributeValues": {":low": {"N": "10"}, ":high": {"N": "24"}},
    }
    asked = Asked({"ExportFormat": "DYNAMODB_JSON", "FilterSpecification": kept}, to_json(table))

    for first in range(0, 40, 10):
        portion = pickle.dumps(partial(of_items, asked, rows[first : first + 10], file.checksum))
        steps = pickle.loads(portion)()
        lines = virtual_time.run(steps_in_slices(MemoryItemStore(), steps, WorkClass.JOBS))
        file.add(lines.packed)
        read += lines.read

    text = zlib.decompress(file.content(), wbits=31)  # It reads one member, and checks its sum.
    assert [json.loads(each)["Item"] for each in text.splitlines()] == items[:10] + items[25:]
    assert (file.items, file.size, read) == (25, len(text), sum(map(item_size, items)))
