"""The observed state of a pool: pods, StatefulSets, claims, and the storage nodes in the pods.

In: filled in by whoever reads the Kubernetes API and asks the pool's supervisor. Out: what
`plan.py` and its parts decide by. Nothing here decides. Invariant: what nobody could tell is
None, never a guess that would let something be taken away.
"""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from stator_core.problems import Cause, PartProblem
from stator_operator.objects.stateful_set import DATA
from stator_operator.resources.quantity import amount


class Departure(StrEnum):
    """What a claim is marked with (annotation `stator.dev/departure`) on its pod's way out.

    On record before it is acted on, so that an operator that is killed goes on where it was.
    """

    NONE = ""
    LEAVING = "Leaving"  # the pod or its volume is to go: its data is being moved to others
    EMPTY = "Empty"  # all of it is elsewhere: this was seen before its pod went


@dataclass(frozen=True, slots=True)
class ObservedPod:
    """A storage pod. `is_updated`: it was made from the StatefulSet's newest template.

    `is_started`: its process has begun to serve, though it may not be ready: it may catch up.
    `lost_seconds`: how long its machine or its volume has been out of reach; None: it is not.
    `blocked_seconds`: likewise for a volume that may be what keeps it from starting.
    `refusal`: what its process said when it ended with an error, if that is why it does not serve.
    `obstacle`: why Kubernetes does not start it. `requests_more`: the spec has lowered its requests
    of CPU or memory, and raised neither.
    """

    name: str
    uid: str
    zone: str
    is_ready: bool
    is_updated: bool
    is_ending: bool = False
    lost_seconds: float | None = None
    refusal: str = ""
    is_to_be_replaced: bool = False  # stator.dev/replace
    is_in_maintenance: bool = False  # stator.dev/maintenance
    is_fenced: bool = False  # stator.dev/fenced
    is_started: bool = False
    obstacle: str = ""
    blocked_seconds: float | None = None
    unready_seconds: float = 0.0
    requests_more: bool = False

    @property
    def is_unschedulable(self) -> bool:
        return self.obstacle.startswith("Unschedulable")

    @property
    def lacks_room(self) -> bool:
        return self.is_unschedulable and "Insufficient " in self.obstacle

    @property
    def cut_off_seconds(self) -> float:
        """How long it has seemed unable to get at its volume, which may be sound nevertheless."""
        return self.lost_seconds or self.blocked_seconds or 0.0

    @property
    def damage(self) -> str:
        """What its process said when it ended for a damaged file, or else an empty text."""
        cause, _, detail = self.refusal.partition(": ")
        return detail if cause == Cause.FILE_DAMAGED.value else ""

    @property
    def serves(self) -> bool:
        return self.is_ready and not self.is_ending

    @property
    def ordinal(self) -> int:
        return ordinal_of(self.name)


@dataclass(frozen=True, slots=True)
class ObservedSet:
    """A StatefulSet under the name of one of ours. `owner_uid`: whose child it is."""

    zone: str
    uid: str
    owner_uid: str | None
    is_ours: bool  # it has the labels of this pool
    pods: int  # that it is to have
    volume_size: str
    is_ending: bool = False
    is_current: bool = True  # its controller has seen its newest template
    storage_class: str | None = None
    has_other_class: bool = False  # than the spec


@dataclass(frozen=True, slots=True)
class ObservedClaim:
    """A storage pod's volume claim, and the size that it asks for.

    `capacity`: what its volume has, if it says. `is_unprovided`: it has no volume, and names
    neither one nor a source of data, so deleting it loses nothing.
    """

    name: str
    zone: str
    size: str
    is_ending: bool = False
    uid: str = ""
    departure: Departure = Departure.NONE
    notes_pool_key: bool = False  # stator.dev/pool-key
    capacity: str | None = None
    is_unprovided: bool = False
    has_other_class: bool = False  # than the spec
    predates_template: bool = False  # stator.dev/former-template
    is_spare: bool = False  # stator.dev/spare
    deleted_machine: str = ""  # the only Node that could reach its volume, if that is gone
    birth: str = ""  # stator.dev/birth
    successor: str = ""  # stator.dev/successor

    @property
    def size_given(self) -> str:
        """What it asks for, or less if its volume has not grown to that."""
        return min(self.size, self.capacity or self.size, key=amount)

    @property
    def pod_name(self) -> str:
        return self.name.removeprefix(f"{DATA}-")

    @property
    def ordinal(self) -> int:
        return ordinal_of(self.name)


@dataclass(frozen=True, slots=True)
class ObservedNode:
    """A storage node, as the supervisor knows it: an identity that lies on a volume.

    `pod`: where it last said that it runs; two nodes of one pod had two volumes. `is_heard`: it
    answers. `is_given_up`: it is not waited for any more. `replicas`: how many it holds, or
    partitions name it for. `needed`: partitions that would have no majority of good copies without
    it. `cores`: the CPU that it takes. `disk_bytes`: the size of its file system, and
    `folder_bytes` that of its own files. `disk_id` is equal for nodes on one file system.
    """

    node_id: str
    pod: str
    zone: str
    is_heard: bool
    is_draining: bool = False
    is_given_up: bool = False
    replicas: int = 0
    needed: int = 0
    used_bytes: int = 0
    free_bytes: int = 0
    disk_bytes: int = 0
    cores: float = 0.0
    operations_per_second: float = 0.0
    folder_bytes: int = 0
    disk_id: str = ""
    kept_bytes: int = 0  # of deleted tables, which the supervisor purges if a drain needs the room

    @property
    def living_bytes(self) -> int:
        return max(0, self.used_bytes - self.kept_bytes)


