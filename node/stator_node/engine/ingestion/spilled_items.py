"""Turns unsorted items, or index entries, into runs of bounded size, through a scratch file.

Items are gathered in buckets by their hash, and written out whenever a few megabytes have come
together. Read back bucket by bucket, they give runs that each cover a small part of the table, so
a partition gets few and large table files. A piece is sorted by whoever makes the file.

Invariant: of two items with one key, the later is in the same piece behind the other, or in a later
run. Every method raises OSError where the disk refuses.
"""

from __future__ import annotations

import asyncio
import os
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import suppress
from typing import IO, Final

from xxhash import xxh3_64_intdigest

from stator_core.engine.ingestion import item_batches
from stator_core.engine.ingestion.item_batches import SizedItem
from stator_core.engine.ingestion.sorted_runs import Piece, Run
from stator_core.engine.partitions.state import place_key
from stator_core.model.keys.key_format import IDENTIFIER_BYTES, segment_bounds
from stator_node.interfaces import ScratchCipher

BUCKETS: Final = 256  # by the first byte of the hash
HELD_BYTES = 4 << 20


class SpilledItems:
    def __init__(
        self, identifier: int, new_file: Callable[[], IO[bytes]], cipher: ScratchCipher | None
    ) -> None:
        self._identifier = identifier
        self._new_file = new_file
        self._file: IO[bytes] | None = None
        self._cipher = cipher
        self._held: list[list[bytes]] = [[] for _ in range(BUCKETS)]
        self._spilled_size = 0
        # Of each bucket's batches of `item_batches.py`: their offsets, lengths and checksums.
        self._places: list[deque[tuple[int, int, int]]] = [deque() for _ in range(BUCKETS)]
        self.size = 0  # of the items that were added since none was left

    def add(self, item: SizedItem) -> None:
        encoded = item_batches.encode_item(item)
        self._held[item[0][IDENTIFIER_BYTES]].append(encoded)
        self.size += len(encoded)

    def add_encoded(self, buckets: Sequence[bytes]) -> None:
        """For each bucket, `item_batches.encode_item` of some items, joined."""
        for held, encoded in zip(self._held, buckets, strict=True):
            if encoded:
                held.append(encoded)
                self.size += len(encoded)

    async def spill_if_due(self) -> bool:
        """Returns whether it has written."""
        if self.size - self._spilled_size < HELD_BYTES:
            return False
        await asyncio.to_thread(self._spill)
        return True

    async def take_run(self, run_bytes: int) -> Run:
        """The next run, which ends as soon as it has so many bytes. Empty: no item is left."""
        return await asyncio.to_thread(self._take_run, run_bytes)

    def close(self) -> None:
        file, self._file = self._file, None
        if file is not None:
            with suppress(OSError):  # It tries to write the rest of its buffer.
                file.close()

    def _spill(self) -> IO[bytes]:
        self._file = file = self._file or self._new_file()
        offset = file.seek(0, os.SEEK_END)
        for held, places in zip(self._held, self._places, strict=True):
            if held:
                batch = b"".join([item_batches.VERSION, *held])
                stored = self._cipher.encrypt(batch) if self._cipher else batch
                places.append((offset, len(stored), xxh3_64_intdigest(stored)))
                offset += file.write(stored)
                held.clear()
        self._spilled_size = self.size
        return file

    def _take_run(self, room: int) -> Run:
        file, run = self._spill(), []
        for bucket, places in enumerate(self._places):
            batches = []
            while places and room > 0:
                offset, length, checksum = places.popleft()
                file.seek(offset)
                if xxh3_64_intdigest(batch := file.read(length)) != checksum:
                    raise OSError("a scratch file does not hold what was written to it")
                batches.append(self._cipher.decrypt(batch) if self._cipher else batch)
                room -= length
            if batches:
                start, end = (
                    place_key(self._identifier, e) for e in segment_bounds(bucket, BUCKETS)
                )
                run.append(Piece(start, end, tuple(batches)))
        if not run:
            self.close()
            self.size = self._spilled_size = 0
        return run
