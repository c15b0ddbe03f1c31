"""What all vector indexes of a process share: its memory, threads and files."""

from __future__ import annotations

import math
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Final, Protocol

from stator_core.exposition import Family, one
from stator_node.features.vectors.graph_files import GraphFiles, Hashes, unlimited_room
from stator_node.features.vectors.threads import Threads
from stator_node.interfaces import Clock

QUICKLY_LOADED_BYTES: Final = 4 << 20
UNUSED_SECONDS: Final = 60.0  # What is larger gives way only after so long without a search.
NEVER: Final = -math.inf


class Loaded(Protocol):
    """What the memory needs to know of a `loaded_range.LoadedRange`."""

    searched_at: float

    def counts(self) -> tuple[int, int]:
        """Return the number of its vectors, and how many of them wait for a graph."""

    def close(self) -> None: ...


class VectorMemory:
    def __init__(
        self,
        bytes_max: int,
        folder: Path | None,
        clock: Clock,
        room_bytes: Callable[[], int] = unlimited_room,
    ) -> None:
        self.bytes_max = bytes_max
        self.clock = clock
        self.threads = Threads()
        self.files = GraphFiles(folder, room_bytes)
        self.refusals = 0
        self._sizes: dict[Loaded, int] = {}  # the one that was searched last is last
        self._bytes = 0

    def searched(self, loaded: Loaded) -> None:
        loaded.searched_at = self.clock.monotonic()
        self._sizes[loaded] = self._sizes.pop(loaded, 0)

    def resize(self, loaded: Loaded, size: int) -> bool:
        """Set a range's size, and return whether it fits.

        Other ranges are closed to make room, unless this one was never searched.
        """
        growth = size - self._sizes.get(loaded, 0)
        self._sizes[loaded] = size
        self._bytes += growth
        while growth > 0 and self._bytes > self.bytes_max:
            other = None if loaded.searched_at == NEVER else self._least_needed(loaded)
            if other is None:
                return False
            other.close()
        return True

    def release(self, loaded: Loaded) -> None:
        self._bytes -= self._sizes.pop(loaded, 0)

    def keep_files(self, held: Sequence[Hashes]) -> None:
        self.threads.later(partial(self.files.keep_only, held))

    def _least_needed(self, but: Loaded) -> Loaded | None:
        unused_since = self.clock.monotonic() - UNUSED_SECONDS
        for loaded, size in self._sizes.items():
            if loaded is not but:
                if size <= QUICKLY_LOADED_BYTES or loaded.searched_at <= unused_since:
                    return loaded
        return None

    def families(self) -> Iterator[Family]:
        counts = [each.counts() for each in self._sizes]
        for name, said, value in (
            ("memory_bytes", "bytes of the vectors and graphs in memory", self._bytes),
            ("memory_limit_bytes", "bytes that they may take", self.bytes_max),
            ("loaded", "vectors in memory", sum(each[0] for each in counts)),
            ("awaiting_graph", "those that wait for a graph", sum(it[1] for it in counts)),
        ):
            yield Family(f"stator_vectors_{name}", "gauge", said, one(value))
        said = "searches that were refused because their vectors do not fit in memory"
        yield Family("stator_vectors_refused_total", "counter", said, one(self.refusals))
