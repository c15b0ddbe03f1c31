"""What is cut, huge, deep or slow ends its own connection and nothing else."""

from __future__ import annotations

import pytest

from stator_core.features.cache.dax.stream import Method
from stator_node.pending import Pending
from support.cache.dax_gateway import Connection
from support.dax_wire import FILTER, STRONG, greeting, joined, request, split

TABLE = b"Simple"
GET = request(Method.GetItem, TABLE, b"absent", None)
NOTHING = b"\x80\xbf\xff"
SCAN = request(Method.Scan, TABLE)  # but for its options
BAD = {
    "unknown method": (request(1234), "UnknownOperationException"),
    "huge": (SCAN + b"\x5a\x7f\xff\xff\xff", "RequestEntityTooLargeException"),
    "deep": (SCAN + b"\x81" * 100_000, "SerializationException"),
    "deep within bytes": (
        SCAN + joined({FILTER: b"\x83\x01" + b"\x82\x08" * 100_000}),
        "SerializationException",
    ),
    "no CBOR": (SCAN + b"\x1c", "SerializationException"),
    "other types": (request(Method.GetItem, [], 1, 2), "SerializationException"),
}


@pytest.mark.parametrize("kind", BAD)
def test_a_bad_frame_is_told_why_and_ends_its_connection_alone(gateway, kind):
    bad, good, (data, name) = gateway.connect(), gateway.connect(), BAD[kind]

    _, _, details = bad.exchange(data + GET)

    assert (details[1], bad.has_ended) == (name, True)
    assert bad.send(GET) == b""
    assert good.send(GET) == NOTHING
    gateway.pass_time(6)
    assert (bad.is_open, good.is_open) == (False, True)
    assert (gateway.server.held_bytes, gateway.counters.connections) == (0, 1)


def test_a_request_may_come_byte_by_byte_and_many_may_come_at_once(gateway):
    connection = gateway.connect()

    assert b"".join(connection.send(bytes([each])) for each in GET) == NOTHING
    assert connection.send(GET * 100) == NOTHING * 100
    assert connection.is_reading


def test_a_write_that_is_cut_writes_nothing_and_holds_nothing(gateway):
    connection = gateway.connect()
    connection.send(request(Method.PutItem, TABLE, b"cut", connection.rest(a=1), None)[:-1])
    assert gateway.server.held_bytes > 0

    connection.hang_up()

    assert (gateway.connect().get(TABLE, b"cut"), gateway.server.held_bytes) == (None, 0)


def test_a_request_that_drips_ends_after_a_minute_but_an_idle_connection_stays(gateway):
    slow, idle = gateway.connect(), gateway.connect()
    for each in GET[:3]:
        assert slow.is_open
        slow.send(bytes([each]))
        gateway.pass_time(21)

    assert (slow.is_open, idle.is_open) == (False, True)
    gateway.pass_time(3_600)
    assert not idle.is_open


def test_a_client_without_a_signature_has_little_time_and_few_bytes(gateway):
    silent, large = Connection(gateway), gateway.connect(key=None)

    assert large.exchange(SCAN + b"\x5a\0\x01\0\0")[2][1] == "RequestEntityTooLargeException"
    gateway.pass_time(61)
    assert not silent.is_open


def test_nor_can_it_keep_the_parser_busy(gateway):
    stranger, known = gateway.connect(key=None), gateway.connect()

    assert "too many values" in gateway.connect(key=None).exchange(SCAN + b"\x9f" + bytes(300))[1]
    assert len(stranger.exchange(GET * 1_000)) < 3 * 250
    assert (stranger.has_ended, known.send(GET)) == (True, NOTHING)


def test_nothing_is_begun_for_a_client_that_does_not_read(gateway):
    late, never = gateway.connect(), gateway.connect()
    late.put(TABLE, b"large", text="x" * 100_000)
    for each in (late, never):
        each.reads = False
        each.send(request(Method.GetItem, TABLE, b"large", None) * 5)
        assert (len(each.unread) // 100_000, each.is_reading) == (1, False)

    late.reads = True
    assert len(late.exchange(b"")) == 2 * 5
    gateway.pass_time(31)
    assert (late.is_open, late.is_reading, never.is_open) == (True, True, False)


def test_the_connection_that_holds_most_ends_when_all_hold_too_much(gateway_with):
    gateway = gateway_with(held_bytes_max=10_000)
    large, small = gateway.connect(), gateway.connect()

    large.send(SCAN + b"\x59\xff\xff" + bytes(8_000))
    small.send(SCAN + b"\x59\xff\xff" + bytes(3_000))

    assert (large.is_open, small.is_open) == (False, True)


def test_answers_keep_their_order_behind_one_that_waits(gateway):
    connection, waiting = gateway.connect(), Pending()
    gateway.instead["Scan"] = lambda *_: waiting

    assert connection.send(SCAN + b"\xf6" + GET) == b""
    gateway.pass_time(120)
    gateway.do(waiting.resolve, b'{"Count":4,"ScannedCount":4}')

    assert connection.exchange(b"") == [[], {8: 4, 10: 4}, [], {}]


def test_reads_of_one_turn_are_served_together_and_each_connection_keeps_its_order(gateway):
    first, twice, parted, stopped, gone = all_of_them = [gateway.connect() for _ in range(5)]
    strong = request(Method.GetItem, TABLE, b"k", {STRONG: True})
    twice.put(TABLE, b"k", a=1)
    found = twice.send(strong)

    def one_turn():
        for connection, data in (
            *((first, GET), (twice, strong), (twice, GET), (parted, GET[:3]), (parted, GET[3:])),
            *((stopped, GET), (gone, GET)),
        ):
            connection.protocol.data_received(data)
        assert [each.unread for each in all_of_them] == [NOTHING, b"", b"", b"", b""]
        stopped.protocol.stop()
        gone.protocol.abort()

    gateway.do(one_turn)

    assert [each.send(b"") for each in all_of_them] == [NOTHING, found + NOTHING, NOTHING, b"", b""]
    assert [each.is_open and each.is_reading for each in all_of_them] == [True] * 3 + [False] * 2
    assert gateway.server.held_bytes == 0


def test_a_stop_answers_the_request_under_way_and_no_other(gateway):
    connection, waiting = gateway.connect(), Pending()
    gateway.instead["GetItem"] = lambda *_: waiting
    connection.send(GET * 2)

    gateway.do(connection.protocol.stop)
    assert connection.is_open
    gateway.do(waiting.resolve, b"{}")

    assert (connection.send(b""), connection.is_open) == (NOTHING, False)


def test_javas_answers_come_in_frames(gateway):
    assert gateway.connect(layering=1).send(GET) == b"\0\0\0\x0b\x01\0\0\0" + NOTHING


def test_connections_beyond_the_limit_are_not_taken(gateway_with):
    gateway = gateway_with(connections_max=1)
    first, second = gateway.connect(), Connection(gateway)

    assert (first.is_open, second.is_open) == (True, False)
    first.hang_up()
    assert split(Connection(gateway).send(greeting() + GET))[0] == [4, 23, 31, 33]
