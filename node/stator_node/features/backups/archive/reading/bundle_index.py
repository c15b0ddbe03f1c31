"""Indexes one owner's bundles by timeline, and reads a timeline's changes from them.

The pool's watermark, which takes over the idle covers of deleted bundles, is read here too.
Everything raises StoreFailed. Invariant: a cover is returned only if its changes could be read.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable, Iterable
from dataclasses import dataclass, field
from itertools import islice
from typing import NamedTuple

from stator_core.engine.partitions.archive_coverage import Cover, Covers
from stator_core.features.backups.archive import bundles, pool_objects
from stator_core.features.backups.archive.bundles import Part
from stator_core.features.backups.archive.schedule import BUNDLE_BYTES, PART_BYTES
from stator_core.model.formats.object_format import NotRestorable
from stator_node.engine.object_store.bucket import NoSuchObject, ObjectDamaged, ReadableObjects
from stator_node.features.backups.archive.reading.listing import numbers_under

GETS_AT_ONCE = 8
BYTES_AT_ONCE = 48 << 20  # judged by the largest bundle so far, and at first by a full one

Take = Callable[[str, Part], Awaitable[None]]  # with the name of its bundle


class Source(NamedTuple):
    """A partition while it had the hashes [start, end)."""

    partition_id: int
    start: int
    end: int


@dataclass
class Bundled:
    """What the bundles hold of one timeline."""

    idle: Covers = field(default_factory=Covers)  # the covers of parts without changes
    changed: Covers = field(default_factory=Covers)
    names: dict[Source, list[str]] = field(default_factory=dict)
    sizes: dict[int, int] = field(default_factory=dict)  # by partition

    @property
    def covers(self) -> list[Cover]:
        return [*self.idle.joined, *self.changed.joined]


class BundleIndex:
    """Reads each bundle's index once for all timelines. `damaged` has the errors of bad ones."""

    def __init__(self, store: ReadableObjects, owner: str) -> None:
        self._store = store
        self._owner = owner
        self._reading = asyncio.Lock()
        self._largest_bytes = 0
        self._read: set[str] = set()
        self._timelines: dict[str, Bundled] = defaultdict(Bundled)
        self.damaged: list[str] = []

    async def read(
        self,
        timeline: str,
        take: Take | None = None,
        is_wanted: Callable[[Source], bool] = lambda _: True,
    ) -> Bundled:
        """Return what the bundles hold of a timeline now.

        `take` gets the wanted parts that have changes, in any order, and maybe twice.
        """

        async def offer(name: str, parts: Iterable[Part]) -> None:
            for part in parts:
                if take and part.timeline == timeline and part.records and is_wanted(_source(part)):
                    await take(name, part)

        async with self._reading:
            while True:
                names = await self._listed()
                # The covers of a deleted bundle would promise changes that `take` cannot get.
                if not self._read.issubset(names):
                    self._forget()
                known = self._timelines[timeline].names.items() if take else ()
                again = {name for source, its in known if is_wanted(source) for name in its}
                self.damaged = []
                if await self._get([n for n in names if n in again or n not in self._read], offer):
                    return self._timelines[timeline]
                self._forget()

    async def _listed(self) -> list[str]:
        numbers = await numbers_under(self._store, bundles.bundles_of(self._owner))
        return [bundles.bundle_name(self._owner, *each) for each in dict.fromkeys(numbers)]

    async def _get(
        self, names: list[str], offer: Callable[[str, Iterable[Part]], Awaitable[None]]
    ) -> bool:
        """Read and index these bundles. Return False if one that was indexed is gone or damaged."""
        left = iter(names)
        while some := list(islice(left, self._gets_at_once())):
            for name, parts in zip(
                some, await asyncio.gather(*map(self._parts, some)), strict=True
            ):
                if parts is None and name in self._read:
                    return False
                if parts is not None:
                    await offer(name, parts)
                    if name not in self._read:
                        self._add(name, parts)
        return True

    def _gets_at_once(self) -> int:
        expected_bytes = self._largest_bytes or BUNDLE_BYTES + PART_BYTES
        return max(1, min(GETS_AT_ONCE, BYTES_AT_ONCE // expected_bytes))

    async def _parts(self, name: str) -> Iterable[Part] | None:
        try:
            stored = await self._store.get(name)
            self._largest_bytes = max(self._largest_bytes, len(stored))
            return bundles.read_bundle(name, stored).parts
        except NoSuchObject:
            return None  # Segments have its changes by now.
        except (ObjectDamaged, NotRestorable) as error:
            self.damaged.append(str(error))
            return None

    def _add(self, name: str, parts: Iterable[Part]) -> None:
        self._read.add(name)
        for part in parts:
            its = self._timelines[part.timeline]
            (its.changed if part.records else its.idle).add(part.cover)
            if part.records:
                its.names.setdefault(_source(part), []).append(name)
                size = sum(len(value) for _, value in part.records)
                its.sizes[part.partition_id] = its.sizes.get(part.partition_id, 0) + size

    def _forget(self) -> None:
        self._read, self._timelines = set(), defaultdict(Bundled)


async def stored_watermark(store: ReadableObjects, owner: str) -> dict[str, list[Cover]]:
    """Return the pool's watermark by timeline. A damaged one is empty, and shortens windows."""
    try:
        stored = await store.get(pool_objects.watermark_name(owner))
        return pool_objects.read_watermark(owner, stored)
    except NoSuchObject, ObjectDamaged, NotRestorable:
        return {}


def _source(part: Part) -> Source:
    return Source(part.partition_id, part.cover.start, part.cover.end)
