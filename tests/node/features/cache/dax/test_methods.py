"""Requests pass through the gateway, and hits are written from the bytes that the cache keeps."""

from __future__ import annotations

import pytest

from fuzz.dax import NAMES, REQUESTS
from stator_core import errors
from stator_core.features.cache.dax.stream import Method, read_request
from stator_node.pending import Pending
from support import dax_wire as wire
from support.dax_wire import expression, joined, path, projection, request, value

TABLE = b"Simple"
QUERY = Method.Query, b"Music", expression([wire.EQUAL, path("pk"), value(0)], "p"), None


def raising(error):
    def answer(*_):
        raise error

    return answer


def test_every_method_is_answered(gateway):
    connection = gateway.connect()
    connection.list_id(*NAMES)

    assert [connection.exchange(each)[0] for each in REQUESTS[:-1]] == [[]] * (len(REQUESTS) - 1)


def test_what_it_writes_is_what_http_reads_and_the_reverse(gateway):
    connection = gateway.connect()
    connection.put(TABLE, b"k", b=1, a="x")
    item = gateway.ask("GetItem", TableName="Simple", Key={"pk": {"S": "k"}})["Item"]
    assert item == {"pk": {"S": "k"}, "b": {"N": "1"}, "a": {"S": "x"}}
    assert connection.get(TABLE, b"k") == {"a": "x", "b": 1}

    gateway.ask("PutItem", TableName="Simple", Item=item | {"c": {"BOOL": True}})

    assert connection.get(TABLE, b"k") == {"a": "x", "b": 1, "c": True}


@pytest.mark.parametrize("read", [QUERY, (Method.GetItem, TABLE, b"k", None)])
def test_a_hit_is_not_encoded_again(gateway, read):
    connection = gateway.connect()
    connection.put(TABLE, b"k", a=1)
    connection.send(request(*read))  # The units of a caller's first read are measured.
    first = connection.send(request(*read))
    (entry,) = [each for each in gateway.contents.entries._by_key.values() if each.encoded]
    assert entry.encoded == first

    entry.encoded = b"kept"

    assert connection.send(request(*read)) == b"kept"


def test_projections_that_share_an_entry_get_their_own_elements(gateway):
    connection = gateway.connect()
    gateway.ask("PutItem", TableName="Simple", Item={"pk": {"S": "k"}, "l": {"L": [{"N": "7"}]}})
    for position, found in [(0, {0: 7}), (1, {})] * 2:
        options = {wire.PROJECTION: projection(path("l", position))}
        sent = expression([wire.EQUAL, path("pk"), value(0)], "k")
        assert connection.call(Method.Query, TABLE, sent, options)[wire.ITEMS] == [found]


def test_an_error_is_that_of_http_and_leaves_the_connection_open(gateway):
    connection = gateway.connect()
    by_http = gateway.ask("GetItem", TableName="Simple", Key={"pk": {"S": ""}})

    refused = connection.refusal(Method.GetItem, TABLE, b"", None)

    assert (refused.name, refused.message) == (by_http.name(), by_http.message)
    assert connection.refusal(Method.Scan, b"Absent", None).name == "ResourceNotFoundException"
    assert connection.get(TABLE, b"absent") is None


def test_a_cancelled_transaction_has_its_reasons_with_the_item(gateway):
    connection = gateway.connect()
    gateway.ask("PutItem", TableName="Simple", Item={"pk": {"S": "k"}, "new": {"N": "1"}})
    columns = [12], [TABLE], [b"k"], None, None, [2], [expression([12, path("pk")])], None

    code, _, rest = connection.refusal(Method.TransactWriteItems, *columns, None).details[3]

    assert (code, connection.attributes(rest)) == ("ConditionalCheckFailed", {"new": 1})


@pytest.mark.parametrize(
    "cause, of_write, of_read",
    [
        (errors.InternalServerError("unknown"), [3], [4, 37, 38, 39, 47]),
        (ZeroDivisionError(), [3], [4, 37, 38, 39, 47]),
        (errors.ServiceUnavailable("not begun"), [1, 37, 38], [1, 37, 38]),
    ],
)
def test_only_a_write_that_was_not_begun_may_be_repeated(gateway, cause, of_write, of_read):
    connection = gateway.connect()
    gateway.instead = dict.fromkeys(("DeleteItem", "GetItem"), raising(cause))

    assert connection.refusal(Method.DeleteItem, TABLE, b"k", None).codes == of_write
    assert connection.refusal(Method.GetItem, TABLE, b"k", None).codes == of_read


