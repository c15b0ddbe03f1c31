"""Decides whether a view has heard enough storage pods to say that a table does not exist.

A partition has a replica in every zone, but one zone may have missed its creation. A pod with a new
volume holds nothing and does not know whom else to ask, so its report proves nothing.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Set

from stator_node.engine.cluster_client.reports import NodeView


def have_reported(
    nodes: Mapping[str, NodeView], first_at: Mapping[str, float], late_before: float
) -> bool:
    """Return whether all pods of two zones have ever reported, or of one while the rest are late.

    `first_at` has the time of each pod's first report.
    """
    heard = [node for node in nodes.values() if node.node_id in first_at]
    unheard = {node.zone for node in nodes.values() if node.node_id not in first_at}
    # A dead pod's list never changes, so it may name pods that have left since.
    listing = [node for node in heard if node.members and not node.has_missed_poll] or heard
    unheard |= {
        node.members[node_id]["zone"]
        for node in listing
        for node_id in node.members.keys() - nodes.keys()
    }
    whole = _of_whole_zones(heard, unheard)
    return _are_enough(whole, unheard) or any(first_at[it.node_id] < late_before for it in whole)


def know_every_table(nodes: Mapping[str, NodeView], heard: Set[str], gone: Set[str]) -> bool:
    """Return whether no table can exist without a replica on one of the `heard` pods."""
    silent = {nodes[node_id].zone for node_id in nodes.keys() - heard - gone}
    answering = [node for node in nodes.values() if node.node_id in heard]
    # A new gateway never meets a pod that is down. One list alone may be out of date.
    lists = [node.members for node in answering if node.members]
    for node_id in lists[0].keys() - nodes.keys() - gone if lists else ():
        if all(node_id in each for each in lists):
            silent.add(lists[0][node_id]["zone"])
    return _are_enough(_of_whole_zones(answering, silent), silent)


def _of_whole_zones(heard: Iterable[NodeView], silent: Set[str]) -> list[NodeView]:
    """Return the pods that know something, in zones that have no silent pod."""
    return [it for it in heard if it.zone not in silent and (it.members or it.replicas)]


def _are_enough(whole: list[NodeView], silent: Set[str]) -> bool:
    """Two zones are enough while at most one is silent, and so is the only zone of a pool."""
    if len(zones := {node.zone for node in whole}) > 1:
        return len(silent) <= 1
    listed = {member["zone"] for node in whole for member in node.members.values()}
    return bool(zones) and not silent and listed <= zones
