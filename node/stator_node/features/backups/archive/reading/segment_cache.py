"""Keeps the small segments of a moment that is about to be restored, so that they are read once.

A restore walks its segments three times: to try the keys, to verify its retained point, and to
copy. Each restore begins with an empty cache, so an earlier one cannot hide damage in the store.
"""

from __future__ import annotations

import asyncio

from stator_core.features.backups.archive.timelines import Moment

SEGMENT_BYTES_MAX = 64 << 10  # For a larger one the request is the lesser cost.
MOMENT_BYTES_MAX = 4 << 20
MOMENTS_MAX = 4
KEPT_SECONDS = 120.0


class CachedSegments:
    """The segments of one moment, by name."""

    def __init__(self, bytes_max: int = 0) -> None:
        self.contents: dict[str, bytes] = {}
        self._free_bytes = bytes_max

    def add(self, name: str, content: bytes) -> None:
        size = len(name) + len(content)
        if name not in self.contents and size <= min(SEGMENT_BYTES_MAX, self._free_bytes):
            self.contents[name] = content
            self._free_bytes -= size


class SegmentCache:
    """The cached segments of a few moments, which the readers of one process share."""

    def __init__(self) -> None:
        self._moments: dict[Moment, CachedSegments] = {}

    def begin(self, moment: Moment) -> None:
        """Keep this moment's segments from now on, if need be in place of the oldest moment's."""
        self._moments[moment] = CachedSegments(MOMENT_BYTES_MAX)
        if len(self._moments) > MOMENTS_MAX:
            del self._moments[next(iter(self._moments))]
        asyncio.get_running_loop().call_later(KEPT_SECONDS, self._moments.pop, moment, None)

    def of(self, moment: Moment) -> CachedSegments:
        return self._moments.get(moment) or CachedSegments()
