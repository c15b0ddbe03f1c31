"""The vectors of a range of an index's hashes, in memory: loaded, kept up, merged and saved.

A range is all that a partition holds of an index, or one HASH value of it. The event loop reads
entries and notes writes. Threads do the rest, on parts that never change. Invariant: once it is
loaded, a search sees every write that was noted before it.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from stator_core.engine.partitions.state import place_key
from stator_core.engine.scheduling import WorkClass
from stator_core.model.tables.table import VectorDefinition
from stator_node import periodic
from stator_node.engine.commit.sliced_walk import ENTRY_STEPS
from stator_node.engine.commit.storage_errors import STORAGE_ERRORS
from stator_node.engine.storage.worker.range_walks import LoadedSlices, slices
from stator_node.features.vectors.graph_files import Hashes
from stator_node.features.vectors.memory import NEVER, VectorMemory
from stator_node.features.vectors.rows import Row, entry_of, row_of
from stator_node.interfaces import ItemStore, KeyRange
from stator_node.scheduler import running_scheduler

if TYPE_CHECKING:
    from stator_node.features.vectors.arrays.links import Links
    from stator_node.features.vectors.arrays.parts import Part

logger = logging.getLogger(__name__)

CHANGES_MAX: Final = 64  # So many changes are noted before they become a part.
PAGE_ENTRIES: Final = 8  # So many entries are read without a pause.
OWN_BYTES: Final = 4_096  # of a range without vectors
REST_SECONDS: Final = 1.0  # without a write
SEARCHED_SECONDS: Final = 10.0  # so long after a search, more are expected
UNSAVED_SHARE: Final = 0.1  # A graph is saved again when this share of its nodes is new.


class NoMemory(Exception):
    """The range does not fit beside the others."""


class GivenUp(Exception):
    """Nobody wants the graph any more."""


class LoadedRange:
    """The vectors of one range.

    `settled` is set once it is loaded or closed. `failure` says why it closed by itself.
    """

    def __init__(
        self,
        memory: VectorMemory,
        definition: VectorDefinition,
        hashes: Hashes,
        on_closed: Callable[[LoadedRange], None],
    ) -> None:
        self._memory = memory
        self._definition = definition
        self._on_closed = on_closed
        self.hashes = hashes
        self.settled = asyncio.Event()
        self.is_closed = False
        self.failure: Exception | None = None
        self.began_at = memory.clock.monotonic()
        self.searched_at = NEVER
        self.writes = 0  # that were noted
        self._parts: list[Part] = []
        self._changes: dict[bytes, Row | None] = {}
        self._written: set[bytes] | None = set()  # while it is loaded: these keys' rows are old
        self._written_at = NEVER
        self._rest: asyncio.TimerHandle | None = None
        self._tasks: dict[str, asyncio.Task[None]] = {}  # by their work
        self._in_build: set[int] = set()  # ids of the `keys` of parts
        self._unsaved = 0  # rows of the graph

    def load(self, store: ItemStore) -> None:
        """Begin to load the range. From this turn on, all writes of its entries must be noted."""
        self._start("load", self._load(store))

    def take_from(self, whole: LoadedRange) -> bool:
        """Take this range's rows from `whole` after a split, instead of loading them.

        Return False if `whole` is not fully loaded.
        """
        if whole._written is not None:
            return False
        self._parts = [each.within(*self.hashes[1:]) for each in whole._parts]
        start, end = self._bounds()
        self._changes = {key: row for key, row in whole._changes.items() if start <= key < end}
        self._written, self.searched_at = None, whole.searched_at
        self.settled.set()
        self._rest = asyncio.get_running_loop().call_later(0, self._at_rest)
        return True

    def note(self, key: bytes, stored: bytes | None) -> None:
        """Note that an entry was written or removed."""
        try:
            row = None if stored is None else row_of(self._definition, key, entry_of(key, stored))
        except Exception as error:  # noqa: BLE001  # It must not stop the replica that applies.
            self._fail(error)
            return
        self.writes += 1
        self._changes[key], self._written_at = row, self._memory.clock.monotonic()
        if self._written is not None:
            self._written.add(key)
        elif len(self._changes) >= CHANGES_MAX:
            self.parts()
        if self._rest is None and not self.is_closed:
            self._rest = asyncio.get_running_loop().call_later(REST_SECONDS, self._at_rest)

    def parts(self) -> list[Part]:
        """Return the parts with all noted writes in them.

        The range may close for want of memory.
        """
        if self._changes:
            from stator_node.features.vectors.arrays.parts import changed

            changes, self._changes = self._changes, {}
            self._hold(changed(self._definition, self._parts, changes))
        return self._parts

    def counts(self) -> tuple[int, int]:
        rows = sum(each.alive_count for each in self._parts)
        plain = sum(each.alive_count for each in self._parts if each.graph is None)
        return rows, plain if self._in_build or self._written is not None else 0

    def close(self) -> None:
        if self.is_closed:
            return
        self.is_closed, self._parts, self._changes = True, [], {}
        for each in (self._rest, *self._tasks.values()):
            if each is not None:
                each.cancel()
        self._memory.release(self)
        self.settled.set()
        self._on_closed(self)

    def _bounds(self) -> tuple[bytes, bytes]:
        identifier, start, end = self.hashes
        return place_key(identifier, start), place_key(identifier, end)

    async def _load(self, store: ItemStore) -> None:
        await self._memory.threads.import_libraries()
        scheduler, written = running_scheduler(), self._written
        assert written is not None
        # No cursor lives between two pages: it would keep the database from reopening.
        walked: KeyRange = "items", *self._bounds()
        pages = LoadedSlices(store, walked, slices(store, walked, PAGE_ENTRIES))
        while page := await pages.next(WorkClass.FEEDS, 0):
            for key, stored in page:
                if key not in written:
                    self._changes[key] = row_of(self._definition, key, entry_of(key, stored))
                if len(self._changes) >= CHANGES_MAX:
                    self.parts()
                if self.is_closed:
                    return
                await scheduler.give_way(WorkClass.FEEDS, ENTRY_STEPS)
        self._written = None
        self._hold(self.parts())
        self.settled.set()

    @periodic.timer
    def _at_rest(self) -> None:
        self._rest = None
        left = self._written_at + REST_SECONDS - self._memory.clock.monotonic()
        if left > 0:
            self._rest = asyncio.get_running_loop().call_later(left, self._at_rest)
        elif self._written is None:
            self._hold(self.parts())

    def _hold(self, parts: list[Part]) -> None:
        """Make these the range's parts, and begin the merges that they need."""
        from stator_node.features.vectors.arrays import merging

        if self.is_closed:
            return
        self._parts = parts
        if not self._memory.resize(self, OWN_BYTES + sum(each.size_bytes for each in parts)):
            self._fail(NoMemory())
        if self.is_closed or "join" in self._tasks:
            return
        may_build = self._written is None and "build" not in self._tasks
        if may_build and merging.needs_graph(self._definition, parts, is_at_rest=not self._rest):
            self._in_build = {id(each.keys) for each in parts}
            self._start("build", self._build(parts))
        elif some := merging.to_join([it for it in parts if id(it.keys) not in self._in_build]):
            self._start("join", self._join(some))

    async def _join(self, parts: list[Part]) -> None:
        from stator_node.features.vectors.arrays import merging

        merged = await self._memory.threads.run(partial(merging.joined, parts))
        self._parts = merged.as_now(self._parts)

    async def _build(self, parts: list[Part]) -> None:
        from stator_node.features.vectors.arrays import merging

        threads = self._memory.threads
        build = partial(merging.with_graph, self._definition, parts, self._saved, self._run_step)
        merged = await threads.build(build)
        self._parts, self._in_build = merged.as_now(self._parts), set()
        part, self._unsaved = merged.part, self._unsaved + merged.linked
        del merged, build, parts  # The old graph's memory is free during the save.
        if part.graph is not None and self._unsaved >= UNSAVED_SHARE * len(part):
            self._unsaved = 0
            await threads.build(partial(self._save, part))

    def _run_step(self, step: Callable[[], None]) -> None:
        """Run a step in the build's thread, or on an idle core unless it is urgent.

        It is urgent while searches score many rows one by one.
        """
        from stator_node.features.vectors.arrays.parts import exact_rows

        if self.is_closed:
            raise GivenUp
        is_searched = self._memory.clock.monotonic() - self.searched_at < SEARCHED_SECONDS
        if is_searched and self.counts()[1] > exact_rows(self._definition):
            step()
        else:
            self._memory.threads.when_idle(step)

    def _saved(self) -> Links | None:
        from stator_node.features.vectors.arrays import links

        content = self._memory.files.read(self.hashes)
        try:
            return None if content is None else links.decode(content)
        except links.LinksDamaged as error:
            name = self.hashes.file_name
            logger.warning("the saved graph vectors/%s is rebuilt: %s", name, error)
            return None

    def _save(self, part: Part) -> None:
        from stator_node.features.vectors.arrays import links, merging

        self._memory.files.write(self.hashes, links.encode(merging.links_of(part)))

    def _start(self, name: str, work: Coroutine[Any, Any, None]) -> None:
        def ended(task: asyncio.Task[None]) -> None:
            del self._tasks[name]
            if task.cancelled():
                return
            if isinstance(error := task.exception(), Exception):
                self._fail(error)
            else:
                self._hold(self._parts)

        self._tasks[name] = asyncio.get_running_loop().create_task(work)
        self._tasks[name].add_done_callback(ended)

    def _fail(self, error: Exception) -> None:
        if not isinstance(error, (NoMemory, *STORAGE_ERRORS)):
            logger.error("vectors of index %d are dropped", self.hashes.identifier, exc_info=error)
        self.failure = error
        self.close()
