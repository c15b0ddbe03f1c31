"""The evidence on which a cluster destroys the last partitions of a deleted table."""

from __future__ import annotations

from collections.abc import Container, Sequence
from dataclasses import dataclass
from typing import Final

from stator_core.evidence import Evidence
from stator_core.limits import STREAM_RETENTION_SECONDS
from stator_core.model.feeds.deleted_tables import have_expired
from stator_core.model.feeds.stream import horizon_at
from stator_core.model.feeds.stream_shards import Shards
from stator_core.model.tables.deletion_stage import Stage, stage_of
from stator_core.model.tables.table import Table

TABLES_MAX: Final = 1_000  # that are collected, and keep partitions for their streams


@dataclass(frozen=True, slots=True)
class StreamsEnded(Evidence):
    """A deleted table is not kept, and no client can read a stream of it any more."""

    table: Table
    how: str

    @property
    def reason(self) -> str:
        return self.how


def streams_trimmed(table: Table, leaders: Sequence[tuple[Table, Shards]]) -> StreamsEnded | None:
    """Return the evidence if no shard is left, by each leader's description and shards."""
    are_empty = all(stage_of(it) is Stage.PURGED and not shards for it, shards in leaders)
    has_ended = stage_of(table) is Stage.PURGED and leaders and are_empty
    return StreamsEnded(table, "no shard of a stream is left") if has_ended else None


def streams_expired(
    table: Table, closed: Sequence[Shards], deleted_at: float, now: float
) -> StreamsEnded | None:
    """Return the evidence if the streams of a table without leaders have expired.

    `closed` has the shards of the replicas that have heard of the deletion.
    """
    if stage_of(table) is not Stage.PURGED:
        return None
    if table.latest_stream_label is None:
        return StreamsEnded(table, "it never had a stream")
    if closed:
        has_ended = have_expired(closed, horizon_at(int(now * 1000)))
    else:
        has_ended = now - deleted_at >= STREAM_RETENTION_SECONDS
    return StreamsEnded(table, "its streams have expired") if has_ended else None


def streams_over_bound(collected: Sequence[Table], empty: Container[int]) -> list[StreamsEnded]:
    """Return the evidence for the tables beyond `TABLES_MAX`, since each costs every node memory.

    Those whose feeds are `empty` go first, and then the ones that were deleted first.
    """

    def order(table: Table) -> tuple[bool, float]:
        return table.identifier not in empty, table.deletion.time if table.deletion else 0.0

    how = f"{len(collected):,} deleted tables had streams left, and the limit is {TABLES_MAX:,}"
    return [StreamsEnded(each, how) for each in sorted(collected, key=order)[:-TABLES_MAX]]
