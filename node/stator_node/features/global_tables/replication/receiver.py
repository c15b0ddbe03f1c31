"""Receives a batch from another Region, unpacks it, and routes its writes to their partitions.

A body is a batch (`stator_core.features.global_tables.batches`), in zstd unless its link is
compressed. The answer is {"winners": [NUMBER, ...], "ttl_version": NUMBER}. It says that this
Region durably has each write or a newer one, and which setting of time to live it knows. The
messages of a strong table's cross-Region log come the same way, and so do those of a copy.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass

import orjson
import zstandard

from stator_core.errors import ValidationException
from stator_core.features.global_tables import batches, copy_messages
from stator_core.features.global_tables.batches import Head, Write
from stator_core.features.global_tables.strong import messages
from stator_core.model.replicas.time_to_live import setting_version
from stator_core.model.sizes import ITEM_BATCH_BYTES_MAX
from stator_core.model.tables.table import Table
from stator_node.features.global_tables.replication.copy_receiving import RunReceiver

UNPACKED_BYTES_MAX = ITEM_BATCH_BYTES_MAX
Deliver = Callable[[Table, Head, list[Write]], Awaitable[list[int]]]


@dataclass(frozen=True, slots=True)
class BatchReceiver:
    """Receives other Regions' batches. `deliver` applies one, and returns its winners' numbers."""

    tables: Callable[[], Mapping[str, Table]]
    deliver: Deliver
    receive: Callable[[Table, bytes], Awaitable[None]]
    runs: RunReceiver

    async def take(self, sender_region: str, body: bytes) -> bytes:
        """Answer a batch, a call of a copy or a strong table's message. Raises DynamoDBError."""
        if body.startswith(copy_messages.MARK):
            step = copy_messages.decode(body)
            _check_sender(step.ends.source_region, sender_region)
            table, _ = batches.admitted(self.tables().get(step.ends.table), step.ends)
            return await self.runs.take(table, step)
        data = _unpacked(body)
        if data.startswith(messages.MARK):
            message, _ = messages.decode(data)
            _check_sender(message.source_region, sender_region)
            await self.receive(messages.admitted(self.tables().get(message.table), message), data)
            return b"{}"
        head, writes = batches.decode(data)
        _check_sender(head.source_region, sender_region)
        table, _ = batches.admitted(self.tables().get(head.table), head, is_empty=not writes)
        winners = await self.deliver(table, head, writes) if writes else []
        return orjson.dumps({"winners": winners, "ttl_version": setting_version(table)})


def _check_sender(named: str, sender_region: str) -> None:
    if named != sender_region:
        raise ValidationException("The batch names another Region than its connection")


def _unpacked(body: bytes) -> bytes:
    if not body.startswith(zstandard.FRAME_HEADER) and len(body) <= UNPACKED_BYTES_MAX:
        return body
    try:
        if 0 <= zstandard.frame_content_size(body) <= UNPACKED_BYTES_MAX:
            return zstandard.decompress(body)
    except zstandard.ZstdError:
        pass
    raise ValidationException(f"A batch must be zstd of at most {UNPACKED_BYTES_MAX} bytes")
