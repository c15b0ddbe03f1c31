"""The evidence on which backups, other retained points and the archive's objects are dropped."""

from __future__ import annotations

from collections.abc import Container, Iterable
from dataclasses import dataclass
from typing import Final, Protocol

from stator_core.evidence import Evidence
from stator_core.features.backups.archive import objects
from stator_core.features.backups.archive.timelines import RetainedPoint
from stator_core.features.backups.requests.backup import Backup, among

# An expired backup stays hidden this long before it is removed, because the clock may have jumped.
HIDDEN_SECONDS: Final = 86_400


@dataclass(frozen=True, slots=True)
class PointEvidence(Evidence):
    point_name: str


@dataclass(frozen=True, slots=True)
class BackupDeletionRequested(PointEvidence):
    operator_reason: str

    @property
    def reason(self) -> str:
        if self.operator_reason:
            return f"the operator called DeleteBackup, because {self.operator_reason}"
        return "DeleteBackup was called"


def backup_deletion_requested(backup: Backup, operator_reason: str) -> BackupDeletionRequested:
    """Return the evidence of a requested deletion.

    Raises ValidationException for a SYSTEM backup.
    """
    backup.check_deletable()
    return BackupDeletionRequested(backup.pin.name, operator_reason)


@dataclass(frozen=True, slots=True)
class BackupExpired(PointEvidence):
    @property
    def reason(self) -> str:
        return "it is a SYSTEM backup that expired over a day ago"


def backup_expired(backup: Backup, now: float, hidden_seconds: float) -> BackupExpired | None:
    """Return the evidence that a backup has been expired for long enough to be removed, or None.

    `hidden_seconds` is how long it has been expired, by a clock that never jumps.
    """
    is_over = backup.has_expired(now) and hidden_seconds >= HIDDEN_SECONDS
    return BackupExpired(backup.pin.name) if is_over else None


@dataclass(frozen=True, slots=True)
class BackupUnfinished(PointEvidence):
    obstacle: str

    @property
    def reason(self) -> str:
        return f"it is a SYSTEM backup that never became whole: {self.obstacle}"


def backup_unfinished(backup: Backup, obstacle: str) -> BackupUnfinished | None:
    is_unfinished = backup.is_system and not backup.pin.whole_at
    return BackupUnfinished(backup.pin.name, obstacle) if is_unfinished else None


@dataclass(frozen=True, slots=True)
class PointOfJob(PointEvidence):
    @property
    def reason(self) -> str:
        return "it was retained only for a job to read"


def point_of_job(point: RetainedPoint) -> PointOfJob | None:
    """Return the evidence that a point belongs to a job, or None if it is a backup.

    Nobody but the job was promised such a point. If the job still runs, it fails and says why.
    """
    return None if among([point]) else PointOfJob(point.name)


class ManagerRecord(Protocol):
    """What the archive manager knows of its own record."""

    @property
    def is_lost(self) -> bool: ...
    @property
    def wary_seconds(self) -> float: ...
    @property
    def unpinned(self) -> Container[str]: ...
    @property
    def spared_owners(self) -> Container[str]: ...


def _may_remove(record: ManagerRecord, *prefixes: str) -> bool:
    """Return whether the record decides what is still needed of these objects.

    It does not while it is being read from the store, or if the manager of a copy of the data has
    got ahead of it. Nor does it for inherited objects, until they are the pool's own.
    """
    is_spared = any(objects.owner_in(each) in record.spared_owners for each in prefixes)
    return not (record.is_lost or record.wary_seconds or is_spared)


@dataclass(frozen=True, slots=True)
class ObjectEvidence(Evidence):
    prefixes: tuple[str, ...]  # of the names that it covers

    def covers(self, names: Iterable[str]) -> bool:
        return all(each.startswith(self.prefixes) for each in names)


@dataclass(frozen=True, slots=True)
class OutsideWindows(ObjectEvidence):
    timeline: str
    kept: tuple[tuple[int, int], ...]  # the times that stay: see `retention.stretches`

    @property
    def reason(self) -> str:
        return "no window and no retained point needs it"


def outside_windows(
    record: ManagerRecord, timeline: str, kept: Iterable[tuple[int, int]]
) -> OutsideWindows | None:
    times = tuple(kept)
    prefixes = objects.data_of(timeline), *(() if times else (objects.TIMELINES + timeline,))
    return OutsideWindows(prefixes, timeline, times) if _may_remove(record, *prefixes) else None


@dataclass(frozen=True, slots=True)
class PointReleased(ObjectEvidence):
    @property
    def reason(self) -> str:
        return "the release of its retained point is on record"


def point_released(record: ManagerRecord, copy: str) -> PointReleased | None:
    is_released = copy in record.unpinned and _may_remove(record, copy)
    return PointReleased((copy,)) if is_released else None


@dataclass(frozen=True, slots=True)
class ObjectSuperseded(ObjectEvidence):
    @property
    def reason(self) -> str:
        return "later objects have all that any window needs of it"


def object_superseded(record: ManagerRecord, *prefixes: str) -> ObjectSuperseded | None:
    """Return the evidence that later objects replace these, or None if the record is in doubt.

    Call it only once the store has confirmed the later objects.
    """
    return ObjectSuperseded(prefixes) if _may_remove(record, *prefixes) else None
