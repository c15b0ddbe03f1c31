"""Sends messages that exceed a plain frame as COMPRESSED frames, and reports those that cannot go.

Only the JSON of items makes a message so large, and it compresses to about DynamoDB's size of those
items (`stator_core.model.sizes`). So such a message neither fills a connection's queue nor keeps
heartbeats waiting behind it.

Such an item can block a node for a second. So the node first sends its peers BUSY, and they wait
five seconds before they take its silence for a failure. Leases are not extended.
"""

from __future__ import annotations

import asyncio

import orjson
import zstandard

from stator_core.errors import DynamoDBError
from stator_core.model.sizes import MESSAGE_BYTES_MAX, STEP_BYTES_MAX
from stator_core.problems import Cause
from stator_node.engine.transport.frame_format import (
    ANSWER,
    RAFT,
    REQUEST,
    FrameRefused,
    Kind,
)
from stator_node.problems import Problems

# The problem ends when nothing was refused for this long. Senders retry more often.
PROBLEM_SECONDS = 30.0
BUSY_SECONDS_MAX = 10
BUSY_NOTICE_SECONDS = 5  # For so long after a BUSY frame, its sender's silence is no failure.


def busy_seconds(size: int) -> int:
    """Return for how long a message of this size may keep its receiver from answering anything."""
    return min(2 * (size // STEP_BYTES_MAX), BUSY_SECONDS_MAX)


def compress(kind: Kind, head: bytes, body: bytes) -> bytes:
    """Return the payload of the COMPRESSED frame that stands for this frame."""
    stream = zstandard.ZstdCompressor(1).compressobj(len(head) + len(body))
    return b"".join((bytes((kind,)), stream.compress(head), stream.compress(body), stream.flush()))


def decompress(payload: bytes) -> tuple[int, bytes]:
    """Return the kind and the payload within a COMPRESSED frame. Raises FrameRefused."""
    try:
        size = zstandard.frame_content_size(compressed := payload[1:])
        if payload[0] in (RAFT, REQUEST, ANSWER) and 0 <= size <= MESSAGE_BYTES_MAX:
            return payload[0], zstandard.decompress(compressed)
    except zstandard.ZstdError:
        pass
    raise FrameRefused(f"a compressed frame must be zstd of at most {MESSAGE_BYTES_MAX} bytes")


class TooLarge(Exception):
    """A connection can never carry this message. The text is for clients and for the problem."""

    def __init__(self, size: int, peer: str) -> None:
        super().__init__(
            f"A message of {size:,} bytes cannot be sent to {peer}. No process takes so much. "
            "Send fewer or smaller values in one request."
        )

    def as_refusal(self, error: type[DynamoDBError]) -> bytes:
        """Return the body of a REFUSED answer, which a gateway passes on to its client."""
        return orjson.dumps({"name": error.name(), "message": str(self), "members": {}})


class TooLargeWatch:
    """Keeps the problem MessageTooLarge for as long as messages are refused for their size."""

    def __init__(self) -> None:
        self.problems = Problems()  # A process that reports its problems puts its own here.
        self._ending: asyncio.TimerHandle | None = None

    def note(self, refusal: TooLarge, partition_id: int) -> None:
        where = f"Partition {partition_id}: " if partition_id else ""
        self.problems.set(Cause.MESSAGE_TOO_LARGE, f"{where}{refusal}")
        if self._ending is not None:
            self._ending.cancel()
        self._ending = asyncio.get_running_loop().call_later(
            PROBLEM_SECONDS, self.problems.clear, Cause.MESSAGE_TOO_LARGE
        )
