"""The fuzz target for what a peer sends on a compressed link."""

from stator_node.engine.transport.compression import PACKED_BYTES_MAX
from support import virtual_time
from support.engine.packed_links import End, Pair, item


def packed_frames(data: bytes) -> None:
    """The bytes are delivered or close the link, and the process gets all its streams back."""

    async def receive():
        end = End()
        end.process.streams_max = 2
        end.connection.data_received(data)
        assert all(len(each) <= max(len(data), PACKED_BYTES_MAX) for each in end.received)
        assert end.process.receiving <= 2
        end.abort()
        assert end.process.receiving == 0

    virtual_time.run(receive())


async def _seeds():
    sent = [list(map(item, range(16))), [bytes(16_000)] * 4, [bytes(PACKED_BYTES_MAX - 5)]]
    return [Pair().send(7, *messages) for messages in sent]


SEEDS = virtual_time.run(_seeds())
