"""Compressed links: fewer bytes, separate histories, bounded memory, and damaged frames."""

import asyncio
import random
import tracemalloc
from zlib import crc32

import pytest
import zstandard

from stator_core.model.formats.raft_message_format import encode
from stator_core.raft.messages import AppendEntriesResponse
from stator_node.engine.transport.compression import (
    ALONE,
    PACKED_BYTES_MAX,
    PACKED_HEADER,
    SKIPS_MAX,
    SWEEP_SECONDS,
    WINDOW_BYTES,
    WINDOW_LOG,
    LinkCompression,
    Signal,
    signal_frame,
)
from stator_node.engine.transport.dictionaries import DICTIONARY_BYTES
from stator_node.engine.transport.frame_format import (
    COUNTERS,
    FRAME_BYTES_MAX,
    NO_HISTORY,
    RAFT,
    Kind,
    Status,
    partition_header,
)
from support.engine.frame_peers import frame
from support.engine.linked_pods import LinkedPods
from support.engine.packed_links import End, Pair, item
from support.virtual_hosts import in_virtual_time

ITEMS = [item(number) for number in range(70)]
OPEN = signal_frame(Signal.OPEN, 1)


def with_room_for(streams):
    process = LinkCompression()
    process.streams_max = streams
    return process


def is_streamed(pair, history):
    return len(pair.send(history, item(-1))) < len(item(-1)) / 4


@in_virtual_time
async def test_a_stream_sends_a_fraction_of_the_bytes_and_the_metric_counts_the_plain_ones():
    pair = Pair()
    sent, plain = pair.send(7, *ITEMS), b"".join(frame(RAFT, each) for each in ITEMS)

    assert len(sent) < 0.25 * len(plain)
    counted, streams = pair.sender.process.families()
    assert [value for _, value in counted.samples] == [len(plain)]
    assert [value for _, value in streams.samples] == [1, 0]


@pytest.mark.parametrize("history, is_revealed", [(7, True), (8, False), (NO_HISTORY, False)])
@in_virtual_time
async def test_a_right_guess_is_shorter_only_within_one_history(history, is_revealed):
    secret, wrong = (random.Random(seed).randbytes(100) for seed in (1, 2))
    lengths = []
    for guess in (secret, wrong):
        pair = Pair()
        pair.send(7, *ITEMS[:3])
        pair.send(8, *ITEMS[:3])
        pair.sender.connection.send(RAFT, ITEMS[0], secret, history)
        lengths.append(len(pair.send(7, ITEMS[0] + guess)))

    assert (lengths[0] < lengths[1] - 10) == is_revealed


@in_virtual_time
async def test_an_acknowledgement_takes_half_its_bytes():
    responses = [AppendEntriesResponse(2, 1, 3, True, 9**7 + n, 9**9 + 25 * n) for n in range(50)]
    messages = [partition_header(5) + encode(each) for each in responses]

    assert len(Pair().send(COUNTERS, *messages)) < len(Pair().send(NO_HISTORY, *messages)) / 2


@in_virtual_time
async def test_one_read_that_unpacks_to_megabytes_takes_several_iterations():
    pair, messages = Pair(), [bytes([number]) * 250_000 for number in range(12)]
    for part in (messages[:11], messages[11:]):  # TLS may deliver more although it is paused.
        for each in part:
            pair.sender.connection.send(RAFT, b"", each, 7)
        assert len(pair.carry()) < 1_000
    for count in (5, 10):
        assert (len(pair.receiver.received), pair.receiver.is_paused) == (count, True)
        await asyncio.sleep(0)

    assert (pair.receiver.received, pair.receiver.is_paused) == (messages, False)


@in_virtual_time
async def test_unlisted_tiny_and_large_frames_go_as_they_are():
    for history, size in ((NO_HISTORY, 2_000), (7, 60), (7, PACKED_BYTES_MAX)):
        assert Pair().send(history, *[bytes(size)] * 3) == frame(RAFT, bytes(size)) * 3


