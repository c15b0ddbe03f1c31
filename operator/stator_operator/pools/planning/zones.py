"""The zones of a pool whose spec names none, as that of a chart rendered without a cluster. Pure.

In: the pool's spec and the cluster's Nodes. Out: the zones that `reconcile.py` writes into the
spec, once, or why there are none. It takes the first three by name in which the pods may run.
A taint may pass, so it only puts a zone last. The chart's `_zones.tpl` makes the same choice.
"""

from __future__ import annotations

from stator_operator.kubernetes.kinds import Object
from stator_operator.pools.planning.actions import Reason, Waiting
from stator_operator.resources.pool_schema.placement import REQUIRED, ZONE_KEY_DEFAULT, ZONES_MIN

NODES_UNREADABLE = Waiting(
    Reason.ZONES_UNKNOWN, "the operator may not list Nodes to find zones: set spec.zones"
)


def chosen_zones(spec: Object, nodes: list[Object], earlier: set[str]) -> list[str] | Waiting:
    """Choose three zones, or return why there are none.

    `earlier` has the zones of the volumes that a pool of this name has left, because its data is
    there.
    """
    if len(earlier) >= ZONES_MIN:
        return sorted(earlier)
    key = spec["zoneKey"]
    selected = [each for each in nodes if _labels(each).get(key) and _is_selected(spec, each)]
    found = {_labels(each)[key] for each in selected}
    if key == ZONE_KEY_DEFAULT:
        found = _of_one_kind(found)
    tolerated = {_labels(each)[key] for each in selected if _is_tolerated(spec, each)}
    zones = [*sorted(earlier), *sorted(found - earlier, key=lambda it: (it not in tolerated, it))]
    if len(zones) < ZONES_MIN:
        return Waiting(
            Reason.ZONES_UNKNOWN,
            f"a pool needs three zones, and the nodes' label {key} names {len(found)}: label"
            " nodes, widen spec.nodeSelector or spec.affinity, or set spec.zones",
        )
    return sorted(zones[:ZONES_MIN])


def _of_one_kind(zones: set[str]) -> set[str]:
    """Return either the named zones or the numbered ones.

    Azure labels a node without a zone with a bare number, and that node may be in any named zone.
    """
    numbers = {each for each in zones if each.isdecimal()}
    named = zones - numbers
    return numbers if len(named) < min(ZONES_MIN, len(numbers)) else named


def _labels(node: Object) -> dict[str, str]:
    return dict(node["metadata"].get("labels", {}))


def _is_selected(spec: Object, node: Object) -> bool:
    labels, fields = _labels(node), {"metadata.name": node["metadata"].get("name", "")}
    required = spec.get("affinity", {}).get("nodeAffinity", {}).get(REQUIRED, {})
    return labels.items() >= dict(spec.get("nodeSelector", {})).items() and any(
        all(_meets(labels, each) for each in term.get("matchExpressions", ()))
        and all(_meets(fields, each) for each in term.get("matchFields", ()))
        for term in required.get("nodeSelectorTerms", [{}])
    )


def _meets(labels: dict[str, str], requirement: Object) -> bool:
    value, values = labels.get(requirement["key"]), requirement.get("values", ())
    bound = ",".join(values)
    excess = int(value) - int(bound) if value and value.isdecimal() and bound.isdecimal() else 0
    return {
        "In": value in values,
        "NotIn": value not in values,
        "Exists": value is not None,
        "DoesNotExist": value is None,
        "Gt": excess > 0,
        "Lt": excess < 0,
    }[requirement["operator"]]


def _is_tolerated(spec: Object, node: Object) -> bool:
    return all(
        any(_tolerates(each, taint) for each in spec.get("tolerations", ()))
        for taint in node.get("spec", {}).get("taints", ())
        if taint["effect"] != "PreferNoSchedule"
    )


def _tolerates(toleration: Object, taint: Object) -> bool:
    if any(toleration.get(name, "") not in ("", taint[name]) for name in ("key", "effect")):
        return False
    is_equal: bool = toleration.get("value", "") == taint.get("value", "")
    return is_equal or toleration.get("operator") == "Exists"