@dataclass(frozen=True, slots=True)
class ObservedAutoscaler:
    """The gateways' HorizontalPodAutoscaler, if it is ours. `reasons`: those of its conditions."""

    uid: str
    reasons: frozenset[str] = frozenset()


@dataclass(frozen=True, slots=True)
class ObservedPolicy:
    """A NetworkPolicy that the operator has made, for the pool or for one of its caches."""

    name: str
    uid: str
    is_of_cache: bool


@dataclass(frozen=True, slots=True)
class ObservedArchive:
    """The supervisor's report on the store. `trouble`: reason and message. `lags`: by table.

    `awaited`: what has not answered yet.
    """

    trouble: tuple[str, str] | None
    lags: dict[str, float]
    awaited: str | None = None


@dataclass(frozen=True, slots=True)
class ObservedKeys:
    """The supervisor's report on encryption, in sentences: keys that are away, and what is left."""

    away: tuple[str, ...]
    left: tuple[str, ...]
    versions: tuple[str, ...]


@dataclass(frozen=True, slots=True)
class ObservedSupervisors:
    """A pool's supervisors. `leader` is the pod that has answered."""

    pods: tuple[ObservedPod, ...] = ()
    leader: str | None = None


@dataclass(frozen=True, slots=True)
class Unborn:
    """What a supervisor says while no storage node that it hears has an incarnation.

    `pods` are by the ids of those nodes. A birth may name `first_nodes`, unless it `waits`.
    """

    pods: dict[str, str]
    first_nodes: tuple[str, ...]
    waits: str | None


@dataclass(frozen=True, slots=True)
class ObservedPool:
    """The observed state of a pool. `sets`, `pods` and `claims` are of one storage generation.

    `lacking` counts the partitions that lack a serving replica, and `leaderless` those that have no
    leader or that nobody reports. Both are None if nobody knows. `moving` counts the partitions
    that are being copied.

    `nodes` are those that the supervisor knows, or None if it did not answer. `problems` are those
    that the supervisor and the pods have reported.

    `gateways` counts those that serve, and `linked_gateways` those that have found the supervisor.
    `gateway_replicas` is how many their Deployment is to have.
    """

    sets: tuple[ObservedSet, ...] = ()
    pods: tuple[ObservedPod, ...] = ()
    claims: tuple[ObservedClaim, ...] = ()
    lacking: int | None = None
    whole_seconds: float = 0.0  # how long nothing has been lacking
    nodes: tuple[ObservedNode, ...] | None = None
    supervisors: ObservedSupervisors = ObservedSupervisors()
    gateways: int = 0
    gateway_obstacle: str = ""  # why one of them does not start
    linked_gateways: int = 0
    archive: ObservedArchive | None = None
    keys: ObservedKeys | None = None
    gateway_replicas: int = 0
    autoscaler: ObservedAutoscaler | None = None
    moving: int = 0
    roll_obstacle: str | None = None  # why no serving pod may be restarted: `upgrades.Roll`
    policies: tuple[ObservedPolicy, ...] = ()
    leaderless: int | None = None
    partitions: int | None = None  # of all tables; None: nobody knows
    problems: tuple[PartProblem, ...] = ()
    largest_partition_bytes: int = 0
    unseen_kept: tuple[str, ...] = ()  # kept tables that lack their key, or a leader of some part
    incarnation: str | None = None  # of a leader that has its store, and is not provisional
    earlier_claims: tuple[ObservedClaim, ...] = ()  # of earlier generations, and not being deleted
    unborn: Unborn | None = None

    @property
    def hears_any_node(self) -> bool:
        return any(each.is_heard for each in self.nodes or ())

    def set_of(self, zone: str) -> ObservedSet | None:
        return next((each for each in self.sets if each.zone == zone), None)

    def pod_called(self, name: str) -> ObservedPod | None:
        return next((each for each in self.pods if each.name == name), None)

    def claim_of(self, pod_name: str) -> ObservedClaim | None:
        return next((each for each in self.claims if each.pod_name == pod_name), None)

    def node_of(self, pod_name: str) -> ObservedNode | None:
        """Return the node on a pod's volume: one that answers, else the one waited for."""
        found = self.nodes_of(pod_name)
        return found[0] if found and not found[0].is_given_up else None

    def nodes_of(self, pod_name: str) -> list[ObservedNode]:
        """Return the nodes that may be on a pod's volume: one that answers, else all awaited."""
        found = [each for each in self.nodes or () if each.pod == pod_name]
        found = [each for each in found if each.is_heard] or [
            each for each in found if not each.is_given_up
        ]
        return sorted(found, key=lambda each: (each.is_given_up, each.node_id))

    def is_heard(self, pod_name: str) -> bool:
        return any(each.is_heard for each in self.nodes_of(pod_name))

    def has_old_template(self, pod: ObservedPod) -> bool:
        """Return whether the pod is known to come back with another template if it is deleted."""
        found = self.set_of(pod.zone)
        is_known = found is not None and found.is_current and not found.is_ending
        return is_known and not (pod.is_updated or pod.is_ending)

    def is_unused(self, pod_name: str) -> bool:
        """Return whether a pod is known to be silent, and to hold nothing that a partition needs.

        A node that nobody has met may be in any pod.
        """
        return self.nodes is not None and not any(
            each.replicas or each.needed or each.is_heard
            for each in self.nodes
            if each.pod in (pod_name, "")
        )


def ordinal_of(name: str) -> int:
    """Return the number at the end of the name of a pod or a claim."""
    return int(name.rpartition("-")[2])
