"""The forms that clients are particular about. tests/clients shows that they read all of them."""

from __future__ import annotations

from stator_core.features.cache.dax.attribute_lists import Lists, Lookup
from stator_core.features.cache.dax.requests import Call, Shape
from stator_core.features.cache.dax.results import write_result
from stator_core.model.tables.table import KeyAttribute, KeySchema
from support.dax_wire import joined, split

SCHEMA = KeySchema((KeyAttribute("pk", "S"),), ())
WHOLE = Shape("t", SCHEMA)
ITEM = {"b": {"N": "2"}, "pk": {"S": "k"}, "a": {"N": "1"}}
REST = joined(10, 1, 2)


def written(operation, answer, *shapes, **body):
    (lists := Lists()).add([(10, ("a", "b"))])
    return write_result(Call(operation, body, shapes or (WHOLE,)), answer, Lookup(lists))


def test_a_result_is_an_open_map():
    assert written("GetItem", {}) == b"\x80\xbf\xff"
    assert written("GetItem", {"Item": ITEM}) == b"\x80\xbf" + joined(0, REST) + b"\xff"


def test_a_projection_has_the_numbers_of_the_paths_that_found_something():
    shape = Shape("t", SCHEMA, (("absent",), ("b",)))
    assert split(written("GetItem", {"Item": ITEM}, shape)) == [[], {0: {1: 2}}]


def test_updated_attributes_are_numbered():
    answer = {"Attributes": {"b": ITEM["b"], "a": ITEM["a"]}}
    _, result = split(written("UpdateItem", answer, ReturnValues="UPDATED_NEW"))
    assert result == {2: b"\x0a\xbf\x00\x01\x01\x02\xff"}


def test_a_page_has_keys_beside_its_items():
    page = {"Items": [ITEM], "Count": 1, "ScannedCount": 3, "LastEvaluatedKey": {"pk": ITEM["pk"]}}
    assert split(written("Scan", page))[1] == {7: [[b"k", REST]], 8: 1, 9: b"k", 10: 3}
    assert split(split(written("Scan", page, IndexName="i"))[1][9]) == [{"pk": "k"}]


def test_a_batch_names_every_table_among_the_unprocessed():
    answer = {"Responses": {"t": [ITEM]}, "UnprocessedKeys": {"u": {"Keys": [ITEM]}}}
    _, tables, units = split(written("BatchGetItem", answer, WHOLE, Shape("u", SCHEMA)))
    assert (tables, units) == ([{"t": [b"k", REST]}, {"t": [], "u": [b"k"]}], [])


def test_what_was_not_asked_for_is_empty():
    assert split(written("BatchWriteItem", {})) == [[], {}, [], {}]
    assert split(written("TransactWriteItems", {})) == [[], [[], [], {}]]
    assert split(written("TransactGetItems", {"Responses": [{}]})) == [[], [[None], []]]
