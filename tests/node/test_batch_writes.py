"""A batch is sent again with what is left, after ever longer pauses."""

from stator_node.batch_writes import write_batch
from support.virtual_time import run


def test_only_what_is_left_is_sent_again_and_the_pauses_grow_up_to_a_second():
    sent, pauses = [], []

    async def send(body):
        sent.append(writes := body["RequestItems"]["Music"])
        return {"UnprocessedItems": {"Music": writes[1:]} if writes[1:] else {}}

    async def pause(seconds):
        pauses.append(seconds)

    run(write_batch(send, "Music", list(range(8)), pause))

    assert sent == [list(range(first, 8)) for first in range(8)]
    assert pauses == [0.05, 0.1, 0.2, 0.4, 0.8, 1.0, 1.0]
