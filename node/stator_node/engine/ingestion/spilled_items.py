"""Turns unsorted items, or index entries, into runs that do not overlap, through a scratch file.

Items are gathered in buckets by their hash, and written out as a *block* whenever a few megabytes
have come together. A run is some neighbouring buckets of all blocks. So RocksDB need not compact
the table files of these runs. A piece is sorted by whoever makes the file.

    block   for each bucket that has items:  XXH3, 8 bytes | a batch, encrypted if there is a cipher

Invariant: of two items with one key, the later is in the same piece behind the other, or in a later
run. Every method raises OSError where the disk refuses. The worker imports this module.
"""

from __future__ import annotations

import asyncio
import io
import os
from array import array
from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from typing import IO, Final

from xxhash import xxh3_64_digest

from stator_core.engine.ingestion import item_batches
from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.engine.ingestion.sorted_runs import Piece, Run
from stator_core.engine.partitions.state import place_key
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, segment_bounds
from stator_node.engine.storage.staged_files.write_back import is_sync_due
from stator_node.interfaces import ScratchCipher

BUCKETS: Final = 256  # Each has an equal range of hashes, so that is by a hash's first byte.
HELD_BYTES = 8 << 20
_CHECKSUM_BYTES: Final = 8
_BATCHES_IN_A_WRITE: Final = 32


def bucketed(items: Iterable[SizedItem], buckets: int = BUCKETS) -> list[bytes]:
    """Encode items for `add_encoded`. This is all the work per item, so a worker can do it."""
    found: list[list[bytes]] = [[] for _ in range(buckets)]
    encode, at = item_batches.encode_item, IDENTIFIER_BYTES
    for item in items:
        key = item[0]
        found[(key[at] << 8 | key[at + 1]) * buckets >> 16].append(encode(item))
    return [*map(b"".join, found)]


class SpilledItems:
    """Add all items, and then take runs. Once `take_run` returns an empty run, it can be reused."""

    def __init__(
        self,
        identifier: int,
        new_file: Callable[[], IO[bytes]],
        cipher: ScratchCipher | None,
        buckets: int = BUCKETS,
    ) -> None:
        """`buckets` is a power of two, up to 2**16. A worker holds one bucket's items at a time."""
        assert 2**16 % buckets == 0
        self._identifier = identifier
        self._new_file = new_file
        self._file: IO[bytes] | None = None
        self._cipher = cipher
        self._buckets = buckets
        self._held: list[list[bytes]] = [[] for _ in range(buckets)]
        self._clear()

    def _clear(self) -> None:
        self.size = 0  # of the items that were added since none was left
        self._spilled_size = 0
        # Where each block begins in the file, and where its buckets begin and the last one ends.
        self._blocks: list[tuple[int, array[int]]] = []
        self._bucket_bytes = [0] * self._buckets  # in the file, and not taken yet
        self._next_bucket = self._next_block = 0  # to take

    def add_encoded(self, buckets: Sequence[bytes]) -> None:
        """Add items: for each bucket, the joined results of `item_batches.encode_item`."""
        for held, encoded in zip(self._held, buckets, strict=True):
            if encoded:
                held.append(encoded)
        self.size += sum(map(len, buckets))

    async def spill_if_due(self) -> bool:
        """Write the held items to the file if there are enough, and return whether it did."""
        if self.size - self._spilled_size < HELD_BYTES:
            return False
        await asyncio.to_thread(self._spill)
        return True

    async def take_run(self, run_bytes: int) -> Run:
        """Return the next run, of at most about `run_bytes`. It is empty if no item is left."""
        return await asyncio.to_thread(self._take_run, run_bytes)

    def close(self) -> None:
        file, self._file = self._file, None
        if file is not None:
            with suppress(OSError):  # It tries to write the rest of its buffer.
                file.close()

    def _spill(self) -> None:
        self._file = file = self._file or self._new_file()
        start, offsets = file.seek(0, os.SEEK_END), array("I", [0])
        parts: list[bytes] = []
        for bucket, held in enumerate(self._held):
            length = 0
            if held:
                batch = b"".join([item_batches.VERSION, *held])
                stored = self._cipher.encrypt(batch) if self._cipher else batch
                parts += (xxh3_64_digest(stored), stored)
                length = _CHECKSUM_BYTES + len(stored)
                self._bucket_bytes[bucket] += length
                held.clear()
            offsets.append(offsets[-1] + length)
            if parts and (len(parts) >= 2 * _BATCHES_IN_A_WRITE or bucket + 1 == self._buckets):
                _append(file, b"".join(parts))
                parts.clear()
        self._blocks.append((start, offsets))
        self._spilled_size = self.size

    def _take_run(self, room: int) -> Run:
        if self.size > self._spilled_size:
            self._spill()
        buckets, blocks = self._next_part(room)
        batches: dict[int, list[bytes]] = {bucket: [] for bucket in buckets}
        for start, offsets in blocks:
            assert self._file is not None
            first = offsets[buckets.start]
            self._file.seek(start + first)
            content = self._file.read(offsets[buckets.stop] - first)
            for bucket in buckets:
                at, end = offsets[bucket] - first, offsets[bucket + 1] - first
                if at < end:
                    batches[bucket].append(self._batch(content, at, end))
        run = [self._piece(bucket, found) for bucket, found in batches.items() if found]
        if not run:
            self.close()
            self._clear()
        return run

    def _next_part(self, room: int) -> tuple[range, list[tuple[int, array[int]]]]:
        """Return the buckets and blocks of the next run, which count as taken from now on.

        A run ends where a bucket does, or its file would overlap the next one. Only a bucket that
        is larger than a run, as of one large item collection, is taken in parts.
        """
        sizes, first, blocks = self._bucket_bytes, self._next_bucket, self._blocks
        first = end = next(
            (each for each in range(first, self._buckets) if sizes[each]), self._buckets
        )
        if first < self._buckets and (self._next_block or sizes[first] > room):
            begun = block = self._next_block
            while room > 0 and sizes[first]:
                length = blocks[block][1][first + 1] - blocks[block][1][first]
                sizes[first], room, block = sizes[first] - length, room - length, block + 1
            self._next_bucket, self._next_block = first, block if sizes[first] else 0
            return range(first, first + 1), blocks[begun:block]
        while end < self._buckets and sizes[end] <= room:
            room, end = room - sizes[end], end + 1
        self._next_bucket = end
        return range(first, end), blocks

    def _batch(self, content: bytes, at: int, end: int) -> bytes:
        stored = content[at + _CHECKSUM_BYTES : end]
        if not content.startswith(xxh3_64_digest(stored), at):
            raise OSError("a scratch file does not hold what was written to it")
        return self._cipher.decrypt(stored) if self._cipher else stored

    def _piece(self, bucket: int, batches: list[bytes]) -> Piece:
        start, end = (place_key(self._identifier, e) for e in segment_bounds(bucket, self._buckets))
        return Piece(start, end, tuple(batches))


def _append(file: IO[bytes], content: bytes) -> None:
    size_before = file.tell()
    if is_sync_due(size_before, size_before + file.write(content)):
        with suppress(io.UnsupportedOperation):  # The file is in memory.
            os.fsync(file.fileno())
