"""The closed list of condition changes that produce an Event. Pure.

In: the conditions that an object has and those that it is to have. Out: what is to be said. People,
alerts and runbooks know the reasons by name, so each stands in `EVENTS` once; a change for a reason
that is not there shows in the status alone.

Kubernetes: "Event v1 events.k8s.io"; a type is Normal or Warning, and no third.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from typing import Any, Final, Literal

from stator_core.problems import Cause

EventType = Literal["Normal", "Warning"]

EVENTS: Final[dict[str, EventType]] = {
    # A person must change something.
    "InvalidName": "Warning",
    "ZonesUnknown": "Warning",
    "ServiceAccountMissing": "Warning",
    "NameTaken": "Warning",
    "ObjectRefused": "Warning",
    "VolumeTooSmall": "Warning",
    "VolumesCannotGrow": "Warning",
    "SecretTaken": "Warning",
    "RoleLacksRule": "Warning",
    "AccessKeysMissing": "Warning",
    "BudgetsOverlap": "Warning",
    "CertManagerMissing": "Warning",
    "GatewayCertificateMissing": "Warning",
    "IssuerUnusable": "Warning",
    "NoRoom": "Warning",
    "PodRefuses": "Warning",
    "PoolKeyMissing": "Warning",
    "RestoreIncomplete": "Warning",
    "ForeignVolumes": "Warning",
    "VolumesLost": "Warning",
    "BirthWaits": "Normal",
    "UpgradePaused": "Warning",
    "ObjectsMissing": "Warning",
    "SupervisorRefuses": "Warning",
    "NameInUse": "Warning",
    "PoolUnknown": "Warning",
    "PoolIsOwn": "Warning",
    "PoolInUse": "Warning",
    "TableMissing": "Warning",
    "TableRetained": "Warning",
    "ChangesWithheld": "Warning",
    "Contradicts": "Warning",
    "InvalidTable": "Warning",
    "StepRefused": "Warning",
    "InvalidAutoScaling": "Warning",
    "NotProvisioned": "Warning",
    "Overruled": "Warning",
    # Something does not serve as it should.
    "LeadersLacking": "Warning",
    "PodsNotReady": "Warning",
    "ReplicasLacking": "Warning",
    "NoLeader": "Warning",
    "NoStandby": "Warning",
    "PurgedEarly": "Warning",
    **{each.value: "Warning" for each in Cause},
    # It goes on.
    "NoProblems": "Normal",
    "Accepted": "Normal",
    "AllPodsServe": "Normal",
    "AllReplicas": "Normal",
    "SupervisorStandsBy": "Normal",
    "PodsStart": "Normal",
    "PodRestarts": "Normal",
    "RestartsWait": "Normal",
    "VolumesMigrate": "Normal",
    "VolumesGrow": "Normal",
    "SetIsEnding": "Normal",
    "PodsEnd": "Normal",
    "PodsLeave": "Normal",
    "TableKept": "Normal",
    "ScaleInWaits": "Normal",
    "VolumeReplaced": "Warning",
    "ReplacementWaits": "Warning",
    "SupervisorAway": "Warning",
    "SupervisorAwaited": "Normal",
    "CertificateAwaited": "Normal",
    "IssuerChanges": "Normal",
    # Upgrades.
    "OldRelease": "Warning",
    "StopNotAllowed": "Warning",
    "UpgradeRefused": "Warning",
    "UpgradeChecks": "Normal",
    "UpgradeQueued": "Normal",
    "UpgradeRolls": "Normal",
    "RollStalled": "Warning",
    "RollbackPossible": "Normal",
    "FinalizeWaits": "Normal",
    "NewestFormat": "Normal",
    # The condition Recovering.
    "SourcesSealed": "Warning",
    "RecoveryCopies": "Normal",
    "RecoveryFailed": "Warning",
    "AcceptanceAwaited": "Warning",
    "RecoveryAccepted": "Normal",
    "RecoveryCancelled": "Normal",
    "EarlierClaimsKept": "Warning",
    # A person asked for it.
    "Maintenance": "Normal",
    "PodFenced": "Normal",
    "Suspended": "Normal",
    "AsWanted": "Normal",
    "Scaled": "Normal",
    "Active": "Normal",
    "ItemsGo": "Normal",
    "Deleting": "Normal",
    "PoolStarts": "Normal",
    # A pool that sizes itself. The first three are decisions, the others reasons of conditions.
    "ScaledOut": "Normal",
    "ScaledIn": "Normal",
    "ScaleOutFailed": "Warning",
    "NoRoomForPods": "Warning",
    "AtMaximum": "Warning",
    "DiskShared": "Warning",
    "NoMetrics": "Warning",
    "LoadUnknown": "Normal",
    "ScalingWaits": "Normal",
    "WithinTargets": "Normal",
    # The archive, and what is asked of it.
    "StoreAway": "Warning",
    "NoSuchBucket": "Warning",
    "NoSuchObject": "Warning",
    "AccessRefused": "Warning",
    "KeyMissing": "Warning",
    "ArchiveShared": "Warning",
    "StoresDiffer": "Warning",
    "ObjectDamaged": "Warning",
    "ArchiveLags": "Warning",
    "NoArchive": "Warning",
    "TableUnknown": "Warning",
    "BackupUnknown": "Warning",
    "OutcomeUnknown": "Warning",
    "NameReused": "Warning",
    "EarlierResult": "Warning",
    "RecordsFull": "Warning",
    "BackupGone": "Warning",
    "InvalidSchedule": "Warning",
    "Refused": "Warning",
    "Overdue": "Warning",
    "Failed": "Warning",
    "RecoveryOff": "Warning",
    "ExportFailed": "Warning",
    "ChainBroken": "Warning",
    "BegunAgain": "Normal",
    "ArchiveAwaited": "Normal",
    "StoreAnswers": "Normal",
    "Postponed": "Normal",
    "Feasible": "Normal",
    "Completed": "Normal",
    "Passed": "Normal",
    # Encryption at rest.
    "KeyAway": "Warning",
    "KeysAnswer": "Normal",
    "Encrypting": "Normal",
    "AllEncrypted": "Normal",
    # Global tables.
    "NoRegion": "Warning",
    "NotListed": "Warning",
    "StillMember": "Warning",
    "Unreachable": "Warning",
    "CertificateRefused": "Warning",
    "WrongRegion": "Warning",
    "OtherLevel": "Warning",
    "BadAnswer": "Warning",
    "NotWanted": "Warning",
    "TablesDiffer": "Warning",
    "Diverged": "Warning",
    "HasItems": "Warning",
    "LossNotAccepted": "Warning",
    "TableIdMissing": "Warning",
    "AnotherTableId": "Normal",
    "Incomplete": "Warning",
    "OnlyFullCopy": "Warning",
    "NotDeleted": "Warning",
    "AnotherGlobalTable": "Warning",
    "RegionNameInUse": "Warning",
    "ReplicaMissing": "Warning",
    "ClockSkew": "Warning",
    "Stalled": "Warning",
    "Lagging": "Warning",
    "GivenUp": "Warning",
    "TooOld": "Warning",
    "SettingsRefused": "Warning",
    "NotEmpty": "Warning",
    "NoQuorum": "Warning",
    "LogLost": "Warning",
    "Ended": "Warning",
    "Sealed": "Normal",
    "Dissolved": "Normal",
    "NotReady": "Normal",
    "Joining": "Normal",
    "Leaving": "Normal",
    "Alone": "Normal",
    "Paused": "Normal",
    "PausedThere": "Normal",
    # Triggers.
    "NoStream": "Warning",
    "ServiceUnknown": "Warning",
    "ServiceUnusable": "Warning",
    "TargetNotAllowed": "Warning",
    "PoolTooOld": "Warning",
    # Teams.
    "NamespaceNotAllowed": "Warning",
    "NamespaceNotServed": "Warning",
    "PrefixMismatch": "Warning",
    "QuotaExceeded": "Warning",
    "StorageQuotaExceeded": "Warning",
    "CapacityNotEnforced": "Warning",
    "KeyNotAllowed": "Warning",
    "RegionNotAllowed": "Warning",
    "RestoreNotAllowed": "Warning",
    # Access.
    "InvalidPolicy": "Warning",
    "InvalidSpec": "Warning",
    "DependencyUnknown": "Warning",
    "DependencyInvalid": "Warning",
    "SecretUnusable": "Warning",
    "AdministratorKey": "Warning",
    "SecretAwaited": "Warning",
    "NoIssuer": "Warning",
    "TooMany": "Warning",
    "Expired": "Warning",
    "StatementIneffective": "Warning",
    "Disabled": "Normal",
}
# At the beginning nothing serves yet: that is expected.
_NO_NEWS_AT_FIRST: Final = frozenset({"Ready", "FullyReplicated", "StandbyReady"})
_WELL: Final = frozenset({"Accepted", "NoProblems", "NewestFormat"})


@dataclass(frozen=True, slots=True)
class Announcement:
    """What an Event says.

    `since` identifies the condition before, so that one change is said once.
    """

    type: EventType
    reason: str
    message: str
    since: str


def changes(
    before: Iterable[dict[str, Any]], after: Iterable[dict[str, Any]]
) -> Iterator[Announcement]:
    """Yield the announcements for a change of conditions from `before` to `after`."""
    known = {each["type"]: each for each in before}
    for each in after:
        old = known.get(each["type"])
        if old is None and (each["type"] in _NO_NEWS_AT_FIRST or each["reason"] in _WELL):
            continue
        # A further problem is news, though the first one still gives the reason.
        compared = ("reason", "message") if each["type"] == "Healthy" else ("reason",)
        if old is not None and all(old[name] == each[name] for name in compared):
            continue
        if each["reason"] in EVENTS:
            since = "" if old is None else old["lastTransitionTime"] + old["reason"]
            if old is not None and old["reason"] == each["reason"]:
                since += old["message"]
            yield Announcement(EVENTS[each["reason"]], each["reason"], each["message"], since)
