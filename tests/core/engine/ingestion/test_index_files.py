"""When a ticket for an index is void, and what a file for an index holds."""

from dataclasses import replace

import orjson
import pytest

from stator_core.engine.ingestion import index_files
from stator_core.engine.ingestion.index_files import Origin
from stator_core.engine.ingestion.tickets import Name, Tickets, may_be_named, takes_files
from stator_core.model.feeds import index_entries
from stator_core.model.formats import item_format
from stator_core.model.keys import keys
from stator_core.model.tables.table import IndexProjection, KeyAttribute, KeySchema
from stator_core.model.values.item import item_size
from support.engine.partition_states import INDEXED, MUSIC

TABLE, HELD, ORIGIN = INDEXED, MUSIC.descriptor, Origin(10, 20, 100)
INDEX = replace(TABLE.global_indexes[0], key_schema=KeySchema((KeyAttribute("year", "N"),), ()))
KEY = {each.name: {each.type: "7"} for each in TABLE.key_attributes}


@pytest.mark.parametrize(
    "item_hash, stamp, is_valid",
    [(10, 101, False), (19, 101, False), (15, 100, True), (9, 101, True), (20, 101, True)],
)
def test_a_newer_entry_of_its_items_makes_a_ticket_void(item_hash, stamp, is_valid):
    tickets = Tickets(7, 2)
    name = tickets.give(HELD, ORIGIN.stamp, 0.0, ORIGIN).name
    tickets.note_entry(item_hash, stamp)

    assert bool(tickets.take_back(name, HELD, 0.0)) == is_valid


@pytest.mark.parametrize("start, end, is_valid", [(19, 30, False), (20, 30, True), (0, 10, True)])
def test_so_does_a_later_ticket_for_some_of_its_items(start, end, is_valid):
    tickets = Tickets(7, 2)
    first, later = (tickets.give(HELD, 0, 0.0, it).name for it in (ORIGIN, Origin(start, end, 1)))

    assert bool(tickets.take_back(first, HELD, 0.0)) == is_valid
    assert tickets.take_back(later, HELD, 0.0)


@pytest.mark.parametrize(
    "status, backfilling, takes",
    [("CREATING", True, True), ("CREATING", None, False), ("ACTIVE", None, False)],
)
def test_an_index_takes_and_keeps_files_only_while_it_is_filled(status, backfilling, takes):
    added = replace(INDEX, status=status, backfilling=backfilling)
    base = replace(MUSIC, table=TABLE.changed(global_indexes=(added,)))
    state = replace(base, descriptor=replace(HELD, table_identifier=INDEX.identifier))

    assert (takes_files(state), may_be_named(Name(7, 2, 1), state, None)) == (takes, takes)
    assert not takes_files(base)


@pytest.mark.parametrize("projection", ["ALL", "KEYS_ONLY"])
def test_a_file_has_the_entries_that_the_log_would_get(projection):
    index = replace(INDEX, projection=IndexProjection(projection))
    table, key = TABLE.changed(global_indexes=(index,)), keys.item_key(TABLE, KEY)
    items = [KEY | {"year": {"N": "1.5"}, "more": {"S": "é"}}, KEY, KEY | {"year": {"S": "1"}}]
    stored = [(key, item_format.encode(key, orjson.dumps(it), item_size(it), 5)) for it in items]

    ((entry_key, payload, size),) = index_files.entries_of(table, index, stored)
    value = item_format.encode(entry_key, payload, size, 5)
    assert index_entries.entries_of_item(table, index, *stored[0]) == [(5, entry_key, value)]
    assert index_files.item_hash_of(table, index, entry_key) == keys.hash_place(table, KEY)


@pytest.mark.parametrize(
    "items, passed, left, is_worth",
    [(256, 1, 64, True), (256, 1, 63, False), (255, 1, 1000, False), (256, 0, 1, True)],
)
def test_a_sample_tells_whether_the_rest_is_worth_files(items, passed, left, is_worth):
    assert index_files.is_worth_files(items, 0, passed, left) == is_worth