@in_virtual_time
async def test_a_huge_message_that_has_shrunk_to_a_small_frame_is_not_packed_again():
    pair, messages = Pair(), [*ITEMS[:3], bytes(FRAME_BYTES_MAX), ITEMS[3]]
    pair.sender.connection.is_greeted = pair.receiver.connection.is_greeted = True
    for each in messages:
        pair.sender.connection.send(RAFT, b"", each, 7)
        pair.carry()

    assert [*map(crc32, pair.receiver.received)] == [*map(crc32, messages)]


@in_virtual_time
async def test_data_that_does_not_compress_is_rarely_tried():
    pair, chance = Pair(), random.Random(1)
    pair.send(7, *ITEMS[:3])
    sent = [pair.send(7, chance.randbytes(1_000)) for _ in range(162)]

    tried = [at for at, each in enumerate(sent) if each[4] == Kind.PACKED]
    assert tried == [0, 1, 3, 7, 15, 31, 63, 96, 129]
    assert sum(map(len, sent)) < 1.001 * 162 * 1_005
    pair.send(7, *ITEMS[:SKIPS_MAX])
    assert is_streamed(pair, 7)


@in_virtual_time
async def test_a_few_items_that_do_not_compress_leave_the_others_of_their_table_compressed():
    pair, chance, sent = Pair(), random.Random(1), b""
    for start in range(0, len(ITEMS), 10):
        pair.send(7, chance.randbytes(1_000))
        sent += pair.send(7, *ITEMS[start : start + 10])

    assert len(sent) < 0.25 * sum(map(len, ITEMS))


@in_virtual_time
async def test_all_accepted_frames_arrive_in_order_through_full_queues_and_sweeps():
    chance, accepted, text = random.Random(1), [], b"".join(ITEMS)
    pair = Pair(with_room_for(8), with_room_for(2), queue_bytes_max=25_000)
    sender = pair.sender.connection
    for _ in range(1_500):
        size = chance.choice((9, 200, 900, 5_000, WINDOW_BYTES - 5, WINDOW_BYTES))
        message = text[chance.randrange(9_000) :][:size]
        if sender.send(RAFT, b"", message, chance.randrange(5)):
            accepted.append(message)
        if chance.random() < 0.3:
            chance.choice((sender.pause_writing, sender.resume_writing, pair.carry))()
        if chance.random() < 0.03:
            await asyncio.sleep(SWEEP_SECONDS * chance.choice((1, 2)))
    sender.resume_writing()
    pair.carry()

    assert 500 < len(accepted) < 1_400
    assert pair.receiver.received == accepted


@pytest.mark.parametrize("side", ["sending", "receiving"])
@in_virtual_time
async def test_many_peers_and_tables_share_a_bound_and_take_no_turns(side):
    process = with_room_for(3)
    pairs, holders = [Pair(**{side: process}) for _ in range(3)], []
    flows = [(pair, history) for pair in pairs for history in (7, 8)]
    for order in (flows, flows[::-1]):
        for pair, history in order:
            assert len(pair.send(history, *ITEMS)) < 0.6 * sum(map(len, ITEMS))
        holders.append([is_streamed(*flow) for flow in flows])
        await asyncio.sleep(SWEEP_SECONDS + 1)

    assert holders == [[True] * 3 + [False] * 3] * 2
    for pair in pairs:
        pair.sender.abort()
        pair.receiver.abort()
    assert getattr(process, side) == 0


@in_virtual_time
async def test_a_busy_table_gets_the_stream_of_a_quiet_one_and_an_idle_link_keeps_none():
    pair = Pair(with_room_for(1))
    pair.send(7, *ITEMS[:3])
    await asyncio.sleep(SWEEP_SECONDS + 1)
    pair.send(8, *ITEMS)
    assert is_streamed(pair, 8) and not is_streamed(pair, 7)

    await asyncio.sleep(2 * SWEEP_SECONDS)
    pair.carry()
    assert (pair.sender.process.sending, pair.receiver.process.receiving) == (0, 0)


@in_virtual_time
async def test_a_flipped_bit_never_delivers_another_message():
    pair = Pair()
    before, last = pair.send(7, *ITEMS[:3]), pair.send(7, ITEMS[3])
    for at in range(5, len(last)):
        end = End()
        end.connection.data_received(before + last[:at] + bytes([last[at] ^ 4]) + last[at + 1 :])
        assert end.received == ITEMS[: 4 if end.connection.is_open else 3]


