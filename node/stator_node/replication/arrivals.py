"""Where a Region takes batches in: unpacks one, and brings its writes to their partitions.

A body is a batch (`stator_core.regions.batches`) in zstd. The answer is {"winners": [NUMBER, ...]},
and says that this Region durably has each write or a newer one.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass

import orjson

from stator_core.errors import ValidationException
from stator_core.regions import batches
from stator_core.regions.batches import Head, Write
from stator_core.tables.table import Table

UNPACKED_BYTES_MAX = 16 << 20


@dataclass(frozen=True, slots=True)
class Arrivals:
    """`deliver` gives the numbers of the winners."""

    tables: Callable[[], Mapping[str, Table]]
    deliver: Callable[[Table, Head, list[Write]], Awaitable[list[int]]]

    async def take(self, sender_region: str, body: bytes) -> bytes:
        """Raises DynamoDBError."""
        head, writes = batches.decode(_unpacked(body))
        if head.source_region != sender_region:
            raise ValidationException("The batch names another Region than its connection")
        table, _ = batches.admitted(self.tables().get(head.table), head)
        return orjson.dumps({"winners": await self.deliver(table, head, writes)})


def packed(batch: bytes) -> bytes:
    import zstandard

    return zstandard.ZstdCompressor(1, write_checksum=True).compress(batch)


def _unpacked(body: bytes) -> bytes:
    import zstandard

    try:
        if 0 <= zstandard.frame_content_size(body) <= UNPACKED_BYTES_MAX:
            return zstandard.decompress(body)
    except zstandard.ZstdError:
        pass
    raise ValidationException(f"A batch must be zstd of at most {UNPACKED_BYTES_MAX} bytes")
