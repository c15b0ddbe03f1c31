"""Streams a snapshot of a partition, in chunks, from its leader to a replica that needs it.

The snapshot is read from the store, through cursors that `snapshots.py` opened when Raft asked for
it (`InstallSnapshot`). Each chunk is a request, so the receiver sets the pace. The receiver durably
marks its state as lost before it stores the first chunk, and resumes Raft after the last.
Invariants: the content is that of exactly the index in the message. A transfer that breaks off
leaves a replica that is `rebuilding`, never one that serves half a state.

    chunk    JSON length u32 | JSON | writes in the form of `entry_format.py`
    JSON     transfer (text), sequence (from 0), until (the index), timestamp (the newest in the log
             up to there), state, and in the last chunk message; sender and size_bytes (an
             estimate of all); secret, from an encrypted directory; has_second_copy (see `Offer`)
"""

from __future__ import annotations

import base64
import logging
import struct
from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Any

import orjson

from stator_core.engine.partitions import state as partition_state
from stator_core.engine.partitions.received import behind
from stator_core.engine.partitions.state import OwnedRange, PartitionState
from stator_core.engine.scheduling import WorkClass
from stator_core.model.formats import item_format, raft_message_format
from stator_core.model.formats.entry_format import (
    EntryKind,
    StoredWrite,
    decode_writes,
    encode_writes,
    read_header,
)
from stator_core.raft.messages import InstallSnapshot
from stator_node import machine
from stator_node.engine.cluster_client.operation_codes import OperationCode
from stator_node.engine.commit.raft_commit import size_of
from stator_node.engine.commit.sliced_walk import one_by_one
from stator_node.engine.disk_reads.background import ReadAhead
from stator_node.engine.replicas.file_transport import TransferFailed, ask
from stator_node.engine.transport.byte_limit import ByteLimit
from stator_node.engine.transport.links import Links
from stator_node.interfaces import ItemStore, StorageDamaged, StorageFailed
from stator_node.scheduler import running_scheduler

logger = logging.getLogger(__name__)

CHUNK_SECONDS_MAX = 10.0
READ_ENTRIES = 32  # at a time: few enough to lie within what is loaded
ALL_HERE = b'{"all_here":true}'  # the answer to a chunk that is not needed
_LENGTH = struct.Struct(">I")


class ChunkRefused(ValueError):
    """These bytes are no chunk, or not the next one."""


@dataclass(frozen=True, slots=True)
class Chunk:
    """One piece of a snapshot. `message` comes with the last one."""

    transfer: str
    sequence: int
    until: int  # the index that the snapshot stands for
    timestamp: int  # the newest in the log up to there
    writes: list[StoredWrite]
    state: PartitionState
    message: InstallSnapshot | None
    sender: str = ""
    size_bytes: int = 0
    secret: str = field(default="", repr=False)  # see `encryption/first_secrets.py`
    has_second_copy: bool = False

    def rest_of(self, ranges: list[OwnedRange]) -> list[OwnedRange]:
        """Return what later chunks replace of the ranges that earlier ones have not."""
        if self.message is not None:
            return []
        return behind(ranges, *self.writes[-1][:2]) if self.writes else ranges


def encode_chunk(members: dict[str, Any], writes: list[StoredWrite]) -> bytes:
    head = orjson.dumps(members)
    return _LENGTH.pack(len(head)) + head + encode_writes(0, writes)


def decode_chunk(body: bytes) -> Chunk:
    """Raises ChunkRefused."""
    try:
        (length,) = _LENGTH.unpack_from(body)
        members = orjson.loads(body[_LENGTH.size : _LENGTH.size + length])
        writes = body[_LENGTH.size + length :]
        if read_header(writes)[0] is not EntryKind.WRITES:
            raise ChunkRefused("a chunk carries writes and nothing else")
        return Chunk(
            str(members["transfer"]),
            int(members["sequence"]),
            int(members["until"]),
            int(members["timestamp"]),
            decode_writes(writes),
            partition_state.from_json(members["state"].encode()),
            _message_of(members["message"]),
            str(members["sender"]),
            int(members["size_bytes"]),
            str(members.get("secret", "")),
            bool(members["has_second_copy"]),
        )
    except ChunkRefused:
        raise
    except (struct.error, ValueError, KeyError, TypeError, AttributeError) as error:
        raise ChunkRefused(f"no chunk of a snapshot: {error}") from None


