"""The evidence on which the operator has a backup deleted. Pure.

A Backup's status is none: it tells of the past, and a restore of etcd rewinds it.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass

from stator_core.evidence import Evidence
from stator_operator.backups.backup_plan import arn_of, is_gone, takes_backup_along
from stator_operator.backups.outcome import succeeded
from stator_operator.kubernetes.kinds import Object, is_ending


@dataclass(frozen=True, slots=True)
class BackupObjectEvidence(Evidence):
    arn: str | None  # None: the backup never began


@dataclass(frozen=True, slots=True)
class BackupObjectDeleted(BackupObjectEvidence):
    @property
    def reason(self) -> str:
        return "its Backup was deleted with the deletionPolicy Delete"


def backup_object_deleted(backup: Object) -> BackupObjectDeleted | None:
    is_asked = is_ending(backup) and takes_backup_along(backup)
    return BackupObjectDeleted(arn_of(backup)) if is_asked else None


@dataclass(frozen=True, slots=True)
class BeyondHistory(BackupObjectEvidence):
    history: int

    @property
    def reason(self) -> str:
        return f"its schedule has {self.history} newer backups that are available"


def beyond_history(backup: Object, history: int, newer: Collection[str]) -> BeyondHistory | None:
    """Return the evidence that a backup is beyond its schedule's history, or None.

    `newer` has the ARNs of later backups that their pools have just described as available.
    """
    arn = arn_of(backup)
    return BeyondHistory(arn, history) if len(set(newer) - {arn}) >= history else None


@dataclass(frozen=True, slots=True)
class NeverCompleted(BackupObjectEvidence):
    @property
    def reason(self) -> str:
        return "it has failed, and its schedule keeps newer failures"


def never_completed(backup: Object, *, is_available: bool) -> NeverCompleted | None:
    """Return the evidence that a backup has failed, or None.

    `is_available` is what its pool has just said.
    """
    return NeverCompleted(arn_of(backup)) if has_failed(backup) and not is_available else None


def has_failed(backup: Object) -> bool:
    return succeeded(backup) is False and not is_gone(backup)
