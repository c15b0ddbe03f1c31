"""Writes one process' bundles, and detects by their names that its data directory has a copy.

A bundle is named by a counter that is saved to disk first, and is created only if it is absent. So
if a name holds changes that another process wrote, the directory was copied. Two histories must not
mix: the writer marks all timelines that it knows as lost, and continues under a new name. Every
turn that writes segments waits for a bundle first, so this check guards segments too.

    archive-bundles   in the family "meta": a `Position`, as JSON in the item format. Version 1
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import suppress
from functools import partial
from typing import NamedTuple

import orjson

from stator_core.features.backups.archive import bundles, objects, pool_objects
from stator_core.features.backups.archive.bundles import Bundle, Part
from stator_core.features.backups.archive.schedule import BUNDLE_BYTES
from stator_core.model.formats import item_format
from stator_core.model.formats.object_format import NotRestorable
from stator_node import machine
from stator_node.engine.commit.raft_commit import NotLeading
from stator_node.engine.object_store.bucket import NoSuchObject, ObjectDamaged, Objects
from stator_node.engine.object_store.hedging import hedged
from stator_node.features.backups.archive.writing.packing import packed_in_steps
from stator_node.interfaces import ItemStore, Operation

logger = logging.getLogger(__name__)

VERSION = 1
KEY = b"archive-bundles"

Save = Callable[[Operation], Awaitable[None]]  # durable on return; fails as a write does


class Position(NamedTuple):
    """A directory's writer name and highest bundle number.

    It must not feed the `lost` timelines.
    """

    owner: str
    writer: int
    number: int = 0
    lost: Collection[str] = ()


class Waiting(NamedTuple):
    """An archiver that waits for a bundle. It has no `part` if it is about to write segments."""

    timeline: str
    part: Part | None
    has_changes: bool
    stored: asyncio.Future[None]


class BundleWriter:
    """Writes the bundles of one process.

    `timelines` returns the timelines that the process knows to be fed. Raises StoreFailed and
    StorageFailed.
    """

    def __init__(
        self, archive: Objects, store: ItemStore, save: Save, timelines: Callable[[], Iterable[str]]
    ) -> None:
        self.is_checked = False
        self.records_until: Callable[[], int] = int  # Every bundle repeats it.
        self._archive = archive
        self._store = store
        self._save = save
        self._timelines = timelines
        self._run = _drawn()
        self._position = Position("", 0)
        self._is_number_used = True
        self._waiting: list[Waiting] = []
        self._covers: dict[tuple[str, int], Part] = {}  # by timeline and first hash

    @property
    def lost(self) -> Collection[str]:
        return self._position.lost

    @property
    def is_awaited(self) -> bool:
        return bool(self._waiting)

    def add(self, timeline: str, part: Part | None, *, has_changes: bool) -> asyncio.Future[None]:
        """Queue a part. Ends as the next `flush` does; with NotLeading for a lost timeline."""
        stored: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self._waiting.append(Waiting(timeline, part, has_changes, stored))
        return stored

    def add_covers(self, parts: Iterable[Part]) -> None:
        """Queue idle covers. They stay queued until they are stored or replaced by newer ones."""
        self._covers.update(((each.timeline, each.cover.start), each) for each in parts)

    async def flush(self, *, may_write: bool) -> bool:
        """Write what is queued, and return whether a bundle was written.

        The first call looks for bundles of a copy, even if it may not write.
        """
        try:
            await self._check()
            if self._covers:
                known = set(self._timelines())
                self._covers = {key: it for key, it in self._covers.items() if it.timeline in known}
            left = len(self._waiting)
            if not (may_write and (left or self._covers)):
                return False
            while left := left - await self._write(self._waiting[:left]):
                pass
        except Exception as error:
            self._end(len(self._waiting), error)
            raise
        return True

    async def _check(self) -> None:
        known = list(self._timelines())
        if not self.is_checked:
            self._position = position = self._read()
            if position.owner:
                await self._pass_later(position)
        # Save the name before the first bundle, so that any later copy of the directory shares it.
        if known and (owner := known[0].partition("/")[0]) != self._position.owner:
            await self._move_to(Position(owner, _drawn()))
        if self.lost:
            known = list(self._timelines())
            self._position = self._position._replace(lost=[it for it in self.lost if it in known])
        self.is_checked = True

    async def _pass_later(self, own: Position) -> None:
        listed = await self._archive.listed(bundles.bundles_by(own.owner, own.writer))
        for _, number in objects.numbers_in(each.name for each in listed):
            if number > own.number:
                await self._pass(bundles.bundle_name(own.owner, own.writer, number))
                if self._position.writer != own.writer:
                    return
                self._position = own._replace(number=number)

    async def _write(self, waiting: list[Waiting]) -> int:
        """Write one bundle for as many of the waiting as fit, and return their number."""
        size, taken, covers = 0, list[Waiting](), dict(self._covers)
        for each in waiting:
            if size >= BUNDLE_BYTES:
                break
            size += sum(len(value) for _, value in each.part.records) if each.part else 0
            taken.append(each)
        parts = [*(each.part for each in taken if each.part), *covers.values()]
        of_records = pool_objects.records_covers(self._position.owner, self.records_until())
        parts += [Part(name, each) for name, its in of_records.items() for each in its]
        has_changes = any(each.has_changes for each in taken)
        while not await self._create(parts, has_changes=has_changes):
            pass
        self._covers = {key: it for key, it in self._covers.items() if covers.get(key) is not it}
        self._end(len(taken), None)
        return len(taken)

    async def _create(self, parts: list[Part], *, has_changes: bool) -> bool:
        """Create the next bundle. Return False if its name holds other content.

        After a failure the same number is tried again, so that a copy finds no free name among this
        directory's bundles.
        """
        if self._is_number_used:
            await self._move_to(self._position._replace(number=self._position.number + 1))
            self._is_number_used = False
        name = bundles.bundle_name(*self._position[:3])
        kept = [each for each in parts if each.timeline not in self.lost]
        bundle = Bundle(self._run, has_changes, kept)
        records = (each for part in kept for each in part.records)
        content = bundles.encode_bundle(name, bundle, await packed_in_steps(records))
        create = partial(self._archive.create, name, content)
        is_stored = await hedged(create, len(content))
        is_stored = is_stored or await self._pass(name) == content
        self._is_number_used = True
        return is_stored

    async def _pass(self, name: str) -> bytes:
        """Return an existing bundle's bytes. If it reveals a copy, mark all timelines as lost."""
        stored, is_harmless = b"", False
        try:
            stored = await self._archive.get(name)
            found = bundles.read_bundle(name, stored)
            is_harmless = found.run == self._run or not found.has_changes
        except NoSuchObject:
            is_harmless = True  # It was compacted, so the segments will reveal a copy.
        except (ObjectDamaged, NotRestorable) as error:
            logger.error("%s", error)
        if not is_harmless:
            logger.error("%s has changes that this data directory has not had: it is a copy", name)
            lost = list(self._timelines())
            await self._move_to(Position(self._position.owner, _drawn(), lost=lost))
        return stored

    def _end(self, count: int, error: Exception | None) -> None:
        ended, self._waiting = self._waiting[:count], self._waiting[count:]
        for each in ended:
            if each.stored.done():
                continue
            if failure := error or (NotLeading() if each.timeline in self.lost else None):
                each.stored.set_exception(failure)
            else:
                each.stored.set_result(None)

    def _read(self) -> Position:
        """Load the position. If it is unreadable, start again: segments still reveal a copy."""
        if (stored := self._store.get_from("meta", KEY)) is not None:
            with suppress(item_format.Damaged):
                members = orjson.loads(item_format.payload_of(KEY, stored))
                if members.pop("version") == VERSION:
                    return Position(**members)
        return Position("", 0)

    async def _move_to(self, position: Position) -> None:
        payload = orjson.dumps({"version": VERSION, **position._asdict()})
        await self._save(("meta", KEY, item_format.encode_record(KEY, payload)))
        self._position = position


def _drawn() -> int:
    return machine.new_uuid().int & (2**62 - 1)
