"""Plans the writes that bring Partition objects up to date. Pure.

In: the supervisor's lines about partitions (GET /v1/partitions), the pods, and the objects as they
were written last. Out: actions, a bounded number at a time, the ones that people wait for first.
Called by `publishing.py`. Invariants: an object is written when a leader, a replica, a
range or what is lacking has changed; statistics alone have it written when they have moved by a
tenth; a lag counts when it is long, and then by its order of magnitude.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Final

from stator_core.model.tables.status import DELETED_MARK
from stator_operator import naming
from stator_operator.kubernetes.conditions import Condition, merged
from stator_operator.kubernetes.kinds import Object, new_object
from stator_operator.partitions.statistics import shown_statistics
from stator_operator.resources.custom_resource import owner_reference

WRITES_MAX: Final = 20  # in one round
LAG_MIN: Final = 1_000  # a replica that is closer to its leader keeps up
_CONDITIONS: Final = ("Ready", "FullyReplicated")
_SAMPLED: Final = ("operationsPerSecond", "sampledAt")  # of the moment in which the rest changed


@dataclass(frozen=True, slots=True)
class PoolView:
    """The pool that the partitions lie in. `pods`: names of pods by their node's id."""

    name: str
    namespace: str
    uid: str
    pods: Mapping[str, str]


@dataclass(frozen=True, slots=True)
class WritePartition:
    """Write a Partition and its status. `is_new` says that the object is made or taken over."""

    body: Object
    status: Object
    is_new: bool


@dataclass(frozen=True, slots=True)
class RemovePartition:
    """Delete the object of a partition that is gone."""

    name: str
    uid: str


Action = WritePartition | RemovePartition


def plan(
    pool: PoolView, lines: list[Object], present: Mapping[str, Object], now: str
) -> list[Action]:
    """Return what to write now. `present` has the objects by name, and `now` is in RFC 3339."""
    made: list[Action] = []
    changed: list[Action] = []
    names = set()
    for line in lines:
        body = partition_body(pool, line)
        name = body["metadata"]["name"]
        names.add(name)
        found = present.get(name)
        before = {} if found is None else found.get("status", {})
        generation = 1 if found is None else found["metadata"].get("generation", 1)
        status = partition_status(pool, line, before, generation, now)
        if found is None or not _is_owned(found, pool):
            made.append(WritePartition(body, status, is_new=True))
        elif status != before:
            changed.append(WritePartition(body, status, is_new=False))
    gone: list[Action] = [
        RemovePartition(name, found["metadata"]["uid"])
        for name, found in present.items()
        if name not in names
    ]
    return [*gone, *made, *changed][:WRITES_MAX]


def _is_owned(found: Object, pool: PoolView) -> bool:
    """Return whether the pool owns the object.

    A restored one has no owner, and would outlast it.
    """
    return any(each["uid"] == pool.uid for each in found["metadata"].get("ownerReferences", ()))


def plan_without_supervisor(present: Mapping[str, Object], now: str) -> list[WritePartition]:
    """Make the conditions Unknown. The rest of each status stays as the supervisor said it last."""
    text = "no supervisor answers: the leader and the replicas are those that one named last"
    unknown = [Condition(each, None, "SupervisorAway", text) for each in _CONDITIONS]
    writes = []
    for found in present.values():
        before, generation = found["status"], found["metadata"].get("generation", 1)
        conditions = merged(unknown, before.get("conditions", []), generation, now)
        if before and conditions != before.get("conditions"):
            body = new_object("Partition", found["metadata"])
            writes.append(WritePartition(body, before | {"conditions": conditions}, is_new=False))
    return writes[:WRITES_MAX]


def is_behind(actions: list[Action]) -> bool:
    """Return whether a round was too short for the objects that are to be made or deleted."""
    last = actions[-1] if len(actions) == WRITES_MAX else None
    return isinstance(last, RemovePartition) or (last is not None and last.is_new)


def partition_body(pool: PoolView, line: Object) -> Object:
    """Return the object of a partition, without its status. It is deleted with its pool."""
    table, _, index = line["table"].removesuffix(DELETED_MARK).partition("/")
    spec: Object = {
        "pool": pool.name,
        "partitionId": line["partition_id"],
        "tableName": table,
    }
    if index:
        spec["indexName"] = index
    metadata = {
        "name": f"{pool.name}-{line['partition_id']}",
        "namespace": pool.namespace,
        "labels": naming.pool_selector(pool.name) | naming.MANAGED_BY_US,
        "ownerReferences": [owner_reference("StoragePool", pool.name, pool.uid)],
    }
    return new_object("Partition", metadata, spec=spec)


def partition_status(
    pool: PoolView, line: Object, before: Object, generation: int, now: str
) -> Object:
    """Return a partition's status. It is exactly `before` if nothing that matters has changed."""
    start, end = (int(place, 16) for place in line["range"])
    status: Object = {
        "range": {"start": f"{start:016x}", "end": f"{end - 1:016x}"},
        "rangeEpoch": line["range_epoch"],
        "membersEpoch": line["members_epoch"],
        "replicas": [_replica(pool, line, each) for each in line["replicas"]],
        "conditions": merged(_conditions(line), before.get("conditions", []), generation, now),
    }
    if line["leader"] is not None:
        status["leader"] = pool.pods.get(line["leader"], line["leader"])
    found = {"sizeBytes": line["size_bytes"], "itemCount": line["items"]}
    status |= shown_statistics(found, before)
    if {name: value for name, value in before.items() if name not in _SAMPLED} == status:
        return before
    sample = (round(line["operations_per_second"]), now)
    return status | dict(zip(_SAMPLED, sample, strict=True))


def _replica(pool: PoolView, line: Object, replica: Object) -> Object:
    node_id = replica["node_id"]
    role = "Learner" if replica["role"] == "LEARNER" else "Follower"
    shown: Object = {"nodeId": node_id, "role": "Leader" if node_id == line["leader"] else role}
    if node_id in pool.pods:
        shown["pod"] = pool.pods[node_id]
    if replica["zone"] is not None:
        shown["zone"] = replica["zone"]
    if replica["lag"] is not None and replica["lag"] >= LAG_MIN:
        shown["lag"] = 10 ** (len(str(replica["lag"])) - 1)
    return shown


def _conditions(line: Object) -> tuple[Condition, ...]:
    if line["leader"] is None:
        led = Condition("Ready", False, "NoLeader", "no replica leads")
    else:
        led = Condition("Ready", True, "Led")
    if line["lacking"]:
        text = "a replica is unavailable, behind, or not there yet"
        return led, Condition("FullyReplicated", False, "ReplicasLacking", text)
    return led, Condition("FullyReplicated", True, "AllReplicas")
