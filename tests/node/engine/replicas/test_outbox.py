"""Each peer gets one frame for a turn's Raft messages."""

from __future__ import annotations

from types import SimpleNamespace

from stator_core.model.formats.raft_message_format import BATCH, decode_batch
from stator_node.engine.replicas.outbox import BATCH_BYTES_MAX, Outbox
from stator_node.engine.transport.frame_format import COUNTERS, NO_HISTORY, Hello

PRESENT = Hello("cluster", "b", "node", "z")
MESSAGES = [(7, 2, b"first"), (8, 3, b"second"), (7, 2, b"third")]


def flush(peer, messages, *, has_room=True):
    """Return the frames that reached the peer's socket, and what was reported lost."""
    queued, written, lost = [], [], []

    def send_raft(_node_id, partition_id, data, _history):
        queued.extend([(partition_id, data)] * has_room)
        return has_room

    link = peer and SimpleNamespace(
        peer=peer, is_compressed=False, cork=bool, flush=lambda: written.extend(queued)
    )
    links = SimpleNamespace(route=lambda _: link, send_raft=send_raft)
    outbox = Outbox(links, lambda *whose: lost.append(whose))
    for each in messages:
        outbox.add("b", *each, each[0])
    outbox.flush()
    assert not outbox.waiting
    return written, lost


def test_a_peer_gets_one_frame():
    ((partition_id, data),), lost = flush(PRESENT, MESSAGES)

    assert (partition_id, lost) == (BATCH, [])
    assert list(decode_batch(data)) == [(7, b"first"), (8, b"second"), (7, b"third")]


def test_large_messages_get_frames_of_their_own():
    written, _ = flush(PRESENT, [*MESSAGES, (9, 1, bytes(BATCH_BYTES_MAX))])

    assert [partition_id for partition_id, _ in written] == [7, 8, 7, 9]


def test_every_dropped_message_is_reported():
    for peer in (PRESENT, None):
        assert flush(peer, MESSAGES, has_room=False) == (
            [],
            [("b", 7, 2), ("b", 8, 3), ("b", 7, 2)],
        )


def test_a_frame_of_a_compressed_link_has_one_history_and_the_order_stays():
    frames = []

    def send_raft(_node_id, partition_id, data, history):
        held = dict(decode_batch(data)) if partition_id == BATCH else [partition_id]
        frames.append((history, list(held)))
        return True

    link = SimpleNamespace(peer=PRESENT, is_compressed=True, cork=bool, flush=bool)
    outbox = Outbox(SimpleNamespace(route=lambda _: link, send_raft=send_raft), None)
    for number, history in enumerate((COUNTERS, 7, COUNTERS, 7, NO_HISTORY, 8, 7, COUNTERS)):
        outbox.add("b", number, 2, b"message", history)
    outbox.flush()

    assert frames == [(7, [0, 1, 2, 3]), (NO_HISTORY, [4]), (8, [5]), (7, [6, 7])]