def test_an_id_that_nobody_knows_writes_nothing(gateway):
    connection = gateway.connect()

    refused = connection.refusal(Method.PutItem, TABLE, b"k", joined(12345, "value"), None)

    assert "make a new client" in refused.message
    assert connection.get(TABLE, b"k") is None


def test_who_may_not_use_the_cache_learns_nothing_and_stores_nothing(gateway):
    connection = gateway.connect()
    gateway.refusal_of_all = errors.AccessDeniedException("no")
    asked = [
        (Method.ENDPOINTS,),
        (Method.DEFINE_KEY_SCHEMA, TABLE),
        (Method.DEFINE_ATTRIBUTE_LIST_ID, ["a"]),
        (Method.DEFINE_ATTRIBUTE_LIST, 12345),
        (Method.GetItem, b"Absent", b"k", None),
        (Method.PutItem, TABLE, b"k", joined(12345, 1), None),
    ]

    assert {connection.refusal(*each).name for each in asked} == {"AccessDeniedException"}
    assert not gateway.lists.archived()


def test_reads_go_on_while_the_supervisor_is_away_but_new_lists_cannot_be_written(gateway):
    connection = gateway.connect()
    connection.put(TABLE, b"k", known=1)
    gateway.ask("PutItem", TableName="Simple", Item={"pk": {"S": "k"}, "new": {"N": "1"}})
    define, gateway.define = gateway.define, raising(errors.ServiceUnavailable("away"))

    assert connection.get(TABLE, b"k") == {"new": 1}
    assert not any(each.encoded for each in gateway.contents.entries._by_key.values())
    connection.put(TABLE, b"other", known=2)
    assert connection.refusal(Method.DEFINE_ATTRIBUTE_LIST_ID, ["new"]).codes[0] == 1

    gateway.define = define
    connection.put(TABLE, b"other", new=3)


def test_the_one_node_is_a_leader_at_the_address_that_the_client_came_by(gateway):
    assert gateway.connect().call(Method.ENDPOINTS) == [
        {0: 7, 1: "127.0.0.1", 2: b"\x7f\0\0\x01", 3: 8111, 4: 1, 5: "zone", 6: 0}
    ]


def miss_all_tables(gateway):
    """Return the list of the catalog's reads that the gateway begins."""
    gateway.role.known.is_behind, reads = True, []
    gateway.role.read_catalog = lambda: reads.append(Pending()) or reads[-1]
    return reads


SAMPLES = {read_request(it).method.name: it for it in (*REQUESTS[:-1], request(*QUERY))}
OF_TABLES = ["DEFINE_KEY_SCHEMA", *(name for name in SAMPLES if not name.isupper())]


@pytest.mark.parametrize("method", OF_TABLES)
def test_a_missed_table_is_served_to_a_client_that_has_its_schema_from_elsewhere(gateway, method):
    connection = gateway.connect()
    connection.list_id(*NAMES)
    reads = miss_all_tables(gateway)

    assert connection.send(SAMPLES[method]) == b""
    gateway.role.known.is_behind = False
    gateway.do(reads.pop().resolve, None)

    assert (connection.exchange(b"")[0], reads) == ([], [])


@pytest.mark.parametrize("method", OF_TABLES)
def test_a_table_is_denied_after_one_read_of_the_catalog(gateway, method):
    connection, reads = gateway.connect(), miss_all_tables(gateway)

    assert connection.send(SAMPLES[method]) == b""
    gateway.do(reads.pop().resolve, None)

    assert b"ResourceNotFoundException" in connection.send(b"") and reads == []


def test_a_client_that_may_not_use_the_cache_causes_no_read_of_the_catalog(gateway):
    connection, reads = gateway.connect(), miss_all_tables(gateway)
    gateway.refusal_of_all = errors.AccessDeniedException("no")

    assert b"AccessDeniedException" in connection.send(request(*QUERY)) and reads == []