def _message_of(encoded: str | None) -> InstallSnapshot | None:
    if encoded is None:
        return None
    message = raft_message_format.decode(base64.b64decode(encoded))
    if not isinstance(message, InstallSnapshot):
        raise ChunkRefused("the last chunk carries another message")
    return message


def content_of(
    store: ItemStore, state: PartitionState, piece_bytes: int
) -> Iterator[list[StoredWrite]]:
    """Yield the stored state of a partition as of now, in pieces. The cursors are opened at once.

    Reading a piece raises item_format.Damaged for a wrong checksum.
    """
    cursors = [
        (family, store.cursor(family, start, end)) for family, start, end in state.content_ranges()
    ]

    def pieces() -> Iterator[list[StoredWrite]]:
        piece: list[StoredWrite] = []
        size = 0
        for family, cursor in cursors:
            for key, value in one_by_one(cursor, most=READ_ENTRIES):
                item_format.check_all(family, [(key, value)])
                piece.append((family, key, value))
                size += len(key) + len(value)
                if size >= piece_bytes:
                    yield piece
                    piece, size = [], 0
        yield piece

    return pieces()


async def send_snapshot(
    links: Links,
    node_id: str,
    partition_id: int,
    state: PartitionState,
    timestamp: int,
    content: Iterator[list[StoredWrite]],
    message: InstallSnapshot,
    chunk_bytes: int = 0,
    store: ItemStore | None = None,
    limit: ByteLimit | None = None,
    size_bytes: int = 0,
    secret: str = "",
    *,
    has_second_copy: bool = False,
) -> bool:
    """Send a snapshot chunk by chunk. Return whether the receiver has confirmed all of it.

    A chunk takes pieces of `content` until it has `chunk_bytes`. What `content` reads of `store` is
    loaded before. Raises StorageDamaged, and what `content` raises for a damaged item.
    """
    members: dict[str, Any] = {
        "transfer": machine.new_uuid().hex,
        "until": message.snapshot.index,
        "timestamp": timestamp,
        "state": partition_state.to_json(state).decode(),
        "message": None,
        "sequence": -1,
        "sender": links.hello.sender_id,
        "size_bytes": size_bytes,
        "has_second_copy": has_second_copy,
    } | ({"secret": secret} if secret else {})
    pieces, code = _Pieces(state, content, store), OperationCode.SNAPSHOT_CHUNK
    try:
        await pieces.read_next()
        while members["message"] is None:
            members["sequence"] += 1
            writes = await pieces.take(chunk_bytes)
            if pieces.next is None:
                members["message"] = base64.b64encode(raft_message_format.encode(message)).decode()
            chunk = encode_chunk(members, writes)
            if limit is not None:
                await limit.take(len(chunk))
            if await ask(links, node_id, partition_id, code, chunk, CHUNK_SECONDS_MAX) == ALL_HERE:
                break
    except StorageDamaged:
        raise
    except (StorageFailed, TransferFailed) as error:
        logger.warning(
            "snapshot of partition %d for node %s broke off: %s", partition_id, node_id, error
        )
        return False
    return True


class _Pieces:
    """Reads a snapshot's content in the scheduler's slices. Its methods raise StorageFailed."""

    def __init__(
        self, state: PartitionState, content: Iterator[list[StoredWrite]], store: ItemStore | None
    ) -> None:
        self._content = content
        self._loading = None if store is None else ReadAhead(store)
        self._rest: list[OwnedRange] = [*state.content_ranges()]
        self.next: list[StoredWrite] | None = None  # read early, to know which chunk is last

    async def take(self, chunk_bytes: int) -> list[StoredWrite]:
        """Join pieces until they have `chunk_bytes`, or none is left."""
        writes: list[StoredWrite] = []
        size = 0
        while (piece := self.next) is not None:
            writes += piece
            size += size_of(piece)
            await self.read_next()
            if size >= chunk_bytes:
                break
        return writes

    async def read_next(self) -> None:
        if self._loading is not None:
            if self.next:
                self._loading.note(size_of(self.next))
                self._rest = behind(self._rest, *self.next[-1][:2])
            await self._loading.load(*self._rest)
        await running_scheduler().give_way(WorkClass.REPAIR, len(self.next or ()))
        self.next = next(self._content, None)
