"""The evidence on which a kept table is collected, and so loses its items for good.

Only a person's request is enough by itself. Any other also needs the word of each partition, and
the last backup (`TableLifecycle.why_not_collected`).
"""

from __future__ import annotations

from dataclasses import dataclass

from stator_core.evidence import Evidence, NoEvidence
from stator_core.model.tables.table import Table


@dataclass(frozen=True, slots=True)
class PurgeEvidence(Evidence):
    table_id: str

    def checked(self, present: Table | None) -> Table:
        """Return the catalog's deleted table. Raises NoEvidence if it has been undeleted since."""
        if present is None or present.table_id != self.table_id:
            raise NoEvidence(f"no deleted table is the one of {self}")
        return present


@dataclass(frozen=True, slots=True)
class PurgeRequested(PurgeEvidence):
    @property
    def reason(self) -> str:
        return "a client asked for its purge"


def purge_requested(kept: Table) -> PurgeRequested:
    return PurgeRequested(kept.table_id)


@dataclass(frozen=True, slots=True)
class PeriodOver(PurgeEvidence):
    kept_seconds: float

    @property
    def reason(self) -> str:
        return f"it was kept for its {self.kept_seconds:,.0f} seconds"


def period_over(kept: Table, now: float) -> PeriodOver | None:
    deletion = kept.deletion
    if deletion is None or deletion.kept_until is None or now < deletion.kept_until:
        return None
    return PeriodOver(kept.table_id, deletion.kept_until - deletion.time)


@dataclass(frozen=True, slots=True)
class NoPeriod(PurgeEvidence):
    @property
    def reason(self) -> str:
        return "it was deleted with a period of 0"


def no_period(kept: Table) -> NoPeriod | None:
    deletion = kept.deletion
    is_due = deletion is not None and deletion.kept_until == deletion.time
    return NoPeriod(kept.table_id) if is_due else None


@dataclass(frozen=True, slots=True)
class OverBound(PurgeEvidence):
    count: int
    bound: int

    @property
    def reason(self) -> str:
        return f"{self.count:,} deleted tables were kept, and the limit is {self.bound:,}"


def over_bound(kept: Table, count: int, bound: int) -> OverBound | None:
    return OverBound(kept.table_id, count, bound) if count > bound else None


@dataclass(frozen=True, slots=True)
class DiskShort(PurgeEvidence):
    node: str
    free_bytes: int
    wanted_bytes: int

    @property
    def reason(self) -> str:
        free = f"{self.free_bytes:,} bytes free"
        return f"the disk of {self.node} had {free}, and needs {self.wanted_bytes:,}"


def disk_short(kept: Table, node: str, free_bytes: int, wanted_bytes: int) -> DiskShort | None:
    """Return the evidence if a node is short of disk.

    `free_bytes` is from a present report of a node that holds some of the table.
    """
    is_short = free_bytes < wanted_bytes
    return DiskShort(kept.table_id, node, free_bytes, wanted_bytes) if is_short else None


@dataclass(frozen=True, slots=True)
class PoolShrinks(PurgeEvidence):
    node: str
    lacking_bytes: int

    @property
    def reason(self) -> str:
        return f"{self.node} is to leave, and the other nodes lack {self.lacking_bytes:,} bytes"


def pool_shrinks(kept: Table, node: str, needed_bytes: int, room_bytes: int) -> PoolShrinks | None:
    """Return the evidence if the other nodes lack room for the replicas of the leaving `node`.

    Those take `needed_bytes`, and the others report `room_bytes`.
    """
    lacking = needed_bytes - room_bytes
    return PoolShrinks(kept.table_id, node, lacking) if lacking > 0 else None