def packed(slot, content, *, size=None, window_log=WINDOW_LOG, tells_size=False):
    parameters = zstandard.ZstdCompressionParameters(window_log=window_log)
    stream = zstandard.ZstdCompressor(compression_params=parameters).compressobj()
    data = stream.compress(content) + stream.flush(zstandard.COMPRESSOBJ_FLUSH_BLOCK)
    header = PACKED_HEADER.pack(slot, len(content) if size is None else size, crc32(content))
    return frame(Kind.PACKED, header + (zstandard.compress(content) if tells_size else data))


SMALL, HUGE = frame(RAFT, b"message"), 4 << 20
DICTIONARY_MAGIC = bytes.fromhex("37a430ec")
BAD = {
    "more than it says": lambda: packed(1, frame(RAFT, bytes(HUGE)), size=100),
    "more than a window": lambda: packed(1, frame(RAFT, bytes(WINDOW_BYTES))),
    "a large window": lambda: packed(1, SMALL, window_log=WINDOW_LOG + 1),
    "too large alone": lambda: packed(ALONE, frame(RAFT, bytes(HUGE)), size=0, tells_size=True),
    "no size alone": lambda: packed(ALONE, SMALL),
    "an unknown stream": lambda: packed(2, SMALL),
    "half a frame": lambda: packed(1, SMALL[:-1]),
    "packed twice": lambda: packed(1, packed(1, SMALL)),
    "no header": lambda: frame(Kind.PACKED, b"\1"),
    "a damaged dictionary": lambda: signal_frame(Signal.RESTART, 1, DICTIONARY_MAGIC + bytes(99)),
    "a large dictionary": lambda: signal_frame(Signal.RESTART, 1, bytes(DICTIONARY_BYTES + 1)),
    "restarted unopened": lambda: signal_frame(Signal.RESTART, 2),
    "opened twice": lambda: OPEN,
    "granted unasked": lambda: signal_frame(Signal.GRANT, 1),
}


@pytest.mark.parametrize("name", BAD)
@in_virtual_time
async def test_a_bad_frame_closes_its_link_within_little_memory(name):
    control, end, bad = End(), End(), BAD[name]()
    control.connection.data_received(OPEN + packed(1, SMALL))
    assert control.received == [b"message"]

    tracemalloc.start()
    end.connection.data_received(OPEN + bad + SMALL)
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()

    assert (end.connection.is_open, end.received) == (False, [])
    assert peak < PACKED_BYTES_MAX


@in_virtual_time
async def test_a_peer_that_opens_streams_without_reading_is_dropped():
    end = End(with_room_for(0), queue_bytes_max=100)
    end.connection.pause_writing()
    end.connection.data_received(OPEN * 10_000)

    assert "does not read" in end.reason


def is_compressed(pods, asker, node_id):
    """Send some requests, and return whether they took fewer bytes than they have."""
    pod, statuses = pods[asker], []
    sent = pod.links.compression or LinkCompression()
    saved = sent.bytes_before - sent.bytes_after
    for _ in range(4):
        asked = node_id, 0, 1, 0, b"0" * 1_000, 1.0, lambda status, _: statuses.append(status), 7
        pod.loop.call_soon(pod.links.ask, *asked)
        pods.run(0.1)
    assert statuses == [Status.RESULT] * 4
    return sent.bytes_before - sent.bytes_after > saved + 3_000


def test_only_links_between_zones_are_compressed_and_only_if_both_ends_agree():
    with LinkedPods("a1 a2 b c", compressing="a1 a2 b") as pods:
        assert is_compressed(pods, "a1", "b")
        for ends in (("a1", "a2"), ("a1", "c"), ("c", "a1")):
            assert not is_compressed(pods, *ends)


def test_a_detour_is_compressed():
    with LinkedPods(compressing="a b") as pods:
        pods.network.cut("a", "b")
        pods.run(8.0)

        assert pods["a"].via("b") == "c"
        assert is_compressed(pods, "a", "b")
