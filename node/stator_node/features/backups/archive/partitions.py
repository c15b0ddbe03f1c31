"""The archive manager's interface to a table's partitions, and their answers. Times are stamps."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple, Protocol

from stator_core.engine.partitions.archive_coverage import Cover
from stator_core.features.backups.archive.objects import Slice
from stator_core.model.tables.table import Table
from stator_node.features.backups.archive.problems import Problem

CoversByTimeline = dict[str, list[Cover]]


class Checkpoint(NamedTuple):
    """Every change of a partition up to `stamp` is applied, and every later one lies above it.

    No later one has a commit time up to `vouched`, the watermark.
    """

    stamp: int
    vouched: int


class CheckpointRequest(NamedTuple):
    """The watermark that a timeline's segments should reach, even those of idle partitions."""

    soon: int = 0
    at_once: int = 0


class Progress(NamedTuple):
    """How far the archiver of the hashes [first, last] is."""

    line: str
    first: int
    last: int
    vouched: int  # by its segments
    latest: int  # by its bundles too, or the present where there is nothing to store
    moved: int  # its siblings should come up to here
    segments: int  # written since it was asked last
    size: int  # of the changes in those
    lag_seconds: float
    gives_up: bool
    trouble: Problem | None

    @classmethod
    def of_lost(cls, line: str) -> Progress:
        """Of no hashes: the node knows that a copy has gone on with this timeline."""
        return cls(line, 0, -1, 0, 0, 0, 0, 0, 0.0, gives_up=True, trouble=None)


class Partitions(Protocol):
    """`local.py` has one for each table; `remote.py` asks those of a cluster."""

    def known_owner(self) -> str:
        """The owner that they were told of; empty: none."""

    def check_able(self) -> None:
        """Raises ServiceUnavailable while some could not archive."""

    async def close(self, table: Table) -> None:
        """Have a table in DELETING take no more writes."""

    async def checkpoint(self, table: Table, above: int) -> Checkpoint:
        """Checkpoint all, once they feed its timeline: the greatest stamp and least watermark.

        Raises DynamoDBError.
        """

    def all_bundle(self) -> bool:
        """False while some are of a version that writes only segments."""

    async def store_idle_covers(self, lines: Sequence[str], above: int) -> list[str]:
        """Checkpoint all of these timelines, and have one bundle say that they had no more changes.

        Returns those to ask again: a partition was slow, or has a lock that is not above the stamp.
        """

    async def settled_covers(self, lines: Sequence[str]) -> CoversByTimeline:
        """Have segments take all their changes, and tell what lies after those. Some may lack."""

    async def write_slice(self, table: Table, began: int, start: bytes) -> tuple[Slice, int]:
        """The next slice of a base, and a stamp at or above all in it.

        Raises DynamoDBError, StoreFailed, and NotRestorable where the only copy is damaged.
        """

    async def progress(self, owner: str, requests: dict[str, CheckpointRequest]) -> list[Progress]:
        """Of those that answer."""

    def stop(self) -> None:
        """The archive manager ends."""
