"""The planner's output types: actions on a pool, and reasons to wait.

In: nothing; `plan.py` and its parts give these, `apply.py` carries the actions out one by one.
Each is safe to repeat, and names what it is about by its uid where a name may have passed on.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from enum import StrEnum
from typing import Literal

from stator_operator.kubernetes.kinds import Object
from stator_operator.pools.evidence import VolumeEvidence
from stator_operator.pools.observation import Departure


@dataclass(frozen=True, slots=True)
class Apply:
    """Have an object be like this, by server-side apply.

    `if_unchanged`: only if it still is as it was read, since the body repeats what another wrote.
    """

    body: Object
    if_unchanged: bool = False


@dataclass(frozen=True, slots=True)
class Create:
    """Make an object, unless there is one of that name by now: that is then left as it is."""

    body: Object


@dataclass(frozen=True, slots=True)
class GrowClaim:
    """Ask for a larger volume."""

    name: str
    size: str


@dataclass(frozen=True, slots=True)
class LowerClaim:
    """Ask for less growth than before, where the API server allows that."""

    name: str
    size: str


@dataclass(frozen=True, slots=True)
class MarkClaim:
    """Note on a claim (annotation `stator.dev/departure`) how far its pod is on its way out.

    NONE takes the annotation away.
    """

    name: str
    uid: str
    departure: Departure


@dataclass(frozen=True, slots=True)
class AnnotateClaim:
    """Set an annotation of a claim. None removes it."""

    name: str
    uid: str
    annotation: str
    value: str | None


@dataclass(frozen=True, slots=True)
class LabelClaim:
    """Give a claim labels and annotations, in one write."""

    name: str
    uid: str
    labels: Mapping[str, str]
    annotations: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class Annotate:
    """Set annotations of this very object. None removes one."""

    kind: Literal["Pod", "Secret", "StoragePool"]
    name: str
    uid: str
    annotations: Mapping[str, str | None]


@dataclass(frozen=True, slots=True)
class NotePoolKey:
    """Note on a claim (annotation `stator.dev/pool-key`) that its pool has a key in this Secret."""

    name: str
    uid: str
    secret: str


@dataclass(frozen=True, slots=True)
class DeleteClaim:
    """Delete the claim that the evidence names, and its volume with it as its class says."""

    evidence: VolumeEvidence


@dataclass(frozen=True, slots=True)
class OrphanSet:
    """Delete a StatefulSet and leave its pods running: the next one adopts them.

    Its claim template cannot be changed, and new pods must get volumes of the new size and class.
    """

    name: str
    uid: str


@dataclass(frozen=True, slots=True)
class Delete:
    """Delete an object, this very one, with its children. None of these kinds holds data."""

    kind: Literal[
        "Certificate",
        "Deployment",
        "HorizontalPodAutoscaler",
        "NetworkPolicy",
        "Pod",
        "StatefulSet",
    ]
    name: str
    uid: str


@dataclass(frozen=True, slots=True)
class RestartPod:
    """Delete a pod, this very one: it comes back with the newest template.

    `at_once`: without waiting for its machine, which nobody reaches.
    """

    name: str
    uid: str
    at_once: bool = False


@dataclass(frozen=True, slots=True)
class StopPod:
    """Delete a pod, this very one, with this grace period and whatever its budget says."""

    name: str
    uid: str
    grace_seconds: int


@dataclass(frozen=True, slots=True)
class DrainNode:
    """Have the supervisor move everything off a node."""

    node_id: str


@dataclass(frozen=True, slots=True)
class KeepNode:
    """Have the supervisor drain a node no longer: it is wanted after all."""

    node_id: str


@dataclass(frozen=True, slots=True)
class GiveUpNode:
    """Have the supervisor wait for a node no longer: what it held is replaced at once."""

    node_id: str


@dataclass(frozen=True, slots=True)
class GiveBirth:
    """Have a supervisor create the pool on these very nodes."""

    incarnation: str
    node_ids: tuple[str, ...]


# What is done to objects of Kubernetes, and what to the nodes that run in them.
ObjectAction = (
    Apply
    | Create
    | GrowClaim
    | LowerClaim
    | MarkClaim
    | Annotate
    | AnnotateClaim
    | LabelClaim
    | NotePoolKey
    | OrphanSet
    | Delete
    | RestartPod
    | StopPod
)
NodeAction = DrainNode | KeepNode | GiveUpNode
Action = ObjectAction | NodeAction | DeleteClaim | GiveBirth


class Reason(StrEnum):
    """Why something that is wanted is not done now. A closed list: people and alerts know it."""

    # These end by themselves.
    PODS_START = "PodsStart"
    BIRTH_WAITS = "BirthWaits"
    RESTARTS_WAIT = "RestartsWait"
    REPLACEMENT_WAITS = "ReplacementWaits"
    SCALE_IN_WAITS = "ScaleInWaits"
    SET_IS_ENDING = "SetIsEnding"
    SUPERVISOR_AWAY = "SupervisorAway"
    CERTIFICATE_AWAITED = "CertificateAwaited"
    ISSUER_CHANGES = "IssuerChanges"
    UPGRADE_CHECKS = "UpgradeChecks"
    UPGRADE_PAUSED = "UpgradePaused"
    UPGRADE_QUEUED = "UpgradeQueued"
    UPGRADE_ROLLS = "UpgradeRolls"
    FINALIZE_WAITS = "FinalizeWaits"
    VOLUMES_GROW = "VolumesGrow"
    VOLUMES_MIGRATE = "VolumesMigrate"
    # These end when a person who asked for them says so.
    MAINTENANCE = "Maintenance"
    POD_FENCED = "PodFenced"
    TABLE_KEPT = "TableKept"
    # These a person must change.
    ACCESS_KEYS_MISSING = "AccessKeysMissing"
    BUDGETS_OVERLAP = "BudgetsOverlap"
    CERT_MANAGER_MISSING = "CertManagerMissing"
    FOREIGN_VOLUMES = "ForeignVolumes"
    GATEWAY_CERTIFICATE_MISSING = "GatewayCertificateMissing"
    ISSUER_UNUSABLE = "IssuerUnusable"
    NAME_TAKEN = "NameTaken"
    NO_ROOM = "NoRoom"
    POD_REFUSES = "PodRefuses"
    POOL_KEY_MISSING = "PoolKeyMissing"
    POOL_TOO_OLD = "PoolTooOld"
    RESTORE_INCOMPLETE = "RestoreIncomplete"
    ROLE_LACKS_RULE = "RoleLacksRule"
    ROLL_STALLED = "RollStalled"
    SECRET_TAKEN = "SecretTaken"
    SERVICE_ACCOUNT_MISSING = "ServiceAccountMissing"
    STOP_NOT_ALLOWED = "StopNotAllowed"
    SUPERVISOR_REFUSES = "SupervisorRefuses"
    UPGRADE_REFUSED = "UpgradeRefused"
    VOLUME_TOO_SMALL = "VolumeTooSmall"
    VOLUMES_LOST = "VolumesLost"
    ZONES_UNKNOWN = "ZonesUnknown"


PASSING = frozenset(
    {
        Reason.PODS_START,
        Reason.BIRTH_WAITS,
        Reason.RESTARTS_WAIT,
        Reason.REPLACEMENT_WAITS,
        Reason.SCALE_IN_WAITS,
        Reason.SET_IS_ENDING,
        Reason.SUPERVISOR_AWAY,
        Reason.CERTIFICATE_AWAITED,
        Reason.ISSUER_CHANGES,
        Reason.UPGRADE_CHECKS,
        Reason.UPGRADE_PAUSED,
        Reason.UPGRADE_QUEUED,
        Reason.UPGRADE_ROLLS,
        Reason.FINALIZE_WAITS,
        Reason.VOLUMES_GROW,
        Reason.VOLUMES_MIGRATE,
    }
)
ASKED_FOR = frozenset({Reason.MAINTENANCE, Reason.POD_FENCED, Reason.TABLE_KEPT})


@dataclass(frozen=True, slots=True)
class Waiting:
    """Why something that is wanted is not done now, and what to change, if that helps.

    `reason`: one of `event_reasons.EVENTS`.
    """

    reason: str
    message: str


@dataclass(slots=True)
class Plan:
    """Actions in the order in which they are carried out, and why others must wait."""

    actions: tuple[Action, ...] = ()
    waiting: tuple[Waiting, ...] = ()

    def do(self, *actions: Action) -> None:
        self.actions += actions

    def wait(self, reason: Reason, message: str) -> None:
        self.wait_for(Waiting(reason, message))

    def wait_for(self, waiting: Waiting) -> None:
        """Add a reason unless it is there already, since several zones may have the same."""
        if waiting not in self.waiting:
            self.waiting += (waiting,)


def taken_text(kind: str, name: str) -> str:
    """Return the message for somebody else's object that has the name of a pool's child."""
    return (
        f"{kind} {name} belongs to somebody else and is left alone: rename this pool, or delete"
        f" the {kind}"
    )
