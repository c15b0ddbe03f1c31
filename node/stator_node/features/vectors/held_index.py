"""What one replica holds of a vector index, and a search of it.

An index without a HASH element is one range, loaded from the start. One with it has a range for
each HASH value that was searched lately. Memory gives only candidates: each result is read from the
store, so none is an entry that is not there or does not meet the condition.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Final

from stator_core.errors import LimitExceededException, ServiceUnavailable
from stator_core.features.vectors.condition import matches
from stator_core.features.vectors.search import Search
from stator_core.model.keys.key_format import hash_of
from stator_core.model.tables.table import Index
from stator_core.model.values.item import Item
from stator_node.engine.disk_reads import background
from stator_node.features.vectors import rows
from stator_node.features.vectors.graph_files import Hashes
from stator_node.features.vectors.loaded_range import LoadedRange, NoMemory
from stator_node.features.vectors.memory import NEVER, VectorMemory
from stator_node.interfaces import ItemStore, Operation

if TYPE_CHECKING:
    from stator_node.features.vectors.arrays.parts import Candidate

LOADING_SECONDS: Final = 2.5  # a search waits so long for its range
# A single process has no other replica to ask, and its first import of NumPy can take seconds.
LOADING_ALONE_SECONDS: Final = 15.0
NO_MEMORY_SECONDS: Final = 30.0  # until a range that did not fit is tried again
SPARE_CANDIDATES: Final = 6  # for those that are deleted while a search runs


class HeldIndex:
    """A replica's vectors in memory.

    Its owner must tell it of every write to its entries, or else close it.
    """

    def __init__(
        self, memory: VectorMemory, store: ItemStore, index: Index, start: int, end: int
    ) -> None:
        assert index.vector is not None
        self._memory = memory
        self._store = store
        self._index = index
        self._definition = index.vector
        self._is_hashed = index.vector.hash_name is not None
        self._ranges: dict[int, LoadedRange] = {}  # by their first hash
        self._too_large_until: dict[int, float] = {}  # likewise
        self.hashes = Hashes(index.identifier, start, end)
        self.is_closed = False

    def load(self) -> None:
        """Begin to load what every search will need."""
        if not self._is_hashed:
            self._range_at(self.hashes.start)

    def take_from(self, whole: HeldIndex) -> None:
        """Take over what `whole` has loaded of these hashes. Its partition has just been split."""
        for start, loaded in whole._ranges.items():
            if not self._is_hashed or self.hashes.covers(loaded.hashes):
                own = self._new_range(start if self._is_hashed else self.hashes.start)
                if not own.take_from(loaded):
                    own.close()

    def stored(self, operations: Iterable[Operation]) -> None:
        """Note stored writes. Those of the family `items` must all be entries of this index."""
        ranges, start = self._ranges, self.hashes.start
        for family, key, value in operations if ranges else ():
            if family == "items":
                if loaded := ranges.get(hash_of(key) if self._is_hashed else start):
                    loaded.note(key, value)

    def close(self) -> None:
        self.is_closed = True
        for loaded in tuple(self._ranges.values()):
            loaded.close()

    async def search(self, search: Search, *, has_peers: bool = False) -> Callable[[], bytes]:
        """Search, and return a function that reads the results from the store.

        Call that only while this index is not closed. With `has_peers` another replica may be
        asked, so the search waits only at the beginning of a loading. Both raise DynamoDBError,
        Damaged and StorageFailed.
        """
        start = search.start if self._is_hashed else self.hashes.start
        loaded = await self._loaded(start, has_peers=has_peers)
        from stator_node.features.vectors.arrays import parts

        held = loaded.parts()
        self._check_open(loaded)
        places = (
            None if (search.start, search.end) == loaded.hashes[1:] else (search.start, search.end)
        )
        count = search.top_k + SPARE_CANDIDATES
        wanted = parts.Wanted(search.vector, count, search.condition, places)
        work = partial(parts.search, self._definition, held, wanted)
        writes = loaded.writes
        candidates, examined = await self._memory.threads.search(work)
        await background.load(self._store, (("items", key) for key, _, _ in candidates))

        def results() -> bytes:
            is_current = loaded.writes == writes and not loaded.is_closed
            scored = self._entries(search, candidates, is_current=is_current)
            return search.found(self._definition, scored, examined)

        return results

    def _entries(
        self, search: Search, candidates: list[Candidate], *, is_current: bool
    ) -> list[tuple[float, Item]]:
        """Read the candidates' entries, and return them with their scores.

        Unless the candidates are current, some may have another vector by now.
        """
        from stator_node.features.vectors.arrays.parts import score_of

        definition, unchanged = self._definition, 0
        scored: list[tuple[float, Item]] = []
        for key, fingerprint, score in candidates:
            stored = self._store.get(key)
            if stored is None or not matches(search.condition, entry := rows.entry_of(key, stored)):
                continue
            if is_current or rows.fingerprint(definition, key, entry) == fingerprint:
                unchanged += 1
            else:
                vector = rows.row_of(definition, key, entry).vector
                score = score_of(definition, vector, search.vector)
            scored.append((score, entry))
            if unchanged == search.top_k:
                break
        return scored

    async def _loaded(self, start: int, *, has_peers: bool) -> LoadedRange:
        if self._too_large_until.get(start, 0) > self._memory.clock.monotonic():
            raise self._too_large()
        loaded = self._range_at(start)
        self._memory.searched(loaded)
        if not loaded.settled.is_set():
            waited = loaded.searched_at - loaded.began_at
            seconds = LOADING_SECONDS - waited if has_peers else LOADING_ALONE_SECONDS
            with suppress(TimeoutError):
                async with asyncio.timeout(seconds):
                    await loaded.settled.wait()
        self._check_open(loaded)
        return loaded

    def _check_open(self, loaded: LoadedRange) -> None:
        if isinstance(loaded.failure, NoMemory):
            raise self._too_large()
        if loaded.failure is not None:
            raise loaded.failure
        if loaded.is_closed or not loaded.settled.is_set():
            raise ServiceUnavailable(
                f"Vector index {self._index.name} is being loaded into memory; "
                f"{loaded.counts()[0]} vectors are there. Try again."
            )

    def _too_large(self) -> LimitExceededException:
        self._memory.refusals += 1
        return LimitExceededException(
            f"Vector index {self._index.name} does not fit in the {self._memory.bytes_max >> 20} "
            "MiB that a storage node has for all vectors. Give the nodes more memory (--memory), "
            "or add nodes."
        )

    def _range_at(self, start: int) -> LoadedRange:
        loaded = self._ranges.get(start)
        if loaded is None:
            loaded = self._new_range(start)
            loaded.load(self._store)
        return loaded

    def _new_range(self, start: int) -> LoadedRange:
        hashes = (
            self.hashes._replace(start=start, end=start + 1) if self._is_hashed else self.hashes
        )
        loaded = LoadedRange(self._memory, self._definition, hashes, self._closed)
        self._ranges[start] = loaded
        return loaded

    def _closed(self, loaded: LoadedRange) -> None:
        del self._ranges[loaded.hashes.start]
        if isinstance(loaded.failure, NoMemory) and loaded.searched_at != NEVER:
            now, known = self._memory.clock.monotonic(), self._too_large_until
            while known and known[first := next(iter(known))] <= now:
                del known[first]
            known[loaded.hashes.start] = now + NO_MEMORY_SECONDS
