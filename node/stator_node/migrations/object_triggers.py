"""Lets the mappings of `Trigger` objects follow their feeds. Up to 0.5.0 each had one stream.

One whose stream has ended stays as it is, because its cursors may have passed the records of later
streams. Its object gets another trigger for those, as it does for a new table.
"""

from __future__ import annotations

from stator_core.model.tables.table import AFTER_ALL_LABELS, Table
from stator_node.engine.tables.catalog import read_descriptors
from stator_node.interfaces import ItemStore
from stator_node.migrations.feature_records import Writes, read, written


def changes(store: ItemStore) -> Writes:
    open_streams = {
        (table.table_id, table.latest_stream_label)
        for _, table in read_descriptors(store)
        if isinstance(table, Table) and table.stream_view is not None
    }
    for key, stored in (*read(store, b"trigger/"), *read(store, b"kept-trigger/")):
        trigger = stored["record"]["trigger"]
        feed = trigger["feed"]
        if trigger["owner"] and (trigger["table_id"], feed["stream_label"]) in open_streams:
            feed["last_label"] = AFTER_ALL_LABELS
            yield [written(key, stored)]
