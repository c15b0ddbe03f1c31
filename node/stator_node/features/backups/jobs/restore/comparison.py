"""Compares a restored table with its source as it was, while the source takes writes.

Both are scanned side by side in the order of their keys, and what differs is set aside. If the
source's item was written since the restored moment, it counts as its first change found it. So no
item is left out, however busy the table is. Called by `rehearsals.py`.
"""

from __future__ import annotations

from binascii import hexlify, unhexlify
from collections.abc import AsyncIterator, Iterator
from dataclasses import dataclass, replace
from typing import IO, Any

import orjson
from xxhash import xxh3_128_intdigest

from stator_core.engine.scheduling import WorkClass
from stator_core.model.keys import keys
from stator_core.model.tables.table import Table
from stator_node.features.backups.archive.reading.changed_items import Changed
from stator_node.interfaces import ScratchCipher
from stator_node.scheduler import running_scheduler

Items = AsyncIterator[dict[str, Any]]
ABSENT = 0  # the digest of no item
END = b"\xff" * 5  # above every stored key


@dataclass(slots=True)
class ComparisonCounts:
    """The counts and digests of a comparison. A table's digest is the XOR of its items' digests."""

    items: int = 0  # of the restored table
    source: int = ABSENT
    restored: int = ABSENT
    written_since: int = 0
    differing: int = 0

    def add(self, source: int, restored: int) -> None:
        self.items += restored != ABSENT
        self.source ^= source
        self.restored ^= restored
        self.differing += source != restored


class Comparison:
    """One comparison. `aside` is an empty file for the differences, whose OSError is passed on."""

    def __init__(
        self, table: Table, aside: IO[bytes], scratch_cipher: ScratchCipher | None = None
    ) -> None:
        self._cipher = scratch_cipher
        self._table = table
        self._aside = aside
        self._counts = ComparisonCounts()

    async def scan(self, source: Items, restored: Items) -> None:
        ours, theirs = await self._next(source), await self._next(restored)
        while (key := min(ours[0], theirs[0])) != END:
            of_source = of_restored = ABSENT
            if ours[0] == key:
                of_source, ours = ours[1], await self._next(source)
            if theirs[0] == key:
                of_restored, theirs = theirs[1], await self._next(restored)
            if of_source == of_restored:
                self._counts.add(of_source, of_restored)
            else:
                line = f"{key.hex()} {of_source} {of_restored}".encode()
                self._aside.write(
                    (hexlify(self._cipher.encrypt(line)) if self._cipher else line) + b"\n"
                )
            await running_scheduler().give_way(WorkClass.JOBS)

    async def judge(self, changes: Iterator[Changed]) -> ComparisonCounts:
        """Judge the differences that the scan has set aside, and return the final counts.

        `changes` are those of the source, from the restored moment until after the scan.
        """
        self._aside.seek(0)
        counts, change = replace(self._counts), next(changes, None)
        for line in self._aside:
            plain = self._cipher.decrypt(unhexlify(line.strip())) if self._cipher else line
            name, *digests = plain.decode().split()
            key, (of_source, of_restored) = bytes.fromhex(name), map(int, digests)
            while change is not None and change.key < key:
                change = next(changes, None)
                await running_scheduler().give_way(WorkClass.JOBS)
            if change is not None and change.key == key:
                of_source = _digest(orjson.loads(change.old)) if change.old else ABSENT
                counts.written_since += 1
            counts.add(of_source, of_restored)
            await running_scheduler().give_way(WorkClass.JOBS)
        return counts

    async def _next(self, items: Items) -> tuple[bytes, int]:
        item = await anext(items, None)
        return (END, ABSENT) if item is None else (keys.item_key(self._table, item), _digest(item))


def _digest(item: dict[str, Any]) -> int:
    return xxh3_128_intdigest(orjson.dumps(item, option=orjson.OPT_SORT_KEYS))
