"""The archive manager's interface to a table's partitions, and their answers.

Times are timestamps.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import NamedTuple, Protocol

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.features.backups.archive.objects import Slice
from stator_core.model.tables.table import Table
from stator_node.features.backups.archive.problems import Problem

CoversByTimeline = dict[str, list[Cover]]
CONFIRM_SECONDS = 10.0  # how long `stored_covers` waits for the store


class Checkpoint(NamedTuple):
    """A point in a partition's feed: all changes up to `stamp` are applied.

    Every later change has a greater timestamp, and a commit time above `watermark`.
    """

    stamp: int
    watermark: int


class CheckpointRequest(NamedTuple):
    """The watermark that a timeline's segments should reach, even those of idle partitions."""

    soon: int = 0
    at_once: int = 0


class Progress(NamedTuple):
    """How far the archiver of the hashes [first, last] is."""

    timeline: str
    first: int
    last: int
    watermark: int  # that of its segments
    latest: int  # the watermark with its bundles, or the present if it has nothing to store
    moved: int  # the timestamp up to which the table's other partitions should be archived
    segments: int  # written since the last report
    size: int  # bytes of the changes in those segments
    lag_seconds: float
    gives_up: bool
    trouble: Problem | None

    @classmethod
    def of_lost(cls, timeline: str) -> Progress:
        """Return a report, for no hashes, that damage or a copy of the data ends this timeline."""
        return cls(timeline, 0, -1, 0, 0, 0, 0, 0, 0.0, gives_up=True, trouble=None)


class Partitions(Protocol):
    """All tables' partitions: `local.py` in one process, and `cluster.py` in a cluster."""

    # Tells how far the pool's stored records are complete, or 0. The bundles repeat it.
    records_until: Callable[[], int]
    count_seconds: float  # until a deleted table's statistics have its last writes

    def known_owner(self) -> str:
        """Return the owner that the storage nodes remember, or an empty string."""

    def check_able(self) -> None:
        """Raise ServiceUnavailable unless all storage nodes are known to be able to archive."""

    async def checkpoint(self, table: Table, above: int) -> Checkpoint:
        """Checkpoint a table's partitions, and return the greatest timestamp and least watermark.

        Waits until they feed the table's timeline. Raises DynamoDBError.
        """

    async def store_idle_covers(self, timelines: Sequence[str], above: int) -> list[str]:
        """Checkpoint these timelines' partitions, and queue their idle covers for one bundle.

        Returns the timelines to ask again: a partition was slow, or has a lock at or below `above`.
        """

    async def settled_covers(self, timelines: Sequence[str]) -> CoversByTimeline:
        """Have segments take all changes, and return the idle covers of those that answer."""

    async def stored_covers(self, timelines: Sequence[str], above: int) -> CoversByTimeline:
        """Return new idle covers once the store has them and all changes before them.

        The covers of partitions that fail or are slow are missing.
        """

    async def write_slice(self, table: Table, began: int, start: bytes) -> tuple[Slice, int]:
        """Write a base's next slice. Return it with a timestamp at or above all its changes.

        Raises DynamoDBError, StoreFailed, and NotRestorable where the only copy is damaged.
        """

    async def progress(
        self, owner: str, requests: dict[str, CheckpointRequest], interval_seconds: float
    ) -> list[Progress]:
        """Send the requests and the interval, and return the progress of those that answer."""

    def stop(self) -> None:
        """Stop any work that must end with the archive manager."""
