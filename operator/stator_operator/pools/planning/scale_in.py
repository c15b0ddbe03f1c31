"""Plans a scale-in in two phases: the pods' replicas are moved away, then the pods are removed.

In: a `Pool` and what is there. Out: actions into the plan of `plan.py`; the StatefulSet is
made smaller by `sets.py` when a pod's claim is marked EMPTY here and the node still is. Each
step is on record, as a mark of the claim, before the next. It is begun only where the data has room
in what stays, and may be taken back at any moment: a higher `podsPerZone` keeps the pod, its data
and its name. A zone that is to have no pods gives its replicas to the other zones.

Invariants: only a node that holds nothing, and that no partition names, is EMPTY;
only the claim of such a node is deleted, after its pod; a drain that a person asked for is not
ended here.
"""

from __future__ import annotations

from stator_core.engine.placement.types import Configuration
from stator_operator.pools.evidence import (
    NOBODY_ANSWERS,
    copies_elsewhere,
    lack_of_copies,
    never_provided,
    with_kept_table,
)
from stator_operator.pools.observation import Departure, ObservedClaim, ObservedNode, ObservedPool
from stator_operator.pools.planning.actions import (
    DeleteClaim,
    DrainNode,
    KeepNode,
    MarkClaim,
    Plan,
    Reason,
)
from stator_operator.pools.planning.sets import is_released
from stator_operator.resources.pool_schema.placement import ZONES_MIN
from stator_operator.resources.storage_pool import Pool

_ON_THE_WAY = (Departure.LEAVING, Departure.EMPTY)
# Up to here the planner of placement fills a node when it must: so far the data has a place.
FULL_FRACTION = Configuration().full_fraction
_GIBIBYTE = 1 << 30


def plan_scale_in(
    pool: Pool,
    zone: str,
    observed: ObservedPool,
    draft: Plan,
    migrating: ObservedClaim | None = None,
) -> None:
    """Plan the next step of the zone's pods that are to go, or that were to go before.

    `migrating`: a claim that `migration.py` drains, though its pod stays.
    """
    if pool.is_suspended:
        return  # Nothing can be moved. What was begun goes on when there are pods.
    claims = [each for each in observed.claims if each.zone == zone]
    staying = [each for each in claims if each.ordinal < pool.pods_in(zone)]
    surplus = [each for each in claims if each not in staying]
    for claim in staying:
        if claim.departure in _ON_THE_WAY and not claim.is_ending and claim != migrating:
            _stay(claim, observed, draft)
    # The retained volumes of an earlier scale-in say nothing about this one.
    going = [
        it for it in surplus if observed.pod_called(it.pod_name) or not is_released(it, observed)
    ]
    if not going or any(each.departure in _ON_THE_WAY for each in going):
        obstacle = None
    elif pool.pods_in(zone):
        obstacle = _obstacle(pool, going, staying, observed)
    else:
        obstacle = _zone_obstacle(pool, zone, observed)
    if obstacle is not None:
        draft.wait(*obstacle)
        return
    for claim in surplus:
        _leave(pool, claim, observed, draft)


def _stay(claim: ObservedClaim, observed: ObservedPool, draft: Plan) -> None:
    """Plan a step back for a pod that is wanted after all.

    Its mark is removed last, because it says that the drain was the operator's.
    """
    node = observed.node_of(claim.pod_name)
    if claim.departure is Departure.EMPTY:
        draft.do(MarkClaim(claim.name, claim.uid, Departure.LEAVING))
    elif node is None or not node.is_heard:
        return  # It is started again, and reports then.
    elif node.is_draining:
        draft.do(KeepNode(node.node_id))
    else:
        draft.do(MarkClaim(claim.name, claim.uid, Departure.NONE))


def _leave(pool: Pool, claim: ObservedClaim, observed: ObservedPool, draft: Plan) -> None:
    """Plan the next step of a pod that is to go."""
    nodes, pod = observed.nodes_of(claim.pod_name), observed.pod_called(claim.pod_name)
    if claim.is_ending and pod is None:
        return  # It goes by itself, with what was on it.
    if claim.departure is Departure.NONE:
        draft.do(MarkClaim(claim.name, claim.uid, Departure.LEAVING))
    elif is_released(claim, observed):
        is_kept = pool.keeps_volumes and not claim.is_spare
        if pod is None and not is_kept:
            _delete(claim, observed, draft)
    elif observed.nodes is None:
        draft.wait(Reason.SCALE_IN_WAITS, f"pod {claim.pod_name} leaves: {NOBODY_ANSWERS}")
    elif claim.departure is Departure.EMPTY:
        draft.do(MarkClaim(claim.name, claim.uid, Departure.LEAVING))  # It has been given more.
    elif nodes and nodes[0].is_heard and not nodes[0].is_draining:
        draft.do(DrainNode(nodes[0].node_id))
    elif _is_unused(pool, claim, observed):
        # Also while replicas are lacking: their pod's replacement may wait for this one to go.
        draft.do(MarkClaim(claim.name, claim.uid, Departure.EMPTY))
    elif (held := _held(nodes, observed)) is not None:
        draft.wait(Reason.SCALE_IN_WAITS, f"pod {claim.pod_name} leaves: {held}")
    else:
        draft.do(MarkClaim(claim.name, claim.uid, Departure.EMPTY))


