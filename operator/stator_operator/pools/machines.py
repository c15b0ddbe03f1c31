"""Tells which machine a volume is bound to, from its PersistentVolume's node affinity. Pure.

A volume of a zone names no machine, so it stays sound while that zone has no Node at all.
"""

from __future__ import annotations

from stator_operator.kubernetes.kinds import Object

HOSTNAME_LABEL = "kubernetes.io/hostname"
SELECTED_NODE_ANNOTATION = "volume.kubernetes.io/selected-node"


def machine_of(claim: Object, volume: Object) -> tuple[str, str] | None:
    """Return the label and its value that select the only machine of a volume, if it has one.

    A CSI driver has a label of its own, known by naming the Node that the scheduler had chosen.
    """
    terms = volume["spec"].get("nodeAffinity", {}).get("required", {}).get("nodeSelectorTerms", ())
    if len(terms) != 1:
        return None
    chosen = claim["metadata"].get("annotations", {}).get(SELECTED_NODE_ANNOTATION)
    for each in terms[0].get("matchExpressions", ()):
        if each["operator"] == "In" and len(each["values"]) == 1:
            label, value = each["key"], each["values"][0]
            if label == HOSTNAME_LABEL or (value == chosen and not label.endswith("zone")):
                return label, value
    return None
