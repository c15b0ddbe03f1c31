"""What a descriptor records of its table's deletion and undeletions. See `deleted.py`."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final, Literal

from stator_core.records import Record

FORMER_TABLES_MAX: Final = 16  # Every replica reports them with its table.
NO_END: Final = 253_370_764_800.0  # the year 9999

Cause = Literal["REQUESTED", "JOB_ENDED", "REPLICA_LEFT", "SCRATCH"]


@dataclass(frozen=True, slots=True)
class Deletion(Record):
    """When and why a table was deleted. `reason` is a sentence for people."""

    time: float
    cause: Cause
    reason: str
    kept_until: float | None = None  # None: it is collected
    is_unfinished: bool = False  # It has never served: a job or another Region had yet to fill it.
    # The deletion ends these three before the table is kept.
    recovery_days: int = 0
    was_replica: bool = False
    had_kinesis: bool = False
    is_partly_lost: bool = False  # Some partition of it will never serve again.

    @property
    def is_endless(self) -> bool:
        """Whether the table is kept until a person purges it, whatever room it takes."""
        return self.kept_until is not None and self.kept_until >= NO_END


@dataclass(frozen=True, slots=True)
class FormerTable(Record):
    """What an undeleted table was before. Its streams, up to this label, keep the old ARN."""

    name: str
    table_id: str
    latest_stream_label: str  # empty if there never was a stream
    undeleted: float


@dataclass(frozen=True, slots=True)
class Undeletion(Record):
    """A table's undeletions.

    Requests carry `count`. Partitions know the table by `first_table_id`.
    """

    count: int
    first_table_id: str
    former: tuple[FormerTable, ...] = ()  # the last is the table that was undeleted
