"""Local index entries of items that are there already, and who is asked to make them."""

from dataclasses import replace

import orjson

from stator_core.engine.partitions import local_entries
from stator_core.engine.partitions.changes import apply_change, begun, describe_body
from stator_core.engine.partitions.local_entries import Collection
from stator_core.engine.partitions.state import LOCAL_INDEXES, index_consumer
from stator_core.model.formats import item_format
from stator_core.model.formats.entry_format import EntryKind
from stator_core.model.keys import keys
from stator_core.model.tables.table import (
    Fill,
    Index,
    IndexProjection,
    KeyAttribute,
    KeySchema,
)
from stator_core.model.values.item import item_size
from support.engine.partition_states import INDEXED, MUSIC

PK, SK, YEAR = (KeyAttribute(name, "S") for name in ("pk", "sk", "year"))
LOCAL = Index("local", "LOCAL", 77, KeySchema((PK,), (YEAR,)), IndexProjection("KEYS_ONLY"))
TABLE = INDEXED.changed(key_schema=KeySchema((PK,), (SK,)), local_indexes=(LOCAL,))


def test_a_collection_counts_its_items_and_their_entries():
    collection, sizes, counts = Collection(), [], []
    for texts in (
        {"pk": "a", "sk": "1", "year": "7"},
        {"pk": "a", "sk": "2"},
        {"pk": "b", "sk": "1"},
    ):
        item = {name: {"S": text} for name, text in texts.items()}
        key = keys.item_key(TABLE, item)
        stored = item_format.encode(key, orjson.dumps(item), item_size(item), 5)
        writes, collection = local_entries.writes_of(TABLE, key, stored, collection)
        assert writes[-1][:2] == ("indexes", keys.collection_counter_key(TABLE, item))
        sizes.append(int.from_bytes(writes[-1][2], "big"))
        counts.append(len(writes) - 1)

    assert (sizes, counts) == ([11 + 11, 22 + 6, 6], [1, 0, 0])


def test_deferred_indexes_are_filled_once_the_items_are_there():
    def described(state, fill):
        body = describe_body(TABLE.changed(fill=fill), state.description_epoch)
        return apply_change(state, EntryKind.DESCRIBE, 9, body).state

    def unfilled(state):
        return {each.name for each in state.cursors if each.filled is not None}

    deferring = TABLE.changed(fill=Fill(defers_indexes=True))
    state = begun(replace(MUSIC, table=deferring), 1)
    assert deferring.is_plain and not state.cursors

    of_global = {index_consumer(each.identifier) for each in TABLE.global_indexes}
    state = described(described(state, Fill()), Fill(partitions=2))
    assert unfilled(state) == {LOCAL_INDEXES, *of_global}
    assert described(state, None).cursor(LOCAL_INDEXES) is None
    assert not unfilled(
        described(begun(replace(MUSIC, table=TABLE.changed(fill=Fill())), 1), Fill())
    )
