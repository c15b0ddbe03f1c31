"""Which writes travel together, and how a batch's rest is sent again."""

from __future__ import annotations

import random

import pytest

from stator_core import errors
from stator_node.client import NotInContract, batches
from stator_node.client.batches import Write, WriteQueue, identity_of, until_processed
from support.api.played_plans import Player

THROTTLE = errors.ProvisionedThroughputExceededException("slow down")


def sizes_taken(queue, is_flush=False):
    return [len(batch.writes) for batch in iter(lambda: queue.take(is_flush=is_flush), None)]


def filled(keys, json_bytes=10):
    queue = WriteQueue()
    for key in keys:
        queue.add(Write("put", {}, key, json_bytes))
    return queue


def test_batches_are_full_until_a_flush_and_eight_are_under_way_at_most():
    queue = filled(range(60))

    assert sizes_taken(queue) == [25, 25]
    assert sizes_taken(queue, is_flush=True) == [10]
    assert sizes_taken(filled(range(300))) == [25] * 8


def test_a_batch_stays_below_a_megabyte_unless_one_item_is_larger():
    assert sizes_taken(filled(range(5), 400_000), is_flush=True) == [2, 2, 1]
    assert sizes_taken(filled(range(2), 2_000_000), is_flush=True) == [1, 1]


@pytest.mark.parametrize("keys", [1, 30, 5_000])
@pytest.mark.parametrize("json_bytes", [10, 300_000])
def test_each_key_is_written_in_order_whichever_batch_ends_first(keys, json_bytes):
    chance, queue = random.Random(keys), WriteQueue()
    given = [Write("put", {"n": n}, chance.randrange(keys), json_bytes) for n in range(1_000)]
    under_way, written = [], []

    def advance(is_flush):
        while True:
            under_way.extend(iter(lambda: queue.take(is_flush=is_flush), None))
            sent = [write.identity for batch in under_way for write in batch.writes]
            assert len(set(sent)) == len(sent)
            if not queue.must_wait(is_flush=is_flush):
                return
            batch = under_way.pop(chance.randrange(len(under_way)))
            written.extend(batch.writes)
            queue.end(batch, None)

    for count, write in enumerate(given, 1):
        queue.add(write)
        advance(is_flush=False)
        assert count - len(written) < min(400, 16_000_000 / json_bytes)
    advance(is_flush=True)

    assert sorted(written, key=lambda write: write.identity) == sorted(
        given, key=lambda write: write.identity
    )


def test_numbers_are_one_key_however_they_are_spelt():
    values = {"N": "10"}, {"N": "1.0E1"}, {"S": "10"}, {"B": b"10"}

    assert len({identity_of({"k": value, "x": value}, ["k"]) for value in values}) == 3


@pytest.mark.parametrize("item", [{}, {"k": {"L": []}}, {"k": {"N": "x"}}, {"k": {"N": "sNaN"}}])
def test_an_item_without_a_proper_key_is_refused(item):
    with pytest.raises(NotInContract, match="the key attribute 'k'"):
        identity_of(item, ["k"])


def resend(player):
    player.play(until_processed("BatchWriteItem", {"t": [1, 2]}, len, None, player.now))


def test_the_rest_is_sent_again_after_a_pause_also_through_throttles():
    player = Player({"UnprocessedItems": {"t": [2]}}, THROTTLE, {"UnprocessedItems": {}})

    resend(player)

    assert [call.members["RequestItems"]["t"] for call in player.calls] == [[1, 2], [2], [2]]
    assert len(player.pauses) == 2


@pytest.mark.parametrize(
    "answer,error", [(THROTTLE, type(THROTTLE)), ({"UnprocessedItems": {"t": [2]}}, TimeoutError)]
)
def test_a_batch_that_never_gets_on_ends_with_an_error(answer, error):
    player = Player(answer)

    with pytest.raises(error):
        resend(player)

    assert player.now() == pytest.approx(batches.STALLED_SECONDS_MAX, abs=3)
    assert len(player.calls) < 500