def _delete(claim: ObservedClaim, observed: ObservedPool, draft: Plan) -> None:
    """Delete a claim if there is evidence now. The mark EMPTY is none, as it tells of the past."""
    if evidence := never_provided(claim) or copies_elsewhere(claim, observed):
        draft.do(DeleteClaim(evidence))
    else:
        text = f"claim {claim.name} is kept for now: {lack_of_copies(claim, observed)}"
        draft.wait(Reason.SCALE_IN_WAITS, text)


def _is_unused(pool: Pool, claim: ObservedClaim, observed: ObservedPool) -> bool:
    """Return whether the pod was added and has not started."""
    may_be_new = pool.auto_scaling is not None or claim.is_unprovided
    return may_be_new and observed.is_unused(claim.pod_name)


def _held(nodes: list[ObservedNode], observed: ObservedPool) -> str | None:
    """Return why a volume that leaves is not known to be empty, or None if it is."""
    if nodes:
        held = sum(max(each.replicas, each.needed) for each in nodes)
        return with_kept_table(f"it still holds {held} replicas", observed) if held else None
    # It never reported, as a pod that never started: whole partitions have nothing there.
    return None if observed.lacking == 0 else "it has not been heard, and replicas are lacking"


def _obstacle(
    pool: Pool, surplus: list[ObservedClaim], staying: list[ObservedClaim], observed: ObservedPool
) -> tuple[Reason, str] | None:
    """Return why pods of a zone cannot begin to leave now."""
    names = ", ".join(sorted(each.pod_name for each in surplus))
    what = f"pods {names} are to leave zone {surplus[0].zone}"
    if observed.nodes is None:
        return Reason.SCALE_IN_WAITS, f"{what}: {NOBODY_ANSWERS}"
    leaving = [observed.node_of(each.pod_name) for each in surplus]
    taking = [observed.node_of(each.pod_name) for each in staying]
    held = sum(each.living_bytes for each in leaving if each is not None and each.replicas)
    if sum(not each.is_ending for each in staying) < pool.pods_in(surplus[0].zone):
        return Reason.SCALE_IN_WAITS, f"{what}: a pod that stays gets another volume"
    if held and not all(each is not None and each.is_heard for each in taking):
        return Reason.SCALE_IN_WAITS, f"{what}: a node that stays does not answer"
    room = sum(_room(each) for each in taking if each is not None)
    return _lack_of_room(pool, what, held, room)


def _zone_obstacle(pool: Pool, zone: str, observed: ObservedPool) -> tuple[Reason, str] | None:
    """Return why a whole zone cannot begin to leave now.

    Without three other zones, the supervisor would put two replicas of a partition into one.
    """
    what = f"the pods of zone {zone} are to leave"
    if observed.nodes is None:
        return Reason.SCALE_IN_WAITS, f"{what}: {NOBODY_ANSWERS}"
    taking: dict[str, list[ObservedNode]] = {}
    for other in pool.zones:
        for ordinal in range(pool.pods_in(other)):
            name = f"{pool.set_name(other)}-{ordinal}"
            if not observed.is_heard(name):
                return Reason.SCALE_IN_WAITS, f"{what}: pod {name} does not serve yet"
            taking.setdefault(other, []).extend(observed.nodes_of(name))
    held = sum(each.living_bytes for each in observed.nodes if each.zone == zone and each.replicas)
    # A zone takes only what it has no copy of, however much room it has.
    one_copy = sum(each.living_bytes for each in observed.nodes if each.replicas) // ZONES_MIN
    lacked = [max(0, one_copy - sum(it.living_bytes for it in nodes)) for nodes in taking.values()]
    room = sum(map(min, lacked, (sum(map(_room, nodes)) for nodes in taking.values())))
    return _lack_of_room(pool, what, min(held, sum(lacked)), room)


def _lack_of_room(pool: Pool, what: str, held: int, room: int) -> tuple[Reason, str] | None:
    if held <= room:
        return None
    setting = f"podsPerZone, now {pool.pods_per_zone},"
    if pool.auto_scaling is not None:
        setting = "autoScaling.minPodsPerZone"
    text = (
        f"{what} with {held / _GIBIBYTE:.1f} GiB, and the pods that stay have room for"
        f" {room / _GIBIBYTE:.1f} GiB: set spec.{setting} higher, or let spec.volume.size grow"
    )
    return Reason.NO_ROOM, text


def _room(node: ObservedNode) -> int:
    """Return how many more bytes a node can take."""
    if node.is_draining:
        return 0
    most = int(FULL_FRACTION * (node.used_bytes + node.free_bytes))
    return max(0, most - node.living_bytes)
